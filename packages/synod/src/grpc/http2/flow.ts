import { ConnectionError, defaultMaxFrameSize, defaultWindow, ErrorCode, Flag, FrameType, maxWindow } from './frames.ts'
import type { Output } from './output.ts'
import { framed, messagePrefixLength, noBytes, type Stream } from './stream.ts'

// Sends a connection's messages as HTTP/2's flow control allows. A _window_ is the number of DATA bytes that the peer
// still accepts. There is one for the connection, and one for each stream.
//
// A message may have a _tail_: bytes that follow it on the wire as part of it, and that are never copied into a queue.
// That lets many streams send the same large payload.
//
// Each `Stream` holds its own window (`sendWindow`) and queue. `queued` is the first message in that queue, and
// `queuedOffset` is how much of it has been written. `lastFlags` is END_STREAM if nothing will follow the queue.
// `stream.sent()` tells the call that bytes were written. A streaming call is told after every frame, and any other
// whenever nothing is left in its queue.

/**
 * The quota of queued bytes that one connection may write in one tick of the event loop. Without it, a peer that reads
 * fast would get a response of any size in one tick, while everything else waits.
 */
const queuedBytesPerTick = 2 * 1024 * 1024

/**
 * The sending half of flow control, one for each connection. DATA is sent only if the socket is not full, and both the
 * stream's and the connection's window allow it. Anything else is queued on its stream, and written later by `pump`.
 *
 * There are three ways to send DATA. `message` sends a gRPC message, and adds its prefix. `parts` does the same for a
 * message whose tail is in several pieces. `bytes` sends bytes as they are.
 */
export class Sender {
  readonly output: Output
  /** Above this many buffered bytes, no more DATA is written to the socket until it drains. */
  readonly backlogBytesMax: number
  /** How many more DATA bytes the peer accepts on the connection as a whole. */
  window: number = defaultWindow
  /** The peer's setting for the window with which a new stream starts. */
  initialStreamWindow: number = defaultWindow
  /** The peer's setting for the largest frame that it accepts. */
  maxFrameSize: number = defaultMaxFrameSize
  /**
   * The message bytes that are waiting for a window or the socket. If there are too many, a server disconnects.
   * Responses that have reserved memory in the server's budget are not counted, because that already limits them.
   */
  queuedBytes = 0
  /**
   * The part of `queuedBytes` that belongs to complete unary responses. Their handlers cannot be asked to wait, so a
   * server delays further requests instead while this is high.
   */
  unaryResponseBytes = 0
  /** How many bytes have been written from all queues. A message that was written without queuing does not count. */
  sentBytes = 0
  /** The value of `sentBytes` at which this tick's quota is used up. */
  private tickQuotaEnd = queuedBytesPerTick
  /** The streams that have queued bytes and an open window of their own. They take turns, one frame each. */
  private readonly readyStreams = new Set<Stream>()
  /** Shared with the other connections, to hold the sum of their `queuedBytes`. */
  private readonly serverTotals: { queuedBytes: number }

  constructor(output: Output, backlogBytesMax: number, serverTotals: { queuedBytes: number }) {
    this.output = output
    this.backlogBytesMax = backlogBytesMax
    this.serverTotals = serverTotals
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
   * Sends one gRPC message, which consists of `message` followed by `tail`, and calls `stream.sent()` now or later. The
   * caller may reuse the bytes of `message` afterward, but not those of `tail`, which is queued without a copy.
   */
  message(stream: Stream, message: Uint8Array, tail: Uint8Array = noBytes): void {
    const length = message.length + tail.length
    const total = messagePrefixLength + length

    // Most messages fit into one frame that can be written at once, without a copy for the queue.
    const fitsOneFrame = total <= this.maxFrameSize && total <= stream.sendWindow && total <= this.window
    if (stream.queued === undefined && fitsOneFrame && !this.isSocketFull) {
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

    // Otherwise queue the message. `framed` copies it, and puts the prefix before the copy.
    this.bytes(stream, framed(message, tail.length), tail)
  }

  /** Starts sending the messages that a client has queued on a stream before the stream could be opened. */
  begin(stream: Stream): void {
    this.sendQueued(stream, stream.unsentBytes)
  }

  /** Sends bytes that already have their prefix, or are not a gRPC message. They are not copied. */
  bytes(stream: Stream, bytes: Uint8Array, tail: Uint8Array = noBytes): void {
    stream.enqueue(bytes, tail)
    this.sendQueued(stream, bytes.length + tail.length)
  }

  /** Like `message`, with a tail in several parts. */
  parts(stream: Stream, message: Uint8Array, tail: readonly Uint8Array[]): void {
    const unsentBefore = stream.unsentBytes
    const tailLength = tail.reduce((sum, part) => sum + part.length, 0)
    stream.enqueue(framed(message, tailLength))
    for (const part of tail) if (part.length > 0) stream.enqueue(part)
    this.sendQueued(stream, stream.unsentBytes - unsentBefore)
  }

  /** Counts the bytes that were just added to a stream's queue, and sends as much as possible. */
  private sendQueued(stream: Stream, addedBytes: number): void {
    this.countQueued(stream, addedBytes)
    if (stream.sendWindow > 0) this.readyStreams.add(stream)
    this.pump()
  }

  /** Adds bytes to the counts of queued bytes, or removes them if `bytes` is negative. */
  private countQueued(stream: Stream, bytes: number): void {
    // `pacedBy` says which limit applies to this response:
    // - 'budget': it has reserved its size in the server's memory budget, so it must not count toward a second limit.
    // - 'writer': it is written in parts, and its writer waits while too much is unsent.
    // - undefined: neither. A unary response then counts in `unaryResponseBytes`, which delays further requests.
    if (stream.pacedBy === 'budget') return
    this.queuedBytes += bytes
    this.serverTotals.queuedBytes += bytes
    if (!stream.isStreaming && stream.pacedBy === undefined) this.unaryResponseBytes += bytes
  }

  /** Drops the queued messages of a stream that has ended. */
  abandon(stream: Stream): void {
    if (stream.queued === undefined) return
    this.countQueued(stream, -stream.unsentBytes)
    stream.dropQueue()
    this.readyStreams.delete(stream)
  }

  /**
   * Writes queued messages for as long as the windows, the socket and this tick's quota allow. The ready streams take
   * turns, one frame each. A stream whose own window is used up is not among them, so it costs no time here.
   */
  pump(): void {
    for (const stream of this.readyStreams) {
      const queued = stream.queued
      if (queued === undefined) throw new Error('a stream that is ready to send has something to send')

      const { queuedOffset, queuedTail } = stream
      const total = queued.length + queuedTail.length
      const length = Math.min(total - queuedOffset, stream.sendWindow, this.window, this.maxFrameSize)
      // A ready stream has bytes and a window of its own. So whatever stops it here stops all other streams too.
      if (length <= 0 || this.isSocketFull || this.isTickQuotaUsed) return

      const endsMessage = queuedOffset + length === total
      const endsQueue = endsMessage && stream.isLastQueued
      this.output.frame(FrameType.data, endsQueue ? stream.lastFlags : 0, stream.id, length)
      this.writePayload(queued, queuedTail, queuedOffset, queuedOffset + length)
      this.countWritten(stream, length)

      // Deleting and adding moves the stream to the end of the set, where this loop reaches it again.
      this.readyStreams.delete(stream)
      if (endsMessage) stream.dequeue()
      if (!endsQueue && stream.sendWindow > 0) this.readyStreams.add(stream)
      if (endsQueue || stream.isStreaming) stream.sent()
    }
  }

  /**
   * Writes the range `[from, to)` of a message followed by its tail. If the message has 10 bytes, `[8, 15)` is
   * its last 2 bytes and the first 5 of the tail.
   */
  private writePayload(message: Uint8Array, tail: Uint8Array, from: number, to: number): void {
    if (from < message.length) this.output.bytes(message, from, Math.min(to, message.length))
    if (to > message.length) this.output.bytes(tail, Math.max(0, from - message.length), to - message.length)
  }

  /** Updates the stream's position, both windows and all counts after `length` queued bytes were written. */
  private countWritten(stream: Stream, length: number): void {
    stream.queuedOffset += length
    stream.sendWindow -= length
    stream.unsentBytes -= length
    stream.sentBytes += length
    this.sentBytes += length
    this.window -= length
    this.countQueued(stream, -length)
  }

  /** Whether any queued bytes could be sent now. */
  get canSendMore(): boolean {
    return this.readyStreams.size > 0 && this.window > 0 && !this.isSocketFull
  }

  /** Whether the quota of `queuedBytesPerTick` has been written since `beginTick`. */
  get isTickQuotaUsed(): boolean {
    return this.sentBytes >= this.tickQuotaEnd
  }

  beginTick(): void {
    this.tickQuotaEnd = this.sentBytes + queuedBytesPerTick
  }

  /** Whether the socket has so many unsent bytes that no more DATA may be written. */
  private get isSocketFull(): boolean {
    return this.output.backlog >= this.backlogBytesMax
  }

  /** Applies the peer's WINDOW_UPDATE for the connection. */
  growConnectionWindow(increment: number): void {
    this.window += increment
    if (this.window > maxWindow) {
      throw new ConnectionError(ErrorCode.flowControlError, `the connection's window grows beyond ${maxWindow} bytes`)
    }
  }

  /** Applies the peer's WINDOW_UPDATE for a stream. Returns false if the window now exceeds HTTP/2's maximum. */
  growStreamWindow(stream: Stream, increment: number): boolean {
    stream.sendWindow += increment
    if (stream.sendWindow > maxWindow) return false
    if (stream.queued !== undefined && stream.sendWindow > 0) this.readyStreams.add(stream)
    return true
  }

  /** SETTINGS_INITIAL_WINDOW_SIZE also changes the windows of open streams, possibly below zero (RFC 9113 §6.9.2). */
  setInitialStreamWindow(size: number, streams: Iterable<Stream>): void {
    const difference = size - this.initialStreamWindow
    this.initialStreamWindow = size

    for (const stream of streams) {
      if (!this.growStreamWindow(stream, difference)) {
        throw new ConnectionError(
          ErrorCode.flowControlError,
          `the window of stream ${stream.id} grows beyond ${maxWindow} bytes`,
        )
      }
      if (stream.sendWindow <= 0) this.readyStreams.delete(stream)
    }
  }
}
