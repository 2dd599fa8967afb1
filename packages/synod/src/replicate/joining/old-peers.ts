import type { Hello, Milliseconds } from '../../core/index.ts'
import { isContact, readContact } from '../../member/index.ts'
import { loneId, nameIn } from '../base/names.ts'
import type { Newcomer } from './decision.ts'

/** A peer that has dialed counts for this many dial intervals, so that it is not forgotten while it restarts. */
const rememberedIntervals = 5

/**
 * Remembers the members that dial a newcomer's former self. If its list is out of date, their handshakes are the only
 * sign that it has lost its disk, and that its cluster is still running.
 */
export class OldPeers {
  private readonly newcomer: Pick<Newcomer, 'node' | 'urls'>
  private readonly memory: Milliseconds
  /** When each of them has last dialed, by its name and address. */
  private readonly dialedAt = new Map<string, Milliseconds>()

  /** `dialInterval` is the longest time between two attempts of a member to connect. */
  constructor(newcomer: Pick<Newcomer, 'node' | 'urls'>, dialInterval: Milliseconds) {
    this.newcomer = newcomer
    this.memory = rememberedIntervals * dialInterval
  }

  greeted({ from, to, contact }: Pick<Hello, 'from' | 'to' | 'contact'>, now: Milliseconds): void {
    const { node, urls } = this.newcomer
    // A member that began without an address has kept its ID, which does not show its name.
    const isForThisName = nameIn(to) === node || to === loneId
    // The other founders dial as soon as they have decided. A listed member with data says so in its answer.
    const isListed = Object.hasOwn(urls, from)
    if (!isForThisName || isListed) return

    const [url] = isContact(contact) ? readContact(contact).peerUrls : []
    this.dialedAt.set(url === undefined ? nameIn(from) : `${nameIn(from)} at ${url}`, now)
  }

  /** Says why no cluster may be founded now. */
  obstacle(now: Milliseconds): string | undefined {
    for (const [peer, time] of this.dialedAt) if (now - time > this.memory) this.dialedAt.delete(peer)
    if (this.dialedAt.size === 0) return undefined

    const { node } = this.newcomer
    const peers = [...this.dialedAt.keys()].toSorted().join(', ')
    return (
      `members of an existing cluster are dialing ${node} (${peers}), so it does not found a second one. To rejoin ` +
      `them, restart ${node} with all of them in \`members\`. To begin a new cluster, stop them`
    )
  }
}
