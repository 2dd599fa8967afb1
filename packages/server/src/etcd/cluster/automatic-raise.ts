import { startInterval } from 'synod/internal/runtime'
import { raiseTo } from 'synod/internal/store'
import type { LocalMember } from '../local-member.ts'
import { membersLacking, nextAutomaticLevel } from './raise-conditions.ts'

/** Short, so that a new cluster has its level by the time its first clients arrive. */
const tickMs = 100

/**
 * The cluster level says which operations the members may put in the log (see the store's README). Some levels are
 * raised when a request needs them, and the automatic ones are raised by this timer.
 *
 * It raises the cluster to each automatic level once every member supports it. Only the leader may do so. From level 2
 * on, the leader must record lease renewals in the log, so it has to know of the raise at once. If another member
 * proposed it, the leader would learn of it only when its own store applied it.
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
    if (level === undefined) return this.stop()
    if (this.isInFlight || !member.replica.status.leading) return
    if (membersLacking(member, level).length > 0) return

    // If it fails, the next tick tries again.
    this.isInFlight = true
    const done = (): void => void (this.isInFlight = false)
    member.submit(raiseTo(level), { applied: done, readable: done, failed: done })
  }
}
