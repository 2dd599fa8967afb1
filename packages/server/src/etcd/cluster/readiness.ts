import { startInterval, withResolvers } from 'synod/internal/runtime'
import type { Needs } from '../parts.ts'

const pollMs = 50

/**
 * Waits until the member has a leader, and the cluster has committed the member's client URLs. It then catches up
 * without waiting for a client, so that it can serve serializable reads if the quorum is lost first.
 */
export class Readiness {
  private readonly etcd: Needs<'member' | 'leader'>
  private readonly resolvers = withResolvers<void>()
  private timer: NodeJS.Timeout | undefined
  private isReading = false
  readonly ready: Promise<void> = this.resolvers.promise

  constructor(etcd: Needs<'member' | 'leader'>) {
    this.etcd = etcd
  }

  start(): void {
    this.timer = startInterval(() => this.poll(), pollMs)
  }

  stop(): void {
    clearInterval(this.timer)
  }

  private poll(): void {
    const { member, leader } = this.etcd
    if (!leader.isServing || !this.hasPublishedClientUrls()) return
    this.resolvers.resolve()

    if (member.machine.hasCaughtUp) return this.stop()
    if (this.isReading) return

    this.isReading = true
    // A failed read is repeated at the next poll.
    const ended = (): void => void (this.isReading = false)
    member.read(ended, ended)
  }

  private hasPublishedClientUrls(): boolean {
    const { member } = this.etcd
    const self = BigInt(`0x${member.identity.self}`)
    return member.members().some(({ id, clientUrls }) => id === self && clientUrls.length > 0)
  }
}
