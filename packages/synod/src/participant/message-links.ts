import {
  beginFrame,
  Malformed,
  openFrame,
  sealFrame,
  Writer,
  type Codec,
  type NodeId,
  type Ports,
} from '../core/index.ts'
import type { Arrival } from './early-arrivals.ts'
import { EarlySends } from './early-sends.ts'
import type { Timers } from '../member/base/timers.ts'

/** When this timer fires, the owner of the timers must call `MessageLinks.retryEarlySends`. */
export const earlySendsTimer = 'links'

/**
 * How long to wait before a message is tried again whose link has not opened yet, in milliseconds. There are several
 * links to each peer, one per channel. The transport reports the opening of only one, so the others need a timer.
 */
const linkRetryAfter = 50

interface MessageLinksParts<Message, Durable> {
  /** The node's access to its network, clock and log. */
  readonly ports: Ports
  readonly codec: Codec<Message, Durable>
  /** Whether a message waits for a link that has not opened yet. Otherwise it is lost. */
  readonly waitsForLinks?: boolean
}

/**
 * The network side of a _participant_, the object that runs one node of a protocol. It encodes each message as a
 * _frame_ with a checksum, sends that on a link to the peer, and decodes the frames that arrive.
 */
export class MessageLinks<Message, Durable> {
  private readonly parts: MessageLinksParts<Message, Durable>
  private readonly timers: Timers
  /** The buffer in which each outgoing frame is encoded. */
  private readonly out = new Writer()
  /** Messages that wait for their link to open for the first time. */
  private readonly earlySends: EarlySends<Message>

  constructor(parts: MessageLinksParts<Message, Durable>, timers: Timers) {
    this.parts = parts
    this.timers = timers
    this.earlySends = new EarlySends(parts.ports.clock, (to, message) => this.transmit(to, message))
  }

  send(to: NodeId, message: Message): void {
    if (this.parts.waitsForLinks !== true) {
      this.transmit(to, message)
      return
    }

    const isWaiting = this.earlySends.send(to, this.parts.codec.urgency(message), message)
    if (isWaiting) this.timers.ensure(earlySendsTimer, linkRetryAfter)
  }

  /** Sends the waiting messages whose links have opened. */
  retryEarlySends(): void {
    const isWaiting = this.earlySends.retry()
    if (isWaiting) this.timers.ensure(earlySendsTimer, linkRetryAfter)
  }

  /** Forgets a peer that has left, and the messages that wait for it. */
  forget(peer: NodeId): void {
    this.earlySends.forget(peer)
  }

  /** Decodes a peer's frame. `version` is that of the format used on its link. Returns undefined if it is damaged. */
  decode(from: NodeId, frame: Uint8Array, version: number | undefined): Arrival<Message> | undefined {
    const { ports, codec } = this.parts
    try {
      const input = openFrame(frame, ports.checksum, version)
      const message = codec.readMessage(input)
      input.done()
      return { from, message }
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      ports.log.debug('drops a damaged frame', { from, why: error.message })
      return undefined
    }
  }

  /** Returns false if the link has refused the message. */
  private transmit(to: NodeId, message: Message): boolean {
    const { ports, codec } = this.parts
    // A message's urgency selects the channel on which it travels.
    const channel = codec.urgency(message)

    beginFrame(this.out, ports.links.version?.(to, channel))
    codec.message(message, this.out)
    const isAccepted = ports.links.send(to, channel, sealFrame(this.out, ports.checksum))
    ports.log.debug(isAccepted ? 'sends' : 'cannot send', { to, message })
    return isAccepted
  }
}
