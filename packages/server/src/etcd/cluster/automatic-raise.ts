import { startInterval } from 'synod/internal/runtime'
import { raiseTo } from 'synod/internal/store'
import type { LocalMember } from '../local-member.ts'
import { membersLacking, nextAutomaticLevel } from './raise-conditions.ts'

/** Short, so that a new cluster has its level by the time its first clients arrive. */
const tickMs = 100

/**
 * The cluster level is a number in the store that says which operations the members may put in the log. It lets members
 * of different releases run side by side. Some levels are raised when a request needs them. Others are "automatic":
 * this timer raises the cluster to them as soon as every member supports them.
 *
 * Only the leader proposes such a raise, because of lease renewals. From level 2 on, the leader has to record them in
 * the log, and it must start doing so as soon as the raise to that level is proposed. The leader knows that moment if
 * it proposes the raise itself. If another member did, the leader would find out only when its own store applied the
 * raise, and would have left the renewals in between unrecorded.
 */
export class AutomaticRaise {
  private readonly member: LocalMember
  private timer: NodeJS.Timeout | undefined
  /** Whether a raise has been proposed and has no outcome yet. */
  private isInFlight = false

  constructor(member: LocalMember) {
    this.member = member
  }

  start(): void {
    this.timer = startInterval(() => this.tick(), tickMs)
  }

  stop(): void {
    clearInterval(this.timer)
  }

  tick(): void {
    const { member } = this
    const level = nextAutomaticLevel(member.store.level)
    // With no automatic level left, the timer has done its job.
    if (level === undefined) return this.stop()
    if (this.isInFlight || !member.replica.status.leading) return
    if (membersLacking(member, level).length > 0) return

    // The outcome does not matter here. If the raise fails, the level stays the same, and the next tick tries again.
    this.isInFlight = true
    const done = (): void => {
      this.isInFlight = false
    }
    member.submit(raiseTo(level), { applied: done, readable: done, failed: done })
  }
}
