import { messagePrefixLength, Stream } from './http2/stream.ts'
import { faultOfPrefix, viewOf, type MessageFault } from './messages.ts'
import { Code } from './status.ts'

/** A buffer that has grown beyond this size for one large message is released afterward. */
const keptBytes = 64 * 1024

/**
 * The receiving half of a streaming call, for clients and servers. It splits the incoming bytes into messages.
 *
 * On the wire, a message is a prefix (a compressed flag of one byte and a length of four) and that many bytes. HTTP/2's
 * DATA frames may split it anywhere. The connection passes each frame to `arrive`, and the subclass receives the
 * results in its `on…` methods.
 *
 * Three fields come from the base class, `Stream`:
 *
 * - `remoteClosed`: the peer has sent its last frame.
 * - `isOver`: the call has ended, so nothing more may be delivered.
 * - `held`: received bytes for which the connection must not grant the peer new window yet. While delivery is paused,
 *   the buffered bytes are held, so flow control eventually makes the peer stop sending.
 */
export abstract class MessageStream extends Stream {
  override readonly isStreaming = true
  /** Holds the received bytes that have not been delivered, at the offsets from `pendingFrom` up to `pendingTo`. */
  private pending: Buffer | undefined = undefined
  private pendingFrom = 0
  private pendingTo = 0
  private isPaused = false
  /** Whether `deliver` is running. A handler may call `resume` from there, which must not deliver a message again. */
  private isDelivering = false
  private isEndReported = false
  private readonly messageBytesMax: number
  private readonly encoding: string

  /** `encoding` is the peer's `grpc-encoding`. */
  constructor(id: number, sendWindow: number, messageBytesMax: number, encoding: string) {
    super(id, sendWindow)
    this.encoding = encoding
    this.messageBytesMax = messageBytesMax
  }

  /** Delivers a message, as a view that is valid only during the call. */
  protected abstract onMessage(message: Uint8Array): void
  /** Called when all messages have been delivered and no more will come. */
  protected abstract onEnd(): void
  /** Called when the peer has sent a message that must be rejected. */
  protected abstract onFault(fault: MessageFault): void
  /** Called when `resume` has delivered bytes that were held, so that the peer can be granted new window. */
  protected abstract onConsumed(): void

  /** The memory used by the pending bytes. */
  get reservedBytes(): number {
    return this.pending?.length ?? 0
  }

  /** Receives a DATA frame's payload, `bytes[from, to)`. If it is the last frame, `remoteClosed` is already set. */
  arrive(bytes: Buffer, from: number, to: number): void {
    // If no earlier bytes are waiting, complete messages are delivered straight from the frame, without a copy.
    const canDeliverDirectly = this.pendingTo === this.pendingFrom && !this.isPaused && !this.isDelivering
    if (canDeliverDirectly) {
      const deliveredUpTo = this.deliver(bytes, from, to)
      if (deliveredUpTo < to && !this.isOver) this.appendPending(bytes, deliveredUpTo, to)
    } else {
      this.appendPending(bytes, from, to)
      this.deliverPending()
    }
    this.finishDelivery()
  }

  /** Stops delivering messages until `resume` is called. The peer stops sending once its window is used up. */
  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    if (!this.isPaused) return
    this.isPaused = false

    if (this.isOver || this.isDelivering) return
    this.deliverPending()
    this.finishDelivery()
    this.onConsumed()
  }

  private deliverPending(): void {
    const { pending } = this
    if (pending === undefined || this.isPaused || this.isDelivering) return

    this.pendingFrom = this.deliver(pending, this.pendingFrom, this.pendingTo)
    if (this.pendingFrom < this.pendingTo) return

    // Everything was delivered, so the buffer is empty again.
    this.pendingFrom = 0
    this.pendingTo = 0
    if (pending.length > keptBytes) this.pending = undefined
  }

  /**
   * Delivers the complete messages in `bytes[from, to)`, and returns the offset of the first undelivered byte. After a
   * fault it returns `to`, which discards the rest.
   */
  private deliver(bytes: Buffer, from: number, to: number): number {
    let at = from
    this.isDelivering = true
    try {
      while (to - at >= messagePrefixLength && !this.isPaused && !this.isOver) {
        const length = bytes.readUInt32BE(at + 1)
        const fault = faultOfPrefix(bytes[at], length, this.encoding, this.messageBytesMax)
        if (fault !== undefined) {
          this.onFault(fault)
          return to
        }

        const end = at + messagePrefixLength + length
        if (end > to) break
        this.onMessage(viewOf(bytes, at + messagePrefixLength, end))
        at = end
      }
    } finally {
      this.isDelivering = false
    }
    return at
  }

  /** Runs after anything was delivered or held back. Updates flow control, and reports the end of the stream. */
  private finishDelivery(): void {
    if (this.isOver) {
      this.pending = undefined
      return
    }

    const pendingLength = this.pendingTo - this.pendingFrom
    // Unless delivery is paused, the pending bytes are an incomplete message. They do not count as held, because the
    // peer needs more window to send the rest of that message.
    this.held = this.isPaused ? pendingLength : 0

    if (!this.remoteClosed || this.isPaused || this.isEndReported) return

    this.isEndReported = true
    if (pendingLength === 0) this.onEnd()
    else this.onFault({ code: Code.internal, message: 'unexpected EOF: the stream ends inside a message' })
  }

  /**
   * Appends bytes to `pending`. The buffer grows with the bytes that have arrived, and not with the length that a
   * prefix announces, so that a peer cannot use up memory by merely announcing large messages.
   */
  private appendPending(bytes: Buffer, from: number, to: number): void {
    const added = to - from
    const pendingLength = this.pendingTo - this.pendingFrom

    // Make space for the new bytes: in a larger buffer, or by moving the pending ones to the front.
    if (this.pending === undefined || pendingLength + added > this.pending.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(pendingLength + added, 2 * pendingLength))
      this.pending?.copy(larger, 0, this.pendingFrom, this.pendingTo)
      this.pending = larger
      this.pendingFrom = 0
      this.pendingTo = pendingLength
    } else if (this.pendingTo + added > this.pending.length) {
      this.pending.copyWithin(0, this.pendingFrom, this.pendingTo)
      this.pendingFrom = 0
      this.pendingTo = pendingLength
    }

    bytes.copy(this.pending, this.pendingTo, from, to)
    this.pendingTo += added
  }
}
