import type { NodeId } from '../../core/index.ts'
import {
  decidedOf,
  durablePart,
  fold,
  initialState,
  type Durable,
  type Message,
  type Pbft,
  type PbftEnvironment,
  type PbftNode,
  type PbftOptions,
  type PbftState,
} from '../../protocols/pbft/index.ts'
import { virtualDigests, type VirtualSignatures } from '../../simulator/index.ts'
import type { KnownMemberships } from '../log-engine/store/decided-membership.ts'
import { EngineObserver, type MemberEnvironment } from '../log-engine/engine-observer.ts'
import type { ObservedEngine } from '../log-engine/tested-engine.ts'
import type { Attack } from './attacks.ts'
import { LyingPbft, StartedPbft } from './simulated-pbft.ts'

/** Creates a replica for one start. It must call `onStart` just before it starts, as `StartedPbft` does. */
export type ReplicaFactory = (
  observer: ObservedPbft,
  env: PbftEnvironment,
  options: PbftOptions,
  onStart: (pbft: Pbft) => void,
) => Pbft

/** Returns the factory for plain replicas. `liars` has the attack of each faulty one. */
export function plainReplicas(liars: Readonly<Record<NodeId, Attack>>): ReplicaFactory {
  return ({ id }, env, options, onStart) => {
    const attack = liars[id]
    return attack === undefined ? new StartedPbft(env, options, onStart) : new LyingPbft(env, options, onStart, attack)
  }
}

/**
 * One replica of a simulated run, as the invariants see it. The object outlives the replica's restarts, and the run
 * calls `engine` at each start.
 *
 * The base class tracks two states: `state` is the one in memory, and `durable` is what a power failure would leave.
 * Whenever a record has been synced, the base class applies it to `durable`, by calling `restore` below.
 * `applyDurable` makes it catch up on such records.
 */
export class ObservedPbft
  extends EngineObserver<PbftState, Durable>
  implements PbftNode, ObservedEngine<Message, Durable, ObservedPbft>
{
  private readonly options: PbftOptions
  private readonly signatures: VirtualSignatures
  private readonly createReplica: ReplicaFactory
  /** Returns the current voters, to which a replica that joins later is introduced when it starts. */
  private readonly votersNow: () => readonly NodeId[]
  /** The values that `changed` found at its previous call. */
  private readonly seen = { counterSum: -1, failedViews: 0, reads: 0 }
  /** The highest configuration number that has been on the disk. That number increases with each change of voters. */
  private newestStored = 0

  constructor(
    id: NodeId,
    options: PbftOptions,
    signatures: VirtualSignatures,
    createReplica: ReplicaFactory,
    votersNow: () => readonly NodeId[] = () => [],
  ) {
    super(id, () => initialState([]))
    this.options = options
    this.votersNow = votersNow
    this.signatures = signatures
    this.createReplica = createReplica
  }

  /**
   * The memberships that this replica knows, for the liveness check. In PBFT that is only the current one, which took
   * effect at the checkpoint `since`.
   */
  get known(): KnownMemberships {
    const { since, membership } = this.state
    return { memberships: [{ index: since.sequence, membership }], commitIndex: decidedOf(this.state) }
  }

  /**
   * The newest configuration that has ever been on this replica's disk, even if a disk fault has destroyed it since.
   */
  get storedConfiguration(): number {
    this.applyDurable()
    return this.newestStored
  }

  /**
   * Describes what the replica is waiting for. The text is appended to its line in the report of a liveness violation,
   * and so begins with a comma.
   */
  get asks(): string {
    // `changing` is set during a view change, and `viewChanges` has the view for which each replica has asked. `stable`
    // is the last checkpoint that a quorum has confirmed.
    const { changing, stable, missing, viewChanges } = this.state
    const asked = Object.entries(viewChanges).map(([id, { view }]) => `${id} for ${view}`)
    const waits = changing === undefined ? '' : `, asks for view ${changing.view}; asked: ${asked.join(', ')}`
    return `, stable ${stable.sequence}, missing requests: ${missing.join(', ') || 'none'}${waits}`
  }

  /**
   * Whether anything that invariants and coverage goals read has changed since the last call. Every persistent change
   * is a record, so counting records covers those. Of the state that is only in memory, they look at just two counts:
   * that of the failed views, and that of the reads in progress.
   */
  changed(): boolean {
    this.applyDurable()
    const { seen } = this
    const { failedViews, reads } = this.state

    // These count the replica's starts, its records, and the changes of its durable state. None of them ever decreases,
    // so their sum changes whenever one of them does.
    const counterSum = this.incarnation + this.persisted + this.diskChanges
    if (counterSum === seen.counterSum && failedViews === seen.failedViews && reads.length === seen.reads) return false

    seen.counterSum = counterSum
    seen.failedViews = failedViews
    seen.reads = reads.length
    return true
  }

  /**
   * Describes what the replica has changed in memory but has failed to write to its disk. Returns undefined if memory
   * and disk agree.
   */
  get unwritten(): string | undefined {
    // Memory and disk may rightly differ while records are on their way to the disk, and during a repair.
    // `state.unwritten` has the records that the engine itself has not handed to the disk yet.
    const hasRecordsOnTheWay = !this.allDurable || this.state.unwritten.length > 0
    if (hasRecordsOnTheWay || this.state.repair !== undefined) return undefined

    const { state, durable } = this
    return isSameOnDisk(state, durable) ? undefined : `${describeState(state)}; its disk has ${describeState(durable)}`
  }

  protected restore(disk: PbftState, record: Durable): void {
    // `fold` applies one record to a state, as a recovery does.
    fold({ state: disk, env: virtualDigests, options: this.options }, record)
    this.newestStored = Math.max(this.newestStored, disk.configuration)
  }

  /** Creates the engine for a new start. `durableCount` returns how many of its records are durable. */
  engine(env: MemberEnvironment<Message, Durable>, durableCount: () => number): Pbft {
    // The environment reports each record to the base class, and has simulated signatures and digests.
    const pbftEnv = Object.assign(this.recording(env), this.signatures.port(this.id), virtualDigests)
    // The engine calls this later, when it has read its journal and is about to start. The base class then gets the
    // engine's live state, and a copy of its persistent part, which becomes `durable`.
    const onStart = ({ state }: Pbft): void => {
      this.started(state, durablePart(state), durableCount)
      this.newestStored = Math.max(this.newestStored, state.configuration)
    }

    const options = { ...this.options, introduced: this.votersNow() }
    return this.createReplica(this, pbftEnv, options, onStart)
  }
}

/** Compares the state that a replica must never forget. `history` is a digest of all decided requests. */
function isSameOnDisk(a: PbftState, b: PbftState): boolean {
  return (
    a.view === b.view &&
    (a.changing === undefined) === (b.changing === undefined) &&
    a.compacted === b.compacted &&
    a.log.length === b.log.length &&
    a.history === b.history &&
    a.stable.sequence === b.stable.sequence &&
    a.snapshot?.id.index === b.snapshot?.id.index
  )
}

function describeState(state: PbftState): string {
  const { view, changing, stable, history, compacted, snapshot } = state
  // During a view change, `view` is the view that the replica has asked for.
  const viewText = changing === undefined ? `view ${view}` : `view ${view} to come`
  const log = `decided ${compacted} to ${decidedOf(state)} (${history.slice(0, 8)}), stable ${stable.sequence}`
  return `${viewText}, ${log}, snapshot ${snapshot?.id.index}`
}
