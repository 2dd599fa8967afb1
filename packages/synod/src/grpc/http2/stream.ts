import { defaultWindow } from './frames.ts'

// The state of one HTTP/2 stream, and the framing of the gRPC messages that it carries.

/**
 * On the wire, each gRPC message has a prefix: one byte that says whether it is compressed, and four for its length.
 */
export const messagePrefixLength = 5

/** The tail of a message that has none. */
export const noBytes: Uint8Array = new Uint8Array(0)

/**
 * One stream of an HTTP/2 connection, with its flow control state in both directions. It is the base class of every
 * call, on the client and on the server. `Connection` updates the receiving fields, and `Sender` the sending ones.
 *
 * A window is the number of DATA bytes that the receiver still accepts. Outgoing messages that do not fit into the
 * window wait in the stream's queue.
 *
 * The queue is a sequence of messages. Most streams never queue more than one, so the first message has fields of its
 * own (`queued`, `queuedTail` and `queuedOffset`), and an array is allocated only for any later ones.
 *
 * An outgoing message may have a _tail_: bytes that follow the message on the wire as part of it. A tail is never
 * copied into the queue, so many streams can send the same large payload, each behind a small message of its own.
 */
export abstract class Stream {
  /** 0 for a client's stream that is not open yet. */
  id: number
  /** True for a streaming call, and false for a unary call, which has one message in each direction. */
  abstract readonly isStreaming: boolean
  /** Whether the stream is closed. */
  isOver = false

  // Receiving

  /**
   * How many DATA bytes the peer may send before it has to wait for a window update. It starts at HTTP/2's default, and
   * the first update enlarges it.
   */
  receiveWindow: number = defaultWindow
  /** How much of that window the peer has used: the DATA bytes that have arrived, and that no update has given back. */
  arrived = 0
  /** How many of those bytes the handler has not consumed yet. A window update gives back only `arrived - held`. */
  held = 0
  /** Whether END_STREAM has arrived. */
  remoteClosed = false

  // Sending

  /** How many DATA bytes the peer still accepts. It can be negative after the window shrinks (RFC 9113 §6.9.2). */
  sendWindow: number
  /** The first message in the queue, or undefined if the queue is empty. */
  queued: Uint8Array | undefined = undefined
  /** The tail of `queued`. */
  queuedTail: Uint8Array = noBytes
  /** How many bytes of `queued` followed by `queuedTail` have already been written. */
  queuedOffset = 0
  /** The rest of the queue, with two elements for each message: `[message, tail, message, tail, …]`. */
  private laterMessages: Uint8Array[] | undefined = undefined
  /** The index of the next message in `laterMessages`. The elements before it have already left the queue. */
  private nextLaterIndex = 0
  /** How many bytes the queue still holds. */
  unsentBytes = 0
  /** How many bytes have been written from the queue. A message that was written without queuing does not count. */
  sentBytes = 0

  /**
   * Something must keep a server from queuing responses without bound for a client that does not read them. This says
   * which limit applies to this stream's response. It must be set before anything is queued.
   *
   * - 'budget': the response has reserved its size in the server's memory budget, which all connections share.
   * - 'writer': the response is written in parts, and its writer waits while too much is unsent.
   * - undefined: neither. A unary response then counts in `Sender.unaryResponseBytes`, and the connection delays
   *   further requests while that count is high.
   */
  pacedBy: 'budget' | 'writer' | undefined = undefined
  /** The flags for the frame that empties the queue: END_STREAM if nothing, not even trailers, will follow it. */
  lastFlags = 0

  constructor(id: number, sendWindow: number) {
    this.id = id
    this.sendWindow = sendWindow
  }

  /**
   * Called by `Sender` after it has written bytes of this stream. A unary call hears of it once, when its queue is
   * empty and trailers may follow. A streaming call hears of it after every frame.
   */
  abstract sent(): void

  enqueue(message: Uint8Array, tail: Uint8Array = noBytes): void {
    this.unsentBytes += message.length + tail.length
    if (this.queued === undefined) {
      this.queued = message
      this.queuedTail = tail
      this.queuedOffset = 0
    } else {
      this.laterMessages ??= []
      this.laterMessages.push(message, tail)
    }
  }

  /** Advances to the next message once the first queued one has been written. */
  dequeue(): void {
    this.queuedOffset = 0
    this.queued = this.laterMessages?.[this.nextLaterIndex]
    this.queuedTail = this.laterMessages?.[this.nextLaterIndex + 1] ?? noBytes
    if (this.queued === undefined || this.laterMessages === undefined) return

    this.nextLaterIndex += 2

    // Removing elements from the front is slow, so it is done only once more than half of the array has left the queue.
    const isMostlyDequeued = this.nextLaterIndex * 2 > this.laterMessages.length
    if (!isMostlyDequeued) return
    this.laterMessages.splice(0, this.nextLaterIndex)
    this.nextLaterIndex = 0
  }

  dropQueue(): void {
    this.queued = undefined
    this.queuedTail = noBytes
    this.laterMessages = undefined
    this.nextLaterIndex = 0
    this.unsentBytes = 0
  }

  /** Whether no other message is queued behind `queued`. */
  get isLastQueued(): boolean {
    return this.laterMessages === undefined || this.nextLaterIndex === this.laterMessages.length
  }
}

/** Returns a copy of the message with gRPC's prefix before it. The length in the prefix includes the message's tail. */
export function framed(message: Uint8Array, tailLength = 0): Uint8Array {
  const bytes = Buffer.allocUnsafeSlow(messagePrefixLength + message.length)
  bytes[0] = 0 // Not compressed.
  bytes.writeUInt32BE(message.length + tailLength, 1)
  bytes.set(message, messagePrefixLength)
  return bytes
}
