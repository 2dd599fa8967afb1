import { ConnectionError, defaultMaxFrameSize, defaultWindow, ErrorCode, Flag, FrameType, maxWindow } from './frames.ts'
import type { Output } from './output.ts'

/** A message's prefix has one byte for the compressed flag and four for the length. */
export const messagePrefixLength = 5

/**
 * The quota of queued bytes that one connection may write in one tick of the event loop. Without it, a peer that reads
 * fast would get a response of any size in one tick, while everything else waits.
 */
const queuedBytesPerTick = 2 * 1024 * 1024

const noBytes = new Uint8Array(0)

/**
 * One stream of an HTTP/2 connection, with its flow control state in both directions. It is the base class of every
 * call, on the client and on the server. `Connection` updates the receiving fields, and `Sender` the sending ones.
 *
 * A window is the number of DATA bytes that the receiver still accepts. Messages that do not fit into it wait in the
 * stream's queue. A message may have a tail: bytes that follow it on the wire, but are shared instead of copied.
 */
export abstract class Stream {
  /** 0 for a client's stream that is not open yet. */
  id: number
  /** Whether this is a streaming call, whose messages flow at the receiver's pace. */
  abstract readonly isStreaming: boolean
  /** How many DATA bytes the peer still accepts. It can be negative after the window shrinks (RFC 9113 §6.9.2). */
  sendWindow: number
  /** How many DATA bytes the peer may send before it has to wait. It grows when the stream first needs more. */
  receiveWindow: number = defaultWindow
  /** The DATA bytes received since the last window update. */
  arrived = 0
  /** How many of those bytes the handler has not consumed yet. A window update does not give them back to the peer. */
  held = 0
  /** Whether END_STREAM has arrived. */
  remoteClosed = false
  /** Whether the stream is closed. */
  isOver = false

  /**
   * The first message in the queue, or undefined if the queue is empty. `queuedTail` follows it on the wire, and
   * `queuedAt` bytes of the two have already been written. The rest of the queue is in `laterMessages`.
   */
  queued: Uint8Array | undefined = undefined
  queuedTail: Uint8Array = noBytes
  queuedAt = 0
  /** A flat list of pairs: message, tail, message, tail. Those before `laterMessagesAt` have left the queue. */
  private laterMessages: Uint8Array[] | undefined = undefined
  private laterMessagesAt = 0
  /** The total length of the queued messages. */
  unsentBytes = 0
  /** Total bytes of queued messages that have been written. */
  sentBytes = 0

  /**
   * What keeps the unsent bytes of a single response bounded: 'budget' if the response has reserved memory in the
   * server's budget, and 'writer' if its producer waits between parts. If undefined, the bytes count in
   * `Sender.answerBytes`, which makes the connection delay further requests. Set this before queuing anything.
   */
  pacedBy: 'budget' | 'writer' | undefined = undefined
  /** The flags for the frame that empties the queue: END_STREAM if nothing, not even trailers, will follow it. */
  lastFlags = 0

  constructor(id: number, sendWindow: number) {
    this.id = id
    this.sendWindow = sendWindow
  }

  /**
   * Called when all messages have been written, so that trailers may follow. For a streaming call, it is called after
   * each frame from the queue.
   */
  abstract sent(): void

  enqueue(message: Uint8Array, tail: Uint8Array = noBytes): void {
    this.unsentBytes += message.length + tail.length
    if (this.queued === undefined) {
      this.queued = message
      this.queuedTail = tail
      this.queuedAt = 0
    } else {
      this.laterMessages ??= []
      this.laterMessages.push(message, tail)
    }
  }

  /** Advances to the next message once the first queued one has been written. */
  dequeue(): void {
    this.queuedAt = 0
    this.queued = this.laterMessages?.[this.laterMessagesAt]
    this.queuedTail = this.laterMessages?.[this.laterMessagesAt + 1] ?? noBytes
    if (this.queued === undefined || this.laterMessages === undefined) return

    this.laterMessagesAt += 2
    // Remove sent messages in bulk, once they make up most of the array.
    if (this.laterMessagesAt * 2 <= this.laterMessages.length) return
    this.laterMessages.splice(0, this.laterMessagesAt)
    this.laterMessagesAt = 0
  }

  dropQueue(): void {
    this.queued = undefined
    this.queuedTail = noBytes
    this.laterMessages = undefined
    this.laterMessagesAt = 0
    this.unsentBytes = 0
  }

  /** Whether no other message is queued behind `queued`. */
  get isLastQueued(): boolean {
    return this.laterMessages === undefined || this.laterMessagesAt === this.laterMessages.length
  }
}

/** Copies the message behind its prefix. The length in the prefix includes a tail that is sent separately. */
export function framed(message: Uint8Array, tailLength = 0): Uint8Array {
  const bytes = Buffer.allocUnsafeSlow(messagePrefixLength + message.length)
  bytes[0] = 0 // Not compressed.
  bytes.writeUInt32BE(message.length + tailLength, 1)
  bytes.set(message, messagePrefixLength)
  return bytes
}

/**
 * The sending half of flow control, one for each connection. DATA is sent only if the socket is not full, and both the
 * stream's and the connection's window allow it. Anything else is queued on its stream, and written later by `pump`.
 */
export class Sender {
  readonly output: Output
  /** Above this many buffered bytes, no more DATA is written to the socket until it drains. */
  readonly backlogBytesMax: number
  /** How many DATA bytes the connection's window still allows. It and the next two fields are set by the peer. */
  window: number = defaultWindow
  initialStreamWindow: number = defaultWindow
  maxFrameSize: number = defaultMaxFrameSize
  /** The message bytes that are waiting for a window or the socket, except responses that the memory budget covers. */
  queuedBytes = 0
  /** The part of `queuedBytes` that belongs to complete unary responses, whose handlers cannot be asked to wait. */
  answerBytes = 0
  /** Total bytes of queued messages that have been written. */
  sentBytes = 0
  /** The value of `sentBytes` at which queued messages have to wait for the next tick. */
  private sentBytesMax = queuedBytesPerTick
  /** The streams that have queued bytes and an open window of their own. They take turns, one frame each. */
  private readonly ready = new Set<Stream>()
  /** The sum of `queuedBytes` over all connections. */
  private readonly totals: { queuedBytes: number }

  constructor(output: Output, backlogBytesMax: number, totals: { queuedBytes: number }) {
    this.output = output
    this.backlogBytesMax = backlogBytesMax
    this.totals = totals
  }

  /** Writes HEADERS, and CONTINUATION if one frame cannot hold the block. Flow control does not apply to them. */
  headers(streamId: number, flags: number, block: readonly number[]): void {
    const bytes = Uint8Array.from(block)
    for (let from = 0; from < bytes.length; from += this.maxFrameSize) {
      const to = Math.min(from + this.maxFrameSize, bytes.length)
      const endFlag = to === bytes.length ? Flag.endHeaders : 0
      if (from === 0) this.output.frame(FrameType.headers, flags | endFlag, streamId, to)
      else this.output.frame(FrameType.continuation, endFlag, streamId, to - from)
      this.output.bytes(bytes, from, to)
    }
  }

  /**
   * Writes or copies the message before it returns, and calls `stream.sent()` now or later. `tail` is appended to the
   * message. It is not copied if it has to be queued, so that many streams can share it.
   */
  message(stream: Stream, message: Uint8Array, tail: Uint8Array = noBytes): void {
    const length = message.length + tail.length
    const total = messagePrefixLength + length

    // Most messages fit into one frame that can be written at once, without a copy for the queue.
    const fitsOneFrame = total <= this.maxFrameSize && total <= stream.sendWindow && total <= this.window
    if (stream.queued === undefined && fitsOneFrame && !this.congested) {
      const output = this.output
      output.frame(FrameType.data, stream.lastFlags, stream.id, total)
      output.uint8(0) // The prefix: not compressed, and the length.
      output.uint32(length)
      output.bytes(message, 0, message.length)
      output.bytes(tail, 0, tail.length)
      stream.sendWindow -= total
      this.window -= total
      stream.sent()
      return
    }

    this.bytes(stream, framed(message, tail.length), tail)
  }

  /** Starts sending the messages that were queued before the stream was opened. */
  begin(stream: Stream): void {
    this.countQueued(stream, stream.unsentBytes)
    if (stream.sendWindow > 0) this.ready.add(stream)
    this.pump()
  }

  /** Sends bytes that already have their prefix, or are not a gRPC message. They are not copied. */
  bytes(stream: Stream, bytes: Uint8Array, tail: Uint8Array = noBytes): void {
    stream.enqueue(bytes, tail)
    this.countQueued(stream, bytes.length + tail.length)
    if (stream.sendWindow > 0) this.ready.add(stream)
    this.pump()
  }

  /** Like `message`, with a tail in several parts. */
  parts(stream: Stream, message: Uint8Array, tail: readonly Uint8Array[]): void {
    const before = stream.unsentBytes
    const tailLength = tail.reduce((sum, part) => sum + part.length, 0)
    stream.enqueue(framed(message, tailLength))
    for (const part of tail) if (part.length > 0) stream.enqueue(part)

    this.countQueued(stream, stream.unsentBytes - before)
    if (stream.sendWindow > 0) this.ready.add(stream)
    this.pump()
  }

  /** Adds bytes to the counts of queued bytes, or removes them if `bytes` is negative. */
  private countQueued(stream: Stream, bytes: number): void {
    if (stream.pacedBy === 'budget') return
    this.queuedBytes += bytes
    this.totals.queuedBytes += bytes
    if (!stream.isStreaming && stream.pacedBy === undefined) this.answerBytes += bytes
  }

  /** Drops the queued messages of a stream that has ended. */
  abandon(stream: Stream): void {
    if (stream.queued === undefined) return
    this.countQueued(stream, -stream.unsentBytes)
    stream.dropQueue()
    this.ready.delete(stream)
  }

  /**
   * Writes one frame per stream, round-robin, while the windows and the socket allow it. Every iteration sends
   * something, so no time is spent on blocked streams.
   */
  pump(): void {
    for (const stream of this.ready) {
      const queued = stream.queued
      if (queued === undefined) throw new Error('a stream that is ready to send has something to send')

      const { queuedAt, queuedTail } = stream
      const total = queued.length + queuedTail.length
      const length = Math.min(total - queuedAt, stream.sendWindow, this.window, this.maxFrameSize)
      if (length <= 0 || this.congested || this.isTickQuotaUsed) return

      // The frame holds `[queuedAt, to)` of the message followed by its tail, so it may have a part of each.
      const to = queuedAt + length
      const endsMessage = to === total
      const endsQueue = endsMessage && stream.isLastQueued
      this.output.frame(FrameType.data, endsQueue ? stream.lastFlags : 0, stream.id, length)
      if (queuedAt < queued.length) this.output.bytes(queued, queuedAt, Math.min(to, queued.length))
      if (to > queued.length) this.output.bytes(queuedTail, Math.max(0, queuedAt - queued.length), to - queued.length)

      stream.queuedAt = to
      stream.sendWindow -= length
      stream.unsentBytes -= length
      stream.sentBytes += length
      this.sentBytes += length
      this.window -= length
      this.countQueued(stream, -length)

      // Deleting and adding moves the stream to the end of the set, where this loop reaches it again.
      this.ready.delete(stream)
      if (endsMessage) stream.dequeue()
      if (!endsQueue && stream.sendWindow > 0) this.ready.add(stream)
      if (endsQueue || stream.isStreaming) stream.sent()
    }
  }

  /** Whether any queued bytes could be sent now. */
  get pending(): boolean {
    return this.ready.size > 0 && this.window > 0 && !this.congested
  }

  /** Whether this tick's share of the queued messages has been written. */
  get isTickQuotaUsed(): boolean {
    return this.sentBytes >= this.sentBytesMax
  }

  beginTick(): void {
    this.sentBytesMax = this.sentBytes + queuedBytesPerTick
  }

  /** Whether the socket has so many unsent bytes that no more DATA may be written. */
  private get congested(): boolean {
    return this.output.backlog >= this.backlogBytesMax
  }

  /** Applies the peer's WINDOW_UPDATE for the connection. */
  widen(increment: number): void {
    this.window += increment
    if (this.window > maxWindow) {
      throw new ConnectionError(ErrorCode.flowControlError, `the connection's window grows beyond ${maxWindow} bytes`)
    }
  }

  /** Applies the peer's WINDOW_UPDATE for a stream. Returns false if the window now exceeds HTTP/2's maximum. */
  widenStream(stream: Stream, increment: number): boolean {
    stream.sendWindow += increment
    if (stream.sendWindow > maxWindow) return false
    if (stream.queued !== undefined && stream.sendWindow > 0) this.ready.add(stream)
    return true
  }

  /** SETTINGS_INITIAL_WINDOW_SIZE also changes the windows of open streams, possibly below zero (RFC 9113 §6.9.2). */
  setInitialStreamWindow(size: number, streams: Iterable<Stream>): void {
    const difference = size - this.initialStreamWindow
    this.initialStreamWindow = size

    for (const stream of streams) {
      if (!this.widenStream(stream, difference)) {
        throw new ConnectionError(
          ErrorCode.flowControlError,
          `the window of stream ${stream.id} grows beyond ${maxWindow} bytes`,
        )
      }
      if (stream.sendWindow <= 0) this.ready.delete(stream)
    }
  }
}
