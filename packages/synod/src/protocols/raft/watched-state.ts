import type { Index, Membership, NodeId, SnapshotId, Term } from '../../core/index.ts'
import type { Entry, PlacedMembership, Repair } from './messages.ts'
import type { Progress, RaftState, RemovedPeer } from './state.ts'

/** The part of the state that invariants and coverage goals may read. */
export type WatchedState = Pick<
  RaftState,
  | 'role'
  | 'currentTerm'
  | 'votedFor'
  | 'log'
  | 'compacted'
  | 'commitIndex'
  | 'memberships'
  | 'snapshot'
  | 'repair'
  | 'termStart'
  | 'transfer'
> & {
  readonly reads: { readonly length: number }
  readonly progress: Readonly<Record<NodeId, Pick<Progress, 'mode' | 'removedPeer'>>>
}

/** One member as the invariants see it. */
export interface RaftNode {
  readonly id: NodeId
  readonly state: WatchedState
  /** The state that would survive a power failure. */
  readonly durable: WatchedState
  /** The number of times that the member was started. Volatile state may regress when this increases. */
  readonly incarnation: number
  /** Every vote that has become durable, in order. One sync may save several, and `durable` shows only the last. */
  readonly durableVotes?: readonly { readonly term: Term; readonly vote: NodeId }[]
}

/**
 * Detects whether any state that invariants and coverage goals read has changed since the last call, so that the
 * simulator can skip them otherwise. Most events, such as heartbeats, their responses and timers, change none of it.
 *
 * Every field of `WatchedState` is compared by value, or by identity if it is immutable (entries, memberships and
 * snapshot IDs). For the log, only its length, its ends and its membership entries are compared, because it changes
 * only at its ends.
 */
export class WatchedStateChanges {
  private incarnation = 0
  private readonly live = new LastSeen()
  private readonly disk = new LastSeen()

  /**
   * Whether the member differs from what it was at the last call. The first call returns true. Pass `sameDisk` to skip
   * the comparison of `durable`, if no record was applied to it since the last call.
   */
  changed({ state, durable, incarnation }: RaftNode, sameDisk = false): boolean {
    const restarted = incarnation !== this.incarnation
    this.incarnation = incarnation

    // Do not short-circuit: each call also remembers the current state.
    const live = this.live.differs(state)
    const disk = !sameDisk && this.disk.differs(durable)
    return restarted || live || disk
  }
}

/** A state as it was at the last call. */
class LastSeen {
  private role: WatchedState['role'] = 'follower'
  private currentTerm: Term = 0
  private votedFor: NodeId | undefined
  private log: readonly Entry[] | undefined
  private length = 0
  private first: Entry | undefined
  private last: Entry | undefined
  private compacted: Index = 0
  private compactedTerm: Term = 0
  private commitIndex: Index = 0
  private snapshot: SnapshotId | undefined
  private repair: Repair | undefined
  private termStart: Index = 0
  private transfer: NodeId | undefined
  private reads = 0
  private readonly memberships: (PlacedMembership | undefined)[] = []
  /** For each of `memberships`, the membership in the log's entry at that index, or undefined if it has none. */
  private readonly entries: (Membership | undefined)[] = []
  /** The leader's `progress`, as three parallel lists. */
  private readonly tracked: NodeId[] = []
  private readonly modes: Progress['mode'][] = []
  private readonly removedPeers: (RemovedPeer | undefined)[] = []

  /** Whether `state` differs from the one of the last call. Remembers it for the next call. */
  differs(state: WatchedState): boolean {
    const { log } = state
    const last = log.length > 0 ? log[log.length - 1] : undefined

    // Do not short-circuit: each call also remembers the current values.
    const membershipsDiffer = this.differInMemberships(state)
    const progressDiffers = this.differInProgress(state.progress)
    const isUnchanged =
      !membershipsDiffer &&
      !progressDiffers &&
      this.role === state.role &&
      this.currentTerm === state.currentTerm &&
      this.votedFor === state.votedFor &&
      this.log === log &&
      this.length === log.length &&
      this.first === log[0] &&
      this.last === last &&
      this.compacted === state.compacted.index &&
      this.compactedTerm === state.compacted.term &&
      this.commitIndex === state.commitIndex &&
      this.snapshot === state.snapshot &&
      this.repair === state.repair &&
      this.termStart === state.termStart &&
      this.transfer === state.transfer &&
      this.reads === state.reads.length
    if (isUnchanged) return false

    this.role = state.role
    this.currentTerm = state.currentTerm
    this.votedFor = state.votedFor
    this.log = log
    this.length = log.length
    this.first = log[0]
    this.last = last
    this.compacted = state.compacted.index
    this.compactedTerm = state.compacted.term
    this.commitIndex = state.commitIndex
    this.snapshot = state.snapshot
    this.repair = state.repair
    this.termStart = state.termStart
    this.transfer = state.transfer
    this.reads = state.reads.length
    return true
  }

  /** Whether the memberships, or the log entries that carry them, have changed. Remembers them for the next call. */
  private differInMemberships({ memberships, compacted, log }: WatchedState): boolean {
    let differ = this.memberships.length !== memberships.length
    if (differ) this.memberships.length = memberships.length

    for (let i = 0; i < memberships.length; i++) {
      const placed = memberships[i]
      const offset = (placed?.index ?? 0) - compacted.index
      const entry = offset > 0 ? log[offset - 1]?.membership : undefined
      if (this.memberships[i] === placed && this.entries[i] === entry) continue

      differ = true
      this.memberships[i] = placed
      this.entries[i] = entry
    }
    return differ
  }

  /** Whether the leader's view of any member has changed. Remembers it for the next call. */
  private differInProgress(progress: WatchedState['progress']): boolean {
    let differ = false
    let i = 0
    for (const id in progress) {
      const tracked = progress[id]
      if (tracked === undefined) continue

      const { mode, removedPeer } = tracked
      if (this.tracked[i] !== id || this.modes[i] !== mode || this.removedPeers[i] !== removedPeer) {
        differ = true
        this.tracked[i] = id
        this.modes[i] = mode
        this.removedPeers[i] = removedPeer
      }
      i++
    }

    if (this.tracked.length === i) return differ
    // The leader tracks fewer members than at the last call.
    this.tracked.length = i
    return true
  }
}
