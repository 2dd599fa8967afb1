import type { EngineStatus, NodeId } from '../../core/index.ts'

/** A member's counters since it started. They only increase. */
export class MemberCounters {
  /** How often this member learned of a new leader, including itself. */
  leaderChanges = 0
  /** Write operations that were rejected, or whose outcome is unknown. */
  proposalsFailed = 0
  /** The part of `proposalsFailed` that was rejected because of overload. */
  proposalsShed = 0
  /** The part of `proposalsFailed` whose callers had given up before the operation was proposed. */
  proposalsAbandoned = 0
  readsFailed = 0
  /** How often the response to a request for a read index was too slow. */
  slowReadIndexes = 0
  /** Urgent protocol messages, mostly heartbeats, that the links dropped while this member was the leader. */
  heartbeatsDropped = 0
  private lastLeader: NodeId | undefined = undefined

  /** Called when the leader or the term has changed. Losing the leader is not counted, but finding the next one is. */
  leaderChanged({ leader }: Pick<EngineStatus, 'leader'>): void {
    if (leader !== undefined && leader !== this.lastLeader) this.leaderChanges++
    this.lastLeader = leader
  }
}
