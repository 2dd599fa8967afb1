import { startInterval, withResolvers } from 'synod/internal/runtime'
import type { Needs } from '../parts.ts'

const pollMs = 50

/**
 * Tells a starting member when it is ready: `ready` resolves once it has a leader, and the cluster has committed its
 * client URLs.
 *
 * It then makes one linearizable read, which brings the store up to date. Otherwise the first client would have to
 * cause that, and if the quorum were lost before, the member could not even serve serializable reads.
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
