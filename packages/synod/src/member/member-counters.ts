import type { EngineStatus, NodeId } from '../core/index.ts'

/** Counters of one member since it was opened: plain numbers that only grow. */
export class MemberCounters {
  /** How often this member learned of a new leader, itself included. */
  leaderChanges = 0
  /** Operations that were refused, or whose outcome is unknown. */
  proposalsFailed = 0
  readsFailed = 0
  private leader: NodeId | undefined = undefined

  leaderChanged({ leader }: Pick<EngineStatus, 'leader'>): void {
    if (leader !== undefined && leader !== this.leader) this.leaderChanges++
    this.leader = leader
  }

  /** @deprecated Use `leaderChanged`. */
  led(status: Pick<EngineStatus, 'leader'>): void {
    this.leaderChanged(status)
  }
}
