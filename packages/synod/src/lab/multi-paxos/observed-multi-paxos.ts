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

/** Returns the membership that follows the joint phase. */
function withoutOutgoing(membership: Membership): Membership {
  if (!isJoint(membership)) return membership
  const learners = [...membership.learners, ...membership.learnersNext].toSorted()
  return { ...membership, outgoing: [], learners, learnersNext: [], autoLeave: false }
}

/**
 * One member's Multi-Paxos in a simulated run, as the invariants see it: its live state and its durable state, across
 * restarts. `StoreRun` asks it for a new engine at each start. `ObservedEngine` documents the methods.
 */
export class ObservedMultiPaxos
  extends EngineObserver<MultiPaxosState, Durable>
  implements MultiPaxosNode, ObservedEngine<Message, Durable, ObservedMultiPaxos>
{
  private readonly options: MultiPaxosOptions
  /** What `changed` found at its previous call. */
  private lastSeen: { readonly numbers: readonly number[]; readonly values: readonly unknown[] } = {
    numbers: [],
    values: [],
  }

  constructor(id: NodeId, options: MultiPaxosOptions) {
    super(id, initialState)
    this.options = options
  }

  get alpha(): number {
    return this.options.alpha
  }

  /**
   * The memberships that this member knows, from which the liveness check works out whose quorums it may need.
   *
   * A chosen membership is reported as decided, although the previous voters are needed until it takes effect. Those
   * voters are reported with the index Infinity, which marks a membership that never counts as decided, but whose
   * voters may still be needed. A membership that is accepted but not yet chosen is reported with its slot.
   */
  get known(): KnownMemberships {
    const { activeMembership, decided, log, compacted } = this.state
    const { index, membership } = activeMembership
    const memberships = [{ index, membership: withoutOutgoing(membership) }]
    if (isJoint(membership)) memberships.push({ index: Infinity, membership })

    for (let slot = decided + 1; slot <= compacted + log.length; slot++) {
      const accepted = log[slot - compacted - 1]?.value.membership
      if (accepted === undefined) continue

      memberships.push({ index: slot, membership: accepted })
      // The only member that knew it to be chosen may have restarted. Then the present voters have to choose it again.
      memberships.push({ index: Infinity, membership })
    }

    return { memberships, commitIndex: decided }
  }

  /** Describes the responses that an election has collected, for the report of a liveness violation. */
  get asks(): string {
    const { role, votes, promises } = this.state
    if (role === 'canvasser') return `, canvasses with ${JSON.stringify(votes)}`
    return role === 'candidate' ? `, prepares with ${JSON.stringify(promises)}` : ''
  }

  /**
   * Whether anything that invariants and coverage goals read has changed since the last call. Every persistent change
   * is a record, so counting records covers those. Of the volatile state, they read only the fields below.
   */
  changed(): boolean {
    this.applyDurable()
    const { role, promised, decided, stable, activeMembership, nextSlot, repair, reads, transfer, leader, snapshot } =
      this.state
    const numbers = [
      this.incarnation,
      this.persisted,
      this.diskChanges,
      promised.round,
      decided,
      stable,
      activeMembership.index,
    ]
    const values = [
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
    this.lastSeen = { numbers, values }
    return !haveSameItems(numbers, before.numbers) || !haveSameItems(values, before.values)
  }

  /**
   * Describes state that should be on disk but is not, or returns undefined. A member is exempt while some of its
   * records are not synced, and while it is under repair, because it then reports its own losses.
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
    const started = ({ state }: MultiPaxos): void => this.started(state, durablePart(state), durableCount)
    return new StartedMultiPaxos(this.recording(env), this.options, started)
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
  private readonly started: (paxos: MultiPaxos) => void

  constructor(env: MultiPaxosEnvironment, options: MultiPaxosOptions, started: (paxos: MultiPaxos) => void) {
    super(env, options)
    this.started = started
  }

  override start(): void {
    this.started(this)
    super.start()
  }
}
