import { startInterval } from 'synod/internal/runtime'
import type { LocalMember } from '../local-member.ts'

/** Short, so that a new cluster is upgraded by the time its first clients arrive. */
const tickMs = 100

/**
 * Proposes the store's `upgrade` operation once every member supports it. Only the leader may do so: from then on it
 * must record its lease renewals, and it knows that only from its own store.
 */
export class StoreUpgrade {
  private readonly member: LocalMember
  private timer: NodeJS.Timeout | undefined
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
    if (member.store.isUpgraded) return this.stop()
    if (this.isInFlight || !member.replica.status.leading) return
    this.isInFlight = true
    // If it fails, or a member lacks the operation's feature, the next tick tries again.
    const done = (): void => void (this.isInFlight = false)
    member.submit({ type: 'upgrade' }, { applied: done, readable: done, failed: done })
  }
}
