import type { EngineStatus, Index, LogPosition, Membership, NodeId, SnapshotId, Term } from '../../core/index.ts'
import { lastIndex, lastPosition, membershipAt, membershipOf } from './log.ts'
import type { PlacedMembership } from './messages.ts'
import type { RaftContext } from './raft-context.ts'
import { isRepairing, repairWaitsFor } from './repair.ts'

/**
 * Raft's state in the terms that all consensus engines share, which `EngineStatus` documents. The member that runs the
 * engine reads it in every tick of the event loop, so it is a live view instead of a copy.
 */
export class RaftStatus implements EngineStatus {
  private readonly raft: RaftContext

  constructor(raft: RaftContext) {
    this.raft = raft
  }

  get term(): Term {
    return this.raft.state.currentTerm
  }

  get leader(): NodeId | undefined {
    return this.raft.state.leader
  }

  get leading(): boolean {
    return this.raft.state.role === 'leader'
  }

  get decided(): Index {
    return this.raft.state.commitIndex
  }

  /** Whether the journal has a record of the commit index. Older releases did not write such records. */
  get remembersDecided(): boolean {
    return this.raft.state.committed !== undefined
  }

  get lastIndex(): Index {
    return lastIndex(this.raft.state)
  }

  /** The last index whose entry was discarded from the log, because a snapshot covers it. */
  get compacted(): Index {
    return this.raft.state.compacted.index
  }

  /** The newest membership in the log, even if it is not committed yet. */
  get membership(): Membership {
    return membershipOf(this.raft.state)
  }

  get committedMembership(): Membership {
    return membershipAt(this.raft.state, this.raft.state.commitIndex)
  }

  get memberships(): readonly PlacedMembership[] {
    return this.raft.state.memberships
  }

  /** The removed members to which this leader still sends, so that they learn of their removal. */
  get removedPeers(): readonly NodeId[] {
    const { progress } = this.raft.state
    return Object.keys(progress).filter((id) => progress[id]?.removedPeer !== undefined)
  }

  /** On the leader, the last index that a member is known to have. */
  reached(id: NodeId): Index | undefined {
    return this.leading ? this.raft.state.progress[id]?.matchIndex : undefined
  }

  get snapshot(): SnapshotId | undefined {
    return this.raft.state.snapshot
  }

  /** Whether this member has lost journal records, and its peers have not restored them yet. */
  get repairing(): boolean {
    return isRepairing(this.raft)
  }

  /** What the repair is waiting for, as text for the operator. */
  get repairWaitsFor(): string | undefined {
    return repairWaitsFor(this.raft.state)
  }

  get repairThrough(): Index | undefined {
    const { repair, committed } = this.raft.state
    return repair === undefined ? undefined : Math.max(repair.through, committed?.index ?? 0)
  }

  /** @internal */
  get logEnd(): LogPosition {
    return lastPosition(this.raft.state)
  }

  /** Never true in Raft: even a member that has no log and knows no peer is repaired once a leader contacts it. */
  readonly unrepairable = false
}
