import type { Channel, Clock, Milliseconds, NodeId } from '../core/index.ts'

interface Waiting<Message> {
  readonly message: Message
  readonly expiresAt: Milliseconds
}

/** One channel to one peer. */
interface Link<Message> {
  /** Whether the link has ever accepted a message. From then on, nothing waits: a message that it refuses is lost. */
  hasOpened: boolean
  waiting: Waiting<Message>[]
}

/** How long a message waits. A running peer is reached within this time. One that is not reached counts as crashed. */
const waitMax: Milliseconds = 5000
/** The number of messages that may wait for each link. Further ones are dropped. */
const messagesMax = 1024

/**
 * Keeps the messages that a protocol sends before a link has opened for the first time. A restarted participant runs
 * before it has any link, and a peer's request may arrive before the link for the response is open.
 */
export class EarlySends<Message> {
  private readonly clock: Clock
  private readonly transmit: (to: NodeId, message: Message) => boolean
  private readonly peers = new Map<NodeId, Map<Channel, Link<Message>>>()

  /** `transmit` returns false if the link has refused the message. */
  constructor(clock: Clock, transmit: (to: NodeId, message: Message) => boolean) {
    this.clock = clock
    this.transmit = transmit
  }

  /**
   * Sends the message, or keeps it if its link has not opened yet. Returns true if messages are left waiting for this
   * link. The caller must then call `retry` soon.
   */
  send(to: NodeId, channel: Channel, message: Message): boolean {
    const link = this.linkTo(to, channel)
    if (link.hasOpened) {
      this.transmit(to, message)
      return false
    }

    if (link.waiting.length < messagesMax) link.waiting.push({ message, expiresAt: this.clock.now() + waitMax })
    return this.trySendWaiting(to, link)
  }

  /** Sends the messages whose links have opened. Returns true if others are left waiting. */
  retry(): boolean {
    let isWaiting = false
    for (const [to, links] of this.peers) {
      for (const link of links.values()) {
        const isLinkWaiting = this.trySendWaiting(to, link)
        if (isLinkWaiting) isWaiting = true
      }
    }
    return isWaiting
  }

  /** Forgets a peer that has left. */
  forget(peer: NodeId): void {
    this.peers.delete(peer)
  }

  /**
   * Finds out whether the link has opened by trying its oldest waiting message. If so, the others are sent too. Returns
   * true if messages are still waiting.
   */
  private trySendWaiting(to: NodeId, link: Link<Message>): boolean {
    const now = this.clock.now()
    link.waiting = link.waiting.filter(({ expiresAt }) => expiresAt > now)

    const [first] = link.waiting
    if (first === undefined) return false
    if (!this.transmit(to, first.message)) return true

    link.hasOpened = true
    for (const { message } of link.waiting.slice(1)) this.transmit(to, message)
    link.waiting = []
    return false
  }

  private linkTo(to: NodeId, channel: Channel): Link<Message> {
    const links = this.peers.get(to) ?? new Map<Channel, Link<Message>>()
    this.peers.set(to, links)

    const link = links.get(channel) ?? { hasOpened: false, waiting: [] }
    links.set(channel, link)
    return link
  }
}
