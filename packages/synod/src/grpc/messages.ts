import { messagePrefixLength, Stream } from './http2/flow.ts'
import { Code } from './status.ts'

/** A buffer that has grown beyond this size for one large message is released afterward. */
const keptBytes = 64 * 1024

/** The status with which a message is rejected. */
export interface MessageFault {
  readonly code: number
  readonly message: string
  readonly trailers?: Readonly<Record<string, string>>
}

/**
 * Creates a view for a handler. It is not a Buffer, because handlers call `slice` to keep a copy, and a Buffer's
 * `slice` would return another view of bytes that are about to be overwritten.
 */
export function viewOf(bytes: Buffer, from: number, to: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from)
}

/** Checks a message's prefix, whose first byte is `compressed`. Returns undefined if the message is acceptable. */
function faultOfPrefix(
  compressed: number | undefined,
  length: number,
  encoding: string,
  messageBytesMax: number,
): MessageFault | undefined {
  // No compression is supported. The encoding 'identity' means that the peer has not announced any.
  if (compressed === 1) {
    if (encoding === 'identity')
      return { code: Code.internal, message: 'grpc: compressed flag set with identity or empty encoding' }
    const message = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`
    return { code: Code.unimplemented, message, trailers: { 'grpc-accept-encoding': 'identity' } }
  }

  if (compressed !== 0) return { code: Code.internal, message: `the compressed flag must be 0 or 1, not ${compressed}` }
  if (length <= messageBytesMax) return undefined
  const message = `grpc: received message larger than max (${length} vs. ${messageBytesMax})`
  return { code: Code.resourceExhausted, message }
}

/**
 * Checks the prefix of a unary request. `announced` is the length according to the prefix, and `arrived` is the number
 * of bytes received. Both include the prefix, whose first byte is `compressed`. Returns undefined if nothing is wrong
 * so far: the request may still be incomplete.
 */
export function faultOfUnary(
  { encoding }: { readonly encoding: string },
  messageBytesMax: number,
  announced: number,
  arrived: number,
  compressed: number | undefined,
): MessageFault | undefined {
  const fault = faultOfPrefix(compressed, announced - messagePrefixLength, encoding, messageBytesMax)
  if (fault !== undefined || arrived <= announced) return fault
  return { code: Code.internal, message: 'a unary request must contain exactly one message' }
}

/**
 * The base class for client and server streams. It splits incoming bytes into messages, and delivers them at the
 * receiver's pace. While delivery is paused, the buffered bytes count as `held`. The connection sends no window update
 * for those, so flow control makes the peer stop sending.
 *
 * On the wire, a message is a prefix (a compressed flag of one byte and a length of four) and that many bytes. DATA
 * frames may split it anywhere. The connection passes each frame to `arrive`, and the subclass gets the `on…` calls.
 */
export abstract class MessageStream extends Stream {
  override readonly isStreaming = true
  /** Received bytes that have not been delivered: `pending[pendingFrom, pendingTo)`. */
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
  /** Called when the handler has consumed more bytes since the last window update. */
  protected abstract onConsumed(): void

  /** The memory used by the pending bytes. */
  get reservedBytes(): number {
    return this.pending?.length ?? 0
  }

  /** Receives a DATA frame's payload. `remoteClosed` says whether it is the last frame. */
  arrive(bytes: Buffer, from: number, to: number): void {
    const canDeliverDirectly = this.pendingTo === this.pendingFrom && !this.isPaused && !this.isDelivering
    if (canDeliverDirectly) {
      const rest = this.deliver(bytes, from, to)
      if (rest < to && !this.isOver) this.appendPending(bytes, rest, to)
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

  /** Buffers bytes. The buffer grows with the bytes received, not with the announced length. */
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
