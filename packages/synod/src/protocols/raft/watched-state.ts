import type { Index, Membership, NodeId, SnapshotId, Term } from '../../core/index.ts'
import type { Entry, PlacedMembership, Repair } from './messages.ts'
import type { Progress, RaftState, RemovedPeer } from './state.ts'

/** The part of Raft's state that the simulator's checks may read: its invariants, and its goals for test coverage. */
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

/** One member as the invariants see it. The simulator calls a member a node. */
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
 * Detects whether one member's `WatchedState` has changed since the last call. Most events, such as heartbeats, their
 * responses and timers, change none of it. The simulator can then skip its checks.
 */
export class WatchedStateChanges {
  private incarnation = 0
  private readonly memory = new LastSeen()
  private readonly disk = new LastSeen()

  /**
   * Whether the member differs from what it was at the last call. The first call returns true. Pass `sameDisk` to skip
   * the comparison of `durable`, if no record was applied to it since the last call.
   */
  changed({ state, durable, incarnation }: RaftNode, sameDisk = false): boolean {
    const restarted = incarnation !== this.incarnation
    this.incarnation = incarnation

    // Call `update` even after a restart, because it also remembers the state for the next call.
    const memoryChanged = this.memory.update(state)
    const diskChanged = !sameDisk && this.disk.update(durable)
    return restarted || memoryChanged || diskChanged
  }
}

/**
 * Remembers a state, in order to compare the next one with it. This runs after every simulated event, so it copies
 * values into existing fields and arrays, and allocates nothing. Entries, memberships and snapshot IDs are immutable,
 * and are compared by identity.
 */
class LastSeen {
  private role: WatchedState['role'] = 'follower'
  private currentTerm: Term = 0
  private votedFor: NodeId | undefined
  private compactedIndex: Index = 0
  private compactedTerm: Term = 0
  private commitIndex: Index = 0
  private snapshot: SnapshotId | undefined
  private repair: Repair | undefined
  private termStart: Index = 0
  private transfer: NodeId | undefined
  private readCount = 0

  // A log changes only at its ends, so the entries in between need not be compared.
  private log: readonly Entry[] | undefined
  private logLength = 0
  private firstEntry: Entry | undefined
  private lastEntry: Entry | undefined

  private readonly memberships: (PlacedMembership | undefined)[] = []
  /** For each of `memberships`, what the log has at its index. An invariant checks that the two agree. */
  private readonly membershipsInLog: (Membership | undefined)[] = []

  // For the i-th member in the leader's `progress`, element i of these lists has its ID, its mode, and its removal.
  private readonly peerIds: NodeId[] = []
  private readonly peerModes: Progress['mode'][] = []
  private readonly peerRemovals: (RemovedPeer | undefined)[] = []

  /** Remembers `state`, and returns whether it differs from the previous one. */
  update(state: WatchedState): boolean {
    const { log } = state
    const lastEntry = log.length > 0 ? log[log.length - 1] : undefined

    const membershipsChanged = this.updateMemberships(state)
    const progressChanged = this.updateProgress(state.progress)
    const isUnchanged =
      !membershipsChanged &&
      !progressChanged &&
      this.role === state.role &&
      this.currentTerm === state.currentTerm &&
      this.votedFor === state.votedFor &&
      this.log === log &&
      this.logLength === log.length &&
      this.firstEntry === log[0] &&
      this.lastEntry === lastEntry &&
      this.compactedIndex === state.compacted.index &&
      this.compactedTerm === state.compacted.term &&
      this.commitIndex === state.commitIndex &&
      this.snapshot === state.snapshot &&
      this.repair === state.repair &&
      this.termStart === state.termStart &&
      this.transfer === state.transfer &&
      this.readCount === state.reads.length
    if (isUnchanged) return false

    this.role = state.role
    this.currentTerm = state.currentTerm
    this.votedFor = state.votedFor
    this.log = log
    this.logLength = log.length
    this.firstEntry = log[0]
    this.lastEntry = lastEntry
    this.compactedIndex = state.compacted.index
    this.compactedTerm = state.compacted.term
    this.commitIndex = state.commitIndex
    this.snapshot = state.snapshot
    this.repair = state.repair
    this.termStart = state.termStart
    this.transfer = state.transfer
    this.readCount = state.reads.length
    return true
  }

  /** Like `update`, for the memberships and the log entries that carry them. */
  private updateMemberships({ memberships, compacted, log }: WatchedState): boolean {
    let changed = this.memberships.length !== memberships.length
    if (changed) this.memberships.length = memberships.length

    for (let i = 0; i < memberships.length; i++) {
      const placed = memberships[i]
      // `log[0]` is the entry after the compacted ones.
      const offset = (placed?.index ?? 0) - compacted.index
      const inLog = offset > 0 ? log[offset - 1]?.membership : undefined
      if (this.memberships[i] === placed && this.membershipsInLog[i] === inLog) continue

      changed = true
      this.memberships[i] = placed
      this.membershipsInLog[i] = inLog
    }
    return changed
  }

  /** Like `update`, for the leader's view of each member. */
  private updateProgress(progress: WatchedState['progress']): boolean {
    let changed = false
    let i = 0
    for (const id in progress) {
      const peer = progress[id]
      if (peer === undefined) continue

      const { mode, removedPeer } = peer
      if (this.peerIds[i] !== id || this.peerModes[i] !== mode || this.peerRemovals[i] !== removedPeer) {
        changed = true
        this.peerIds[i] = id
        this.peerModes[i] = mode
        this.peerRemovals[i] = removedPeer
      }
      i++
    }

    const hasFewerPeers = this.peerIds.length > i
    if (hasFewerPeers) this.peerIds.length = i
    return changed || hasFewerPeers
  }
}
