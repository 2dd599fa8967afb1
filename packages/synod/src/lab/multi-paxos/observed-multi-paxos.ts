import { isJoint, type Membership, type NodeId } from '../../core/index.ts'
import {
  durablePart,
  initialState,
  MultiPaxos,
  restore,
  type Durable,
  type Message,
  type MultiPaxosEnvironment,
  type MultiPaxosNode,
  type MultiPaxosOptions,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import type { KnownMemberships } from '../log-engine/store/decided-membership.ts'
import { EngineObserver, type MemberEnvironment } from '../log-engine/engine-observer.ts'
import type { ObservedEngine } from '../log-engine/tested-engine.ts'

/** A log index that is never committed. */
const neverCommitted = Infinity

/**
 * While the voters change, a membership is "joint": it has both the new voters and the `outgoing` ones. Returns the
 * membership as it will be when the change is complete.
 */
function withoutOutgoing(membership: Membership): Membership {
  if (!isJoint(membership)) return membership
  // `learnersNext` are the outgoing voters that stay on as learners.
  const learners = [...membership.learners, ...membership.learnersNext].toSorted()
  return { ...membership, outgoing: [], learners, learnersNext: [], autoLeave: false }
}

/**
 * One member's Multi-Paxos in a simulated run, as the invariants see it. The base class tracks two states across
 * restarts: `state` is in memory, and `durable` is what a power failure would leave. It keeps `durable` up to date by
 * passing each synced record to `restore`. The run calls `engine` each time that the member starts.
 */
export class ObservedMultiPaxos
  extends EngineObserver<MultiPaxosState, Durable>
  implements MultiPaxosNode, ObservedEngine<Message, Durable, ObservedMultiPaxos>
{
  private readonly options: MultiPaxosOptions
  /** The values that `changed` compares, as they were at its previous call. */
  private lastSeen: readonly unknown[] = []

  constructor(id: NodeId, options: MultiPaxosOptions) {
    super(id, initialState)
    this.options = options
  }

  /** α: the number of slots that may be open at a time. A chosen membership takes effect α slots later. */
  get alpha(): number {
    return this.options.alpha
  }

  /**
   * Tells the liveness check which voters the cluster may need for progress, as a list of memberships with their log
   * indexes. The check requires a majority of the newest decided membership, and of each one with a higher index.
   *
   * Old voters can still be needed after a newer membership is decided. They are listed at the index `neverCommitted`,
   * which is higher than any other, and never counts as decided. For example, slot 7 changes the voters abc to abd:
   *
   *   Slot 7 is ...                          The list ends with
   *   accepted, but not known as chosen      abd at 7, and abc at `neverCommitted`
   *   chosen, and waits α slots (joint)      abd at 7, and both abd and abc at `neverCommitted`
   *   in effect                              abd at 7
   */
  get known(): KnownMemberships {
    const { activeMembership, decided, log, compacted } = this.state
    const { index, membership: active } = activeMembership

    // The active membership is the newest one that is known to be chosen. While it is joint, the outgoing voters are
    // still needed, but they are not part of what has been decided.
    const memberships = [{ index, membership: withoutOutgoing(active) }]
    if (isJoint(active)) memberships.push({ index: neverCommitted, membership: active })

    // Add the memberships that this member has accepted, but does not know to be chosen. `log` begins after the slot
    // `compacted`.
    for (let slot = decided + 1; slot <= compacted + log.length; slot++) {
      const accepted = log[slot - compacted - 1]?.value.membership
      if (accepted === undefined) continue

      memberships.push({ index: slot, membership: accepted })
      // The check may take the accepted membership as decided, because another member once knew it to be chosen. If
      // that member has since restarted, the active voters have to choose it again, so they are still needed.
      memberships.push({ index: neverCommitted, membership: active })
    }

    return { memberships, commitIndex: decided }
  }

  /** Describes the responses that an election has collected, for the report of a liveness violation. */
  get asks(): string {
    // A canvasser asks whether the others would vote for it. A candidate then collects their promises (phase 1).
    const { role, votes, promises } = this.state
    if (role === 'canvasser') return `, canvasses with ${JSON.stringify(votes)}`
    return role === 'candidate' ? `, prepares with ${JSON.stringify(promises)}` : ''
  }

  /**
   * Whether anything that invariants and coverage goals read has changed since the last call. Every persistent change
   * is a record, so counting records covers those. Of the volatile state, they read only the fields below.
   */
  changed(): boolean {
    // Take in the records that have been synced since the last call.
    this.applyDurable()
    const { role, promised, decided, stable, activeMembership, nextSlot, repair, reads, transfer, leader, snapshot } =
      this.state
    const seen = [
      // The base class counts the member's starts, the records that it has written, and the changes of its disk.
      this.incarnation,
      this.persisted,
      this.diskChanges,
      // These come from the engine's state, and are documented in `MultiPaxosState`.
      promised.round,
      decided,
      stable,
      activeMembership.index,
      role,
      leader,
      transfer,
      activeMembership.settled,
      nextSlot,
      repair === undefined,
      reads.length,
      snapshot?.index,
    ]

    const before = this.lastSeen
    this.lastSeen = seen
    return !haveSameItems(seen, before)
  }

  /**
   * Describes state that should be on disk but is not, or returns undefined. A member is exempt while some of its
   * records are not synced. It is also exempt during a `repair`, in which it knows that its disk has lost records.
   */
  get unwritten(): string | undefined {
    if (this.state.repair !== undefined || !this.allDurable) return undefined
    const { state, durable } = this
    return isSameOnDisk(state, durable) ? undefined : `${describeState(state)}; its disk has ${describeState(durable)}`
  }

  protected restore(disk: MultiPaxosState, record: Durable): void {
    restore(disk, record)
  }

  /** Creates the engine for a new start. `durableCount` returns how many of its records are durable. */
  engine(env: MemberEnvironment<Message, Durable>, durableCount: () => number): MultiPaxos {
    // The base class follows the engine in two steps. Once the engine has read its journal, `started` gives it the
    // recovered state. From then on, it sees each new record, because `recording` wraps the engine's environment.
    const onStart = ({ state }: MultiPaxos): void => this.started(state, durablePart(state), durableCount)
    return new StartedMultiPaxos(this.recording(env), this.options, onStart)
  }
}

/** Runs after every event, so it compares values directly: serializing them would cost more than most events. */
function haveSameItems(some: readonly unknown[], others: readonly unknown[]): boolean {
  if (some.length !== others.length) return false
  for (let i = 0; i < some.length; i++) if (some[i] !== others[i]) return false
  return true
}

/** Compares the persistent state of Multi-Paxos, and where the logs begin and end. */
function isSameOnDisk(a: MultiPaxosState, b: MultiPaxosState): boolean {
  return (
    a.promised.round === b.promised.round &&
    a.promised.id === b.promised.id &&
    a.compacted === b.compacted &&
    a.log.length === b.log.length &&
    a.log.at(-1)?.ballot.round === b.log.at(-1)?.ballot.round &&
    a.snapshot?.index === b.snapshot?.index &&
    a.repair === b.repair
  )
}

function describeState({ promised, compacted, log, snapshot, repair }: MultiPaxosState): string {
  const last = log.at(-1)?.ballot
  const slots = `slots ${compacted} to ${compacted + log.length}, the last in ${last?.round} ${last?.id}`
  const damage = repair === undefined ? '' : `, damaged through ${repair.through}`
  return `promised ${promised.round} ${promised.id}, ${slots}, snapshot ${snapshot?.index}${damage}`
}

/** The production class, with a callback that runs after its recovery and just before it starts. */
class StartedMultiPaxos extends MultiPaxos {
  private readonly onStart: (paxos: MultiPaxos) => void

  constructor(env: MultiPaxosEnvironment, options: MultiPaxosOptions, onStart: (paxos: MultiPaxos) => void) {
    super(env, options)
    this.onStart = onStart
  }

  override start(): void {
    this.onStart(this)
    super.start()
  }
}
