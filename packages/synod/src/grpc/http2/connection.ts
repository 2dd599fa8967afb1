import type { Socket } from 'node:net'
import type { Logger } from '../../core/index.ts'
import {
  goawayHeadLength,
  pingLength,
  rstStreamLength,
  settingLength,
  windowUpdateLength,
  writeGoaway,
  writePing,
  writePingAck,
  writeRstStream,
  writeSettings,
  writeSettingsAck,
  type Settings,
} from './control-frames.ts'
import { FrameKind, FrameRateLimit, type FrameRates } from './frame-rate-limit.ts'
import type { Counts } from '../counters.ts'
import type { LimitName } from '../limit-names.ts'
import { FrameProgress } from './frame-progress.ts'
import { Sender } from './flow.ts'
import type { Stream } from './stream.ts'
import {
  checkDependency,
  ConnectionError,
  ErrorCode,
  expectLength,
  Flag,
  frameHeaderLength,
  FrameType,
  protocolError,
  readUint31,
  readUint32,
} from './frames.ts'
import { FrameReader, type FrameSink } from './frame-reader.ts'
import { HeaderBlock } from './header-block.ts'
import { HeaderDecoder, type HeaderList } from './hpack-decoder.ts'
import { HeaderEncoder } from './hpack-encoder.ts'
import { RecentlyClosedStreams } from './recently-closed-streams.ts'
import { Output } from './output.ts'
import { ReceiveWindows } from './receive-windows.ts'
import { applySetting } from './settings.ts'
import { SocketCongestion, type CongestionLimits } from './socket-congestion.ts'
import type { WriteScheduler } from './write-scheduler.ts'

/** The limits that a connection applies to its peer. */
export interface ConnectionLimits extends FrameRates, CongestionLimits {
  /** The maximum size of one header list in bytes: names and values, plus 32 bytes for each field. */
  readonly headerListBytesMax: number
  /** How long one frame or header block may take to arrive, from its first byte to its last. */
  readonly headerTimeoutMs: number
}

/** A WINDOW_UPDATE for fewer bytes than this is of little use, so it counts toward the peer's rate limit. */
const smallIncrement = 1024
/** How long the peer has to read a GOAWAY and close the connection. */
const goawayGraceMs = 1000
/** A priority is a stream dependency of four bytes and a weight of one. */
const priorityLength = 5
/** The reason in a peer's GOAWAY is cut to this length. */
const goawayReasonLengthMax = 200

/**
 * One HTTP/2 connection. This base class has the protocol, and its subclasses `ClientConnection` and
 * `ServerConnection` implement gRPC on top of it, in the abstract `on…` methods.
 *
 * Input: `receive` gets the socket's bytes, and `frame` passes each frame to the `handle…` method for its type. A
 * handler that finds a protocol error throws `ConnectionError`, and `receive` then closes the connection. Bytes are
 * passed as a buffer and a range `[from, to)`, so that no slice is allocated for a frame.
 *
 * Output: frames collect in `output` until `flush`, so that the responses to one read leave in one write.
 *
 * Flow control: each side grants the other a "window", the number of DATA bytes that it will still accept, and
 * replenishes it with WINDOW_UPDATE frames. There is one window for the connection and one for each stream.
 * `receiveWindows` keeps the windows that this side grants, and `sender` obeys those that the peer grants.
 *
 * `S` is the subclass's type of stream. `Meaning` is the type into which the subclass parses a header list. The parsed
 * value is cached on the list, because peers often repeat their headers.
 */
export abstract class Connection<S extends Stream, Meaning> implements FrameSink {
  readonly socket: Socket
  readonly output: Output
  readonly encoder: HeaderEncoder = new HeaderEncoder()
  readonly sender: Sender
  readonly log: Logger
  readonly streams: Map<number, S> = new Map()
  /** Once set, nothing more is read or written. Bytes that were already written are still sent. */
  protected ended = false
  private readonly scheduler: WriteScheduler
  private readonly limits: ConnectionLimits
  protected readonly counts: Counts
  private readonly decoder: HeaderDecoder<Meaning>
  /** Streams that this side has closed, for which the peer may still have frames in flight. */
  private readonly recentlyClosed = new RecentlyClosedStreams()

  private readonly reader: FrameReader
  private readonly frameRateLimit: FrameRateLimit
  /** Whether `receive` is running. It flushes when it returns. */
  private isReceiving = false
  private isFlushScheduled = false
  private readonly congestion: SocketCongestion
  /** Whether the peer's SETTINGS frame has arrived. */
  protected hasPeerSettings = false

  /** Collects a header block that spans several frames. Its `streamId` is 0 while no such block is open. */
  private readonly headerBlock: HeaderBlock
  /** Measures for how long the peer has left one frame or header block incomplete. */
  private readonly frameProgress: FrameProgress

  private readonly receiveWindows: ReceiveWindows
  /** When bytes last arrived. */
  lastReceivedAt: number = performance.now()

  protected constructor(
    socket: Socket,
    limits: ConnectionLimits,
    counts: Counts,
    scheduler: WriteScheduler,
    log: Logger,
  ) {
    this.socket = socket
    this.limits = limits
    this.counts = counts
    this.scheduler = scheduler
    this.log = log

    this.output = new Output(socket, counts)
    this.sender = new Sender(this.output, limits.backlogBytesMax, counts)
    this.receiveWindows = new ReceiveWindows(this.output)
    this.congestion = new SocketCongestion(socket, limits, () => this.countLimitHit('unsent_answers'))
    this.decoder = new HeaderDecoder(limits.headerListBytesMax)
    // This limit is on the encoded block, and exceeding it ends the connection. It is more generous than the limit on
    // the decoded list, for which only the one request is refused.
    this.headerBlock = new HeaderBlock(2 * limits.headerListBytesMax)
    this.frameProgress = new FrameProgress(this.lastReceivedAt)
    this.reader = new FrameReader(this)
    this.frameRateLimit = new FrameRateLimit(limits, this.lastReceivedAt)

    socket.on('data', (chunk: Buffer) => this.receive(chunk))
    socket.on('drain', () => this.flush())
    socket.on('timeout', () => this.closeStalled())
    socket.on('error', (error) =>
      this.log.debug('a connection failed', { peer: socket.remoteAddress, reason: error.message }),
    )
    socket.on('close', () => {
      this.ended = true
      this.onLost()
    })
  }

  // What the subclass implements

  /** Receives a header list, which either opens a stream or holds its trailers. */
  protected abstract onHeaders(streamId: number, list: HeaderList<Meaning>, endStream: boolean): void
  /** Receives the payload `bytes[from, to)` of an open stream's DATA frame. The bytes are reused after the call. */
  protected abstract onData(stream: S, bytes: Buffer, from: number, to: number, endStream: boolean): void
  /** The peer has reset the stream or caused a stream error, so the stream must be removed. */
  protected abstract onReset(stream: S, code: number): void
  /**
   * Whether the stream has been open for a while, so that resetting it is an ordinary cancellation. Resets of younger
   * streams count toward the peer's rate limit.
   */
  protected abstract isLongLived(stream: S): boolean
  /** The peer has sent GOAWAY. It has not acted on the streams after `lastStreamId`. */
  protected abstract onGoaway(lastStreamId: number, code: number, reason: string): void
  /** Whether the stream with this ID has not been opened yet, which RFC 9113 §5.1 calls idle. */
  protected abstract isIdle(streamId: number): boolean
  /** Receives a setting that only one side, client or server, cares about. */
  protected abstract onSetting(id: number, value: number): void
  /** Called once all settings in a SETTINGS frame have been applied. */
  protected abstract onSettingsApplied(): void
  protected abstract onPingAck(): void
  /** Called when some of the queued bytes may have been written. */
  protected abstract onSendProgress(): void
  /** Called at least once when the connection is lost and can no longer send. */
  protected abstract onLost(): void
  /** The highest ID of a stream that the peer opened and this side has acted on. */
  protected abstract get lastStreamId(): number

  // Output

  /** Sends this side's SETTINGS, followed by a WINDOW_UPDATE for the connection. */
  protected sendSettings(settings: Settings): void {
    writeSettings(this.output, settings)
    this.receiveWindows.openConnectionWindow()
  }

  /** The public view of `ended`. The frame reader checks it after each frame, and stops once it is true. */
  get isDone(): boolean {
    return this.ended
  }

  /** Schedules a flush at the end of this tick, for output that was written outside `receive`. */
  scheduleFlush(): void {
    if (this.isReceiving || this.isFlushScheduled) return
    this.isFlushScheduled = true
    this.scheduler.add(this)
  }

  /** Called by the write scheduler at the end of a tick in which `scheduleFlush` was called. */
  endOfTick(): void {
    this.isFlushScheduled = false
    this.sender.beginTick()
    this.flush()
  }

  /**
   * Writes as much queued output as flow control and the socket allow. The sender also has a quota of bytes for each
   * tick of the event loop, and what exceeds it is written in the next tick.
   */
  protected flush(): void {
    // Writing to the socket makes room for more, and `onSendProgress` may queue more, so repeat while that helps.
    do {
      this.sender.pump()
      this.onSendProgress()
      this.output.flush()
    } while (this.sender.canSendMore && !this.sender.isTickQuotaUsed)
    if (this.sender.isTickQuotaUsed) this.scheduleFlush()

    this.congestion.update(this.output.backlog)
  }

  /** Resumes a socket that the subclass has paused, unless the connection is congested with unread output. */
  protected resumeUnlessCongested(): void {
    if (!this.congestion.isReadingPaused) this.socket.resume()
  }

  /** Called when the socket is full and no byte has been sent or received for the stall timeout. */
  private closeStalled(): void {
    this.countLimitHit('stall_timeout')
    this.log.warn('closed a connection because its peer stopped reading', {
      peer: this.socket.remoteAddress,
      waiting: this.output.backlog,
    })
    this.socket.destroy()
  }

  // Input

  /** Receives the next bytes from the peer, which may be split anywhere. */
  receive(chunk: Buffer): void {
    // After a GOAWAY, keep reading and discard the bytes. Closing the socket immediately could lose the GOAWAY.
    if (this.ended) return

    this.isReceiving = true
    this.lastReceivedAt = performance.now()
    this.counts.bytesReceived += chunk.length

    try {
      this.reader.read(chunk)
    } catch (error) {
      this.closeAfterError(error)
    }

    this.isReceiving = false
    this.flush()
  }

  /** Handles one complete frame. Its header is at `at`, and its payload ends before `to`. */
  frame(bytes: Buffer, at: number, to: number): void {
    // The header is the payload's length (3 bytes), the type (1), the flags (1) and the stream ID (4).
    const type = bytes[at + 3] ?? 0
    const flags = bytes[at + 4] ?? 0
    const streamId = readUint31(bytes, at + 5)
    const from = at + frameHeaderLength

    // A frame outside a header block begins something new, so it counts as progress for `checkProgress`. Inside a
    // block, only that block's CONTINUATION frames are allowed (RFC 9113 §6.10).
    const blockStreamId = this.headerBlock.streamId
    if (blockStreamId === 0) this.frameProgress.begun++
    else if (type !== FrameType.continuation || streamId !== blockStreamId) {
      throw protocolError(`a header block of stream ${blockStreamId} is interrupted by a frame of type ${type}`)
    }

    if (!this.hasPeerSettings) {
      const isSettings = type === FrameType.settings && (flags & Flag.ack) === 0
      if (!isSettings) throw protocolError('the first frame is not SETTINGS')
      this.hasPeerSettings = true
    }

    switch (type) {
      case FrameType.data:
        return this.handleData(bytes, from, to, flags, streamId)
      case FrameType.headers:
        return this.handleHeaders(bytes, from, to, flags, streamId)
      case FrameType.continuation:
        return this.handleContinuation(bytes, from, to, flags, streamId)
      case FrameType.windowUpdate:
        return this.handleWindowUpdate(bytes, from, to, streamId)
      case FrameType.rstStream:
        return this.handleRstStream(bytes, from, to, streamId)
      case FrameType.ping:
        return this.handlePing(bytes, from, to, flags, streamId)
      case FrameType.settings:
        return this.handleSettings(bytes, from, to, flags, streamId)
      case FrameType.goaway:
        return this.handleGoaway(bytes, from, to, streamId)
      case FrameType.priority:
        return this.handlePriority(bytes, from, to, streamId)
      case FrameType.pushPromise:
        throw protocolError('PUSH_PROMISE was never allowed')
      default:
        // A frame of an unknown type is ignored (RFC 9113 §4.1).
        return this.countFrame(FrameKind.control)
    }
  }

  private handleData(bytes: Buffer, from: number, to: number, flags: number, streamId: number): void {
    if (streamId === 0) throw protocolError('DATA on stream 0')

    const length = to - from
    this.receiveWindows.useConnectionWindow(length)

    // In a padded frame, the first byte is the length of the padding at the end.
    let start = from
    let end = to
    if ((flags & Flag.padded) !== 0) {
      start = from + 1
      end = to - (bytes[from] ?? 0)
      if (length === 0 || end < start) throw protocolError('a DATA frame consists of more padding than it has bytes')
    }

    this.receiveWindows.replenishConnection()

    const endStream = (flags & Flag.endStream) !== 0
    if (end === start && !endStream) this.countFrame(FrameKind.empty)

    const stream = this.streams.get(streamId)
    if (stream === undefined) return this.handleLateData(streamId, endStream)
    if (stream.remoteClosed) return this.failStream(stream, ErrorCode.streamClosed)

    // `arrived` counts the bytes of the stream's window that the peer has used, and has not been given back yet.
    stream.arrived += length
    if (stream.arrived > stream.receiveWindow) return this.failStream(stream, ErrorCode.flowControlError)

    if (endStream) stream.remoteClosed = true
    this.onData(stream, bytes, start, end, endStream)
    if (stream.arrived >= stream.receiveWindow / 2) this.replenishWindow(stream)
  }

  /** Lets the peer send more on a stream, if the application has consumed half of the stream's window. */
  replenishWindow(stream: S): void {
    this.receiveWindows.replenishStream(stream)
  }

  /** Handles DATA for a stream that is not open. */
  private handleLateData(streamId: number, endStream: boolean): void {
    if (this.isIdle(streamId)) throw protocolError(`DATA on stream ${streamId}, which was not opened`)

    this.countFrame(FrameKind.control)
    if (!this.recentlyClosed.has(streamId)) {
      this.sendRstStream(streamId, ErrorCode.streamClosed)
      return
    }

    // The peer sent this frame before it learned that this side had closed the stream, so the frame is ignored. After
    // END_STREAM no more will come, and the stream can be forgotten.
    if (endStream) this.recentlyClosed.delete(streamId)
  }

  private handleHeaders(bytes: Buffer, from: number, to: number, flags: number, streamId: number): void {
    if (streamId === 0) throw protocolError('HEADERS on stream 0')

    // The payload is: the padding's length (if padded), a priority (if flagged), the header block, and the padding.
    let start = from
    let end = to
    if ((flags & Flag.padded) !== 0) {
      if (to === from) throw new ConnectionError(ErrorCode.frameSizeError, 'a HEADERS frame is too short')
      end -= bytes[start] ?? 0
      start++
    }
    const priorityAt = (flags & Flag.priority) !== 0 ? start : undefined
    if (priorityAt !== undefined) start += priorityLength
    if (end < start) throw protocolError('a HEADERS frame consists of more padding and priority than it has bytes')
    if (priorityAt !== undefined) checkDependency(bytes, priorityAt, streamId)

    const endStream = (flags & Flag.endStream) !== 0
    if ((flags & Flag.endHeaders) !== 0) {
      this.handleHeaderBlock(streamId, bytes, start, end, endStream)
      return
    }

    // The block continues in CONTINUATION frames.
    if (end === start) this.countFrame(FrameKind.empty)
    this.headerBlock.begin(streamId, endStream, bytes, start, end)
  }

  private handleContinuation(bytes: Buffer, from: number, to: number, flags: number, streamId: number): void {
    if (this.headerBlock.streamId === 0) throw protocolError('CONTINUATION without a header block to continue')

    this.countFrame(to === from ? FrameKind.empty : FrameKind.control)
    this.headerBlock.append(bytes, from, to)
    if ((flags & Flag.endHeaders) === 0) return

    const block = this.headerBlock.take()
    this.handleHeaderBlock(streamId, block, 0, block.length, this.headerBlock.endsStream)
  }

  private handleHeaderBlock(streamId: number, bytes: Buffer, from: number, to: number, endStream: boolean): void {
    // Even the block of a closed stream is decoded. Header compression (HPACK) keeps a table of recent fields, which
    // any block may change, and later blocks refer to that table.
    const list = this.decoder.decode(bytes, from, to)
    if (this.recentlyClosed.has(streamId)) {
      if (endStream) this.recentlyClosed.delete(streamId)
      this.countFrame(FrameKind.control)
      return
    }

    this.onHeaders(streamId, list, endStream)
  }

  private handleWindowUpdate(bytes: Buffer, from: number, to: number, streamId: number): void {
    expectLength('WINDOW_UPDATE', from, to, windowUpdateLength)
    const increment = readUint31(bytes, from)

    // An update is rate limited if it is tiny, or if this side has nothing that waits for a larger window.
    const isNeedless = increment < smallIncrement || this.sender.queuedBytes === 0
    if (isNeedless) this.countFrame(FrameKind.control)

    if (streamId === 0) {
      if (increment === 0) throw protocolError('WINDOW_UPDATE with an increment of 0')
      this.sender.growConnectionWindow(increment)
      return
    }

    const stream = this.streams.get(streamId)
    if (stream === undefined) {
      if (this.isIdle(streamId)) throw protocolError(`WINDOW_UPDATE of stream ${streamId}, which was not opened`)
      return
    }

    // On a stream, an increment of 0 and a window that overflows end only that stream.
    if (increment === 0) {
      this.failStream(stream, ErrorCode.protocolError)
      return
    }
    const isWindowValid = this.sender.growStreamWindow(stream, increment)
    if (!isWindowValid) this.failStream(stream, ErrorCode.flowControlError)
  }

  private handleRstStream(bytes: Buffer, from: number, to: number, streamId: number): void {
    expectLength('RST_STREAM', from, to, rstStreamLength)
    if (streamId === 0) throw protocolError('RST_STREAM of stream 0')

    const stream = this.streams.get(streamId)
    if (stream === undefined || !this.isLongLived(stream)) this.countFrame(FrameKind.reset)

    // The peer sends nothing on a stream after resetting it, so there are no more late frames to ignore.
    this.recentlyClosed.delete(streamId)
    if (stream !== undefined) this.onReset(stream, readUint32(bytes, from))
    else if (this.isIdle(streamId)) throw protocolError(`RST_STREAM of stream ${streamId}, which was not opened`)
  }

  private handlePing(bytes: Buffer, from: number, to: number, flags: number, streamId: number): void {
    expectLength('PING', from, to, pingLength)
    if (streamId !== 0) throw protocolError('PING on a stream')

    this.countFrame(FrameKind.ping)
    if ((flags & Flag.ack) !== 0) {
      this.onPingAck()
      return
    }

    writePingAck(this.output, bytes, from, to)
  }

  private handleSettings(bytes: Buffer, from: number, to: number, flags: number, streamId: number): void {
    if (streamId !== 0) throw protocolError('SETTINGS on a stream')

    if ((flags & Flag.ack) !== 0) {
      expectLength('an acknowledgement of SETTINGS', from, to, 0)
      this.countFrame(FrameKind.setting)
      return
    }

    if ((to - from) % settingLength !== 0)
      throw new ConnectionError(ErrorCode.frameSizeError, `SETTINGS of ${to - from} bytes`)
    for (let at = from; at < to; at += settingLength) {
      this.countFrame(FrameKind.setting)
      // A setting is an ID of two bytes and a value of four.
      const id = ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0)
      const value = readUint32(bytes, at + 2)
      const wasApplied = applySetting(id, value, this.encoder, this.sender, this.streams)
      if (!wasApplied) this.onSetting(id, value)
    }

    // The frame counts in addition to its settings, so that empty frames are limited too.
    this.countFrame(FrameKind.setting)
    writeSettingsAck(this.output)
    this.onSettingsApplied()
  }

  private handleGoaway(bytes: Buffer, from: number, to: number, streamId: number): void {
    if (streamId !== 0) throw protocolError('GOAWAY on a stream')
    if (to - from < goawayHeadLength)
      throw new ConnectionError(ErrorCode.frameSizeError, `GOAWAY of ${to - from} bytes`)

    // The payload is the last stream ID (4 bytes), an error code (4), and the reason.
    const lastStreamId = readUint31(bytes, from)
    const code = readUint32(bytes, from + 4)
    const reasonAt = from + goawayHeadLength
    const reason = bytes.toString('latin1', reasonAt, Math.min(to, reasonAt + goawayReasonLengthMax))
    this.onGoaway(lastStreamId, code, reason)
  }

  /** PRIORITY is deprecated (RFC 9113 §5.3.2), so only its syntax is checked. */
  private handlePriority(bytes: Buffer, from: number, to: number, streamId: number): void {
    if (streamId === 0) throw protocolError('PRIORITY of stream 0')

    this.countFrame(FrameKind.control)
    if (to - from === priorityLength) {
      checkDependency(bytes, from, streamId)
      return
    }

    // A wrong length is only a stream error (RFC 9113 §6.3).
    const stream = this.streams.get(streamId)
    if (stream === undefined) this.sendRstStream(streamId, ErrorCode.frameSizeError)
    else this.failStream(stream, ErrorCode.frameSizeError)
  }

  // Errors, limits and closing

  /**
   * Handles a stream error: the stream ends, but the connection continues. This counts as a reset, because a peer can
   * cause stream errors on purpose.
   */
  failStream(stream: S, code: number): void {
    this.countFrame(FrameKind.reset)
    this.sendRstStream(stream.id, code)
    if (!stream.remoteClosed) this.rememberClosed(stream.id)
    this.onReset(stream, code)
  }

  /** Notes that the peer may still have frames in flight for a stream that this side has closed. */
  rememberClosed(streamId: number): void {
    this.recentlyClosed.add(streamId)
  }

  sendRstStream(streamId: number, code: number): void {
    writeRstStream(this.output, streamId, code)
  }

  protected sendPing(): void {
    writePing(this.output)
  }

  protected sendGoaway(lastStreamId: number, code: number, reason: string): void {
    writeGoaway(this.output, lastStreamId, code, reason)
  }

  /** Counts a frame toward the peer's rate limit. Throws `ConnectionError` if that is exceeded. */
  protected countFrame(kind: Parameters<FrameRateLimit['count']>[0]): void {
    this.frameRateLimit.count(kind, this.lastReceivedAt, this.sender.sentBytes)
  }

  countLimitHit(limit: LimitName): void {
    this.counts.limitHits[limit]++
  }

  /**
   * Closes the connection if a frame or header block stays incomplete for too long. The subclass calls this several
   * times a second.
   */
  protected checkProgress(now: number): void {
    // While this side does not read, an incomplete frame is not the peer's fault.
    const unfinished = (this.reader.isPartial || this.headerBlock.streamId !== 0) && !this.congestion.isReadingPaused
    if (this.frameProgress.measureUnfinished(now, unfinished) < this.limits.headerTimeoutMs) return
    this.countLimitHit('header_timeout')
    this.end(ErrorCode.enhanceYourCalm, 'timed out waiting for the rest of a frame or header block')
  }

  /**
   * Counts a response that this side has sent. A client normally sends a few control frames for each call, so each
   * response allows the peer a few more frames under its rate limits.
   */
  countResponse(): void {
    this.frameRateLimit.requestAnswered()
  }

  /** Ends the connection because handling a frame has thrown. */
  private closeAfterError(error: unknown): void {
    if (error instanceof ConnectionError) {
      this.log.warn('closed a connection because of a protocol error', {
        peer: this.socket.remoteAddress,
        reason: error.message,
      })
      if (error.limit !== undefined) this.countLimitHit(error.limit)
      this.end(error.code, error.message)
      return
    }

    this.log.error('closed a connection because of an internal error', { peer: this.socket.remoteAddress, error })
    this.end(ErrorCode.internalError, 'internal error')
  }

  /** Sends GOAWAY. The peer gets a short time to read it and close, and then the socket is destroyed. */
  end(code: number, reason: string): void {
    if (this.ended) return
    this.sendGoaway(this.lastStreamId, code, reason)
    this.hangUp()
    this.onLost()
  }

  /** Sends the remaining output and ends the socket. Input is still read and discarded, to notice the peer's close. */
  protected hangUp(): void {
    this.output.flush()
    this.ended = true
    this.socket.resume()
    this.socket.end()

    const { socket } = this
    const timer = setTimeout(() => socket.destroy(), goawayGraceMs)
    timer.unref()
    socket.once('close', () => clearTimeout(timer))
  }
}
