import { startInterval, withResolvers } from 'synod/internal/runtime'
import type { Needs } from '../parts.ts'

const pollMs = 50

/**
 * Tells a starting member when it is ready: `ready` resolves once it has a leader, and the cluster has committed its
 * client URLs.
 *
 * The member then also makes one linearizable read, which brings its store up to date. Without that read, the store
 * would catch up only when the first client reads. If the cluster lost its quorum before then, this member could not
 * serve even serializable reads, which are meant to work without a quorum.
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

    // The member is ready. Polling continues only until the store has caught up.
    if (member.machine.hasCaughtUp) return this.stop()
    if (this.isReading) return

    this.isReading = true
    // A failed read is repeated at the next poll.
    const ended = (): void => {
      this.isReading = false
    }
    member.read(ended, ended)
  }

  private hasPublishedClientUrls(): boolean {
    const { member } = this.etcd
    // The identity has this member's ID in hexadecimal, whereas etcd's list of members has numbers.
    const self = BigInt(`0x${member.identity.self}`)
    return member.members().some(({ id, clientUrls }) => id === self && clientUrls.length > 0)
  }
}
