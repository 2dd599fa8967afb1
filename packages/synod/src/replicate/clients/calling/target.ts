import type { Link, LinkEnd } from './link.ts'

// A client's `Router` dials the members' addresses, and chooses one connection (a `Link`) for its new calls. This is
// what it remembers about each address between attempts.

/** How long a member may stay silent at first. Each timeout doubles that, up to `silenceDoublingsMax` times. */
const firstSilenceMs = 2000
const silenceDoublingsMax = 3

/** An address, and the recent attempts to use it. */
export class Target {
  /** The connection to this address, from when it is dialed until it is chosen or ends. */
  dialing: Link | undefined
  /** Why the last connection has ended. */
  end: LinkEnd | undefined
  /** How often it has been dialed since it last served a call, or since the leader changed. */
  attempts = 0
  /** When its last connection ended. */
  endedAt: number = -Infinity
  /**
   * How often it has stayed silent. Each time doubles the next timeout, so that a slow member eventually has enough.
   */
  timeouts = 0

  /** How long the member may stay silent on the next connection. */
  get silenceMs(): number {
    return firstSilenceMs * 2 ** Math.min(this.timeouts, silenceDoublingsMax)
  }

  /** Called when the connection becomes the one for new calls. */
  noteChosen(): void {
    this.dialing = undefined
    this.end = undefined
  }

  /** Called when a connection to this address has ended or fallen silent. */
  noteEnded(link: Link, end: LinkEnd): void {
    if (this.dialing === link) this.dialing = undefined
    this.end = end
    this.endedAt = performance.now()

    // A connection on which a call has succeeded shows that the address works, so the counts start over.
    if (link.hasServed) {
      this.attempts = 0
      this.timeouts = 0
    } else if (end.kind === 'silent') {
      this.timeouts++
    }
  }
}
