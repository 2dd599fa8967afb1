import type { EngineStatus, NodeId } from '../core/index.ts'

/** A member's counters since it started. They only increase. */
export class MemberCounters {
  /** How often this member learned of a new leader, including itself. */
  leaderChanges = 0
  /** Number of operations that were rejected or had an unknown outcome. */
  proposalsFailed = 0
  /** Of those, the operations that were rejected because of overload. */
  proposalsShed = 0
  /** Of those, the operations whose callers had given up before they were proposed. */
  proposalsAbandoned = 0
  readsFailed = 0
  /** Requests for a read index that were not confirmed within the retry interval. */
  slowReadIndexes = 0
  /** Urgent protocol messages, mostly heartbeats, that the links dropped while this member was the leader. */
  heartbeatsDropped = 0
  private leader: NodeId | undefined = undefined

  leaderChanged({ leader }: Pick<EngineStatus, 'leader'>): void {
    if (leader !== undefined && leader !== this.leader) this.leaderChanges++
    this.leader = leader
  }
}
