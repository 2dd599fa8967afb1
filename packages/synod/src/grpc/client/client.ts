import type { Socket } from 'node:net'
import { withSwitches, type Logger } from '../../core/index.ts'
import { startTimeout } from '../../platform/index.ts'
import { Counts } from '../counters.ts'
import { Connection, type ConnectionLimits } from '../http2/connection.ts'
import { receiveStreamWindow } from '../http2/receive-windows.ts'
import { ErrorCode, maxStreamId, preface, Setting } from '../http2/frames.ts'
import type { HeaderList } from '../http2/hpack-decoder.ts'
import { describeNonHttp2Answer } from '../http2/non-http2-peer.ts'
import { CallQueue, type Call } from './call-queue.ts'
import { CloseReason } from './close-reason.ts'
import { connectSocket, type ChannelTls } from './connect-socket.ts'
import {
  certainlyNotSent,
  GrpcError,
  OutgoingCall,
  possiblySent,
  type CallOptions,
  type UnaryOptions,
} from './outgoing.ts'
import {
  OutgoingStream,
  type ClientStream,
  type ClientStreamHandler,
  type OutgoingStreamOwner,
} from './outgoing-stream.ts'
import { RequestHeaders } from './request-headers.ts'
import { checkMetadata, Code, codeOfHttpStatus, decodeMessage } from '../status.ts'
import { WriteScheduler } from '../http2/write-scheduler.ts'
import type { ChannelOptions, GrpcChannel } from './channel.ts'

export type { ChannelTls }

/** Opens a channel to a gRPC server. It connects in the background, and queues calls until it is ready. */
export function connect(host: string, port: number, options: ChannelOptions = {}): GrpcChannel {
  const checked = withSwitches(options, ['unref'])
  return new ClientConnection(connectSocket(host, port, checked.tls), `${host}:${port}`, checked)
}

/** The limits that a client applies to its server. They are higher than those that a server applies to clients. */
const limits: ConnectionLimits = {
  headerListBytesMax: 64 * 1024,
  resetsPerSecondMax: 100_000,
  pingsPerSecondMax: 100_000,
  settingsPerSecondMax: 10_000,
  emptyFramesPerSecondMax: 100_000,
  controlFramesPerSecondMax: 100_000,
  backlogBytesMax: 1024 * 1024,
  unsentBytesMax: 4 * 1024 * 1024,
  stallTimeoutMs: 60_000,
  headerTimeoutMs: 10_000,
}

/** The flags of a request's HEADERS frame. It has no END_STREAM, because messages follow. */
const noFlags = 0

/** The value of `grpc-status` for a call that has succeeded. */
const okStatus = '0'

const abortedReason = 'the call was aborted'
const defaultMessageBytesMax = 256 * 1024 * 1024
const silent: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }

/**
 * The client's side of an HTTP/2 connection, which `connect` returns as a `GrpcChannel`.
 *
 * Every call, whether unary or streaming, travels on an HTTP/2 stream of its own. So `streams` and the stream IDs are
 * about both kinds of call, while an `OutgoingStream` is always a streaming call.
 *
 * A call waits in `queue` until it can be opened. It then gets a stream ID and an entry in `streams`. Every failure
 * says whether the server may have received the request, because a write is safe to retry only if it has not.
 *
 * The base class, `Connection`, parses frames, does flow control, and calls the `on…` methods below. It also provides:
 *
 * - `streams`: the open calls, by stream ID.
 * - `sender`: writes headers and messages, as far as flow control allows. They leave at the next `flush`.
 * - `hasPeerSettings`: whether the server's first SETTINGS frame has arrived, which completes the handshake.
 * - `ended`: whether the connection is closed.
 *
 * The `undefined` in `Connection<Call, undefined>` says that a client caches no parsed form of a header list.
 */
class ClientConnection extends Connection<Call, undefined> implements GrpcChannel, OutgoingStreamOwner {
  /** The server's `host:port`. */
  private readonly authority: string
  private readonly messageBytesMax: number
  private readonly requestHeaders: RequestHeaders
  private readonly queue = new CallQueue(() => !this.closed && this.canOpenCall)
  /** Streaming calls whose handlers will be told at the next flush that they may send again. */
  private writableStreams: OutgoingStream[] = []
  private nextStreamId = 1
  private concurrentStreamsMax = Number.POSITIVE_INFINITY
  /** Whether the connection accepts no new calls, and closes once its open calls have finished. */
  private isGoingAway = false
  /** The error message for calls that fail because the connection is closing or closed. */
  private readonly closeReason: CloseReason

  constructor(socket: Socket, authority: string, options: ChannelOptions) {
    // The base class updates traffic counters, which nobody reads on a client.
    super(socket, limits, new Counts([]), new WriteScheduler(), options.log ?? silent)
    this.authority = authority
    this.messageBytesMax = options.messageBytesMax ?? defaultMessageBytesMax
    const scheme = options.tls === undefined ? 'http' : 'https'
    this.requestHeaders = new RequestHeaders(this.encoder, scheme, authority)
    this.closeReason = new CloseReason(socket, scheme, () => this.hasPeerSettings)

    if (options.unref === true) socket.unref()
    socket.write(preface)
    this.sendSettings([
      [Setting.enablePush, 0],
      [Setting.initialWindowSize, receiveStreamWindow],
    ])
    this.scheduleFlush()
  }

  get closed(): boolean {
    return this.ended || this.isGoingAway
  }

  unary(path: string, message: Uint8Array, options: UnaryOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      checkMetadata(options.metadata)
      const call = new OutgoingCall(resolve, reject)

      const { timeout, signal } = options
      if (this.closed) {
        call.fail(Code.unavailable, this.closeReason.text, certainlyNotSent)
        return
      }
      if (signal?.aborted === true) {
        call.fail(Code.cancelled, abortedReason, certainlyNotSent)
        return
      }

      if (timeout !== undefined) call.timer = startTimeout(() => this.expire(call), timeout)
      if (signal !== undefined) call.listenForAbort(signal, () => this.abortCall(call, Code.cancelled, abortedReason))

      if (this.canOpenCall) {
        this.openUnary(call, path, message, options)
        return
      }

      // The caller may reuse its buffer while the call is queued.
      const copy = new Uint8Array(message)
      this.queue.add(call, options, (remaining) => this.openUnary(call, path, copy, remaining))
    })
  }

  ready(): Promise<void> {
    return new Promise((resolve, reject) => {
      // A placeholder call waits in the queue. When its turn comes, it resolves the promise instead of being sent.
      const call = new OutgoingCall(() => resolve(), reject)
      if (this.closed) call.fail(Code.unavailable, this.closeReason.text, certainlyNotSent)
      else if (this.canOpenCall) resolve()
      else this.queue.add(call, {}, () => resolve())
    })
  }

  stream(path: string, handler: ClientStreamHandler, options: CallOptions = {}): ClientStream {
    checkMetadata(options.metadata)
    const stream = new OutgoingStream(this, handler, this.messageBytesMax)

    if (this.closed) {
      const reason = this.closeReason.text
      // The handler must not be called before this method has returned.
      setImmediate(() => stream.fail(Code.unavailable, reason, certainlyNotSent))
      return stream
    }

    const { timeout } = options
    if (timeout !== undefined) stream.timer = startTimeout(() => this.expire(stream), timeout)

    if (this.canOpenCall) this.openStreaming(stream, path, options)
    else this.queue.add(stream, options, (remaining) => this.openStreaming(stream, path, remaining))
    return stream
  }

  /**
   * Whether a call can be sent now.
   *
   * Calls wait for the server's settings, although HTTP/2 would allow them earlier (RFC 9113 §3.4). That costs a new
   * connection one round trip. In return, if the server closes the connection during the handshake or does not speak
   * HTTP/2, it has certainly not acted on any call.
   *
   * Calls also wait while many bytes are unsent. Flow control does not cover headers, so a burst of calls could
   * otherwise reach `unsentBytesMax`, at which a side stops reading. If both sides did so, neither would ever continue.
   */
  private get canOpenCall(): boolean {
    if (this.output.backlog >= limits.unsentBytesMax / 2) return false
    return this.hasPeerSettings && this.streams.size < this.concurrentStreamsMax
  }

  private openUnary(call: OutgoingCall, path: string, message: Uint8Array, options: CallOptions): void {
    call.id = this.takeStreamId()
    call.sendWindow = this.sender.initialStreamWindow
    call.receiveWindow = receiveStreamWindow
    this.streams.set(call.id, call)

    this.sender.headers(call.id, noFlags, this.requestHeaders.encode(path, options))
    this.sender.message(call, message)
    this.scheduleFlush()
  }

  private openStreaming(stream: OutgoingStream, path: string, options: CallOptions): void {
    const id = this.takeStreamId()
    stream.receiveWindow = receiveStreamWindow
    this.streams.set(id, stream)

    this.sender.headers(id, noFlags, this.requestHeaders.encode(path, options))
    stream.begin(id, this.sender.initialStreamWindow)
    this.scheduleFlush()
  }

  /**
   * Stream IDs are never reused (RFC 9113 §5.1.1). After the last one, the connection accepts no more calls, and closes
   * when its open calls have finished.
   */
  private takeStreamId(): number {
    const id = this.nextStreamId
    // A client's stream IDs are odd.
    this.nextStreamId += 2
    if (this.nextStreamId > maxStreamId) {
      this.isGoingAway = true
      this.closeReason.text = 'this connection has run out of stream IDs: connect again'
      this.failQueuedCalls(Code.unavailable)
    }
    return id
  }

  private expire(call: Call): void {
    this.abortCall(call, Code.deadlineExceeded, 'context deadline exceeded')
  }

  /** Aborts a call from this side, and reports the failure to its caller. */
  abortCall(call: Call, code: number, message: string): void {
    const mayHaveBeenSent = call.mayHaveBeenSent
    this.abandonCall(call)
    call.fail(code, message, mayHaveBeenSent)
  }

  /**
   * The first half of `abortCall`: stops the call without telling its caller. Nothing more is sent for it, and the
   * server's later frames for it are ignored.
   */
  private abandonCall(call: Call): void {
    // A call has the ID 0 while it is queued, so the server does not know it.
    if (call.id === 0) {
      this.queue.remove(call)
      return
    }

    if (this.streams.get(call.id) === call) {
      this.sendRstStream(call.id, ErrorCode.cancel)
      // The server may already have sent more frames for this call. They must not count as a protocol error.
      if (!call.remoteClosed) this.rememberClosed(call.id)
    }

    this.releaseCall(call)
    call.isOver = true
    this.scheduleFlush()
  }

  /** Forgets a call that was opened, and gives its place to a queued one. */
  private releaseCall(call: Call): void {
    this.streams.delete(call.id)
    this.sender.abandon(call)
    this.queue.openAsManyAsPossible()
    if (this.isGoingAway && this.streams.size === 0) this.hangUpIfOpen()
  }

  // The next three methods are called by streaming calls (see `OutgoingStreamOwner`).

  bytesConsumed(stream: OutgoingStream): void {
    this.replenishWindow(stream)
    this.scheduleFlush()
  }

  becameWritable(stream: OutgoingStream): void {
    this.writableStreams.push(stream)
    this.scheduleFlush()
  }

  handlerFailed(error: unknown): void {
    this.log.error('the handler of a stream failed', { peer: this.authority, error })
  }

  // The server's responses

  protected override onHeaders(streamId: number, list: HeaderList<undefined>, endStream: boolean): void {
    const call = this.streams.get(streamId)
    // A response to a call that this client has abandoned.
    if (call === undefined) return

    const fields = new Map(list.fields.map(({ name, value }) => [name, value]))
    const status = fields.get(':status')
    if (status !== undefined) call.httpStatus = Number(status)

    // Only the headers that end the response, the trailers, need further handling.
    if (!endStream) return
    call.remoteClosed = true
    this.finish(call, fields)
  }

  /** Ends a call whose response is complete. `fields` is the last header list, which holds the gRPC status. */
  private finish(call: Call, fields: ReadonlyMap<string, string>): void {
    // The server may respond before it has the whole request. RST_STREAM then says that the rest will not be sent.
    if (!call.isSent) this.sendRstStream(call.id, ErrorCode.cancel)
    this.releaseCall(call)

    const status = fields.get('grpc-status')
    // A streaming call reports its status through `conclude`, after the messages that it has not delivered yet.
    if (status === okStatus) {
      if (call.isStreaming) call.conclude(undefined, fields)
      else call.succeed()
      return
    }

    const error = errorOfResponse(status, call.httpStatus ?? 0, fields)
    if (call.isStreaming) call.conclude(error, fields)
    else call.fail(error.code, error.message, possiblySent, fields)
  }

  protected override onData(call: Call, bytes: Buffer, from: number, to: number, endStream: boolean): void {
    if (call.isStreaming) this.onStreamingData(call, bytes, from, to, endStream)
    else this.onUnaryData(call, bytes, from, to, endStream)
  }

  private onStreamingData(stream: OutgoingStream, bytes: Buffer, from: number, to: number, endStream: boolean): void {
    // A stream that ends here has no trailers, so the call fails, and this frame's bytes are not delivered.
    if (endStream) {
      this.finishWithoutTrailers(stream)
      return
    }

    // The body of an HTTP error is not a gRPC message, so it is dropped.
    if (stream.httpStatus === 200) stream.arrive(bytes, from, to)
  }

  private onUnaryData(call: OutgoingCall, bytes: Buffer, from: number, to: number, endStream: boolean): void {
    const isWithinLimit = call.collect(bytes, from, to, this.messageBytesMax)
    if (!isWithinLimit) {
      this.abandonCall(call)
      const message = `grpc: received message larger than max (${this.messageBytesMax})`
      call.fail(Code.resourceExhausted, message, possiblySent)
      return
    }

    if (endStream) this.finishWithoutTrailers(call)
  }

  /** A response that ends with a DATA frame has no trailers, and thus no gRPC status. The call fails. */
  private finishWithoutTrailers(call: Call): void {
    this.finish(call, new Map())
  }

  /**
   * The server has ended one call with RST_STREAM. `code` is an HTTP/2 error code, which is mapped to a gRPC status.
   */
  protected override onReset(call: Call, code: number): void {
    this.releaseCall(call)
    call.isOver = true

    if (code === ErrorCode.refusedStream) {
      call.fail(Code.unavailable, 'the server refused the call without processing it', certainlyNotSent)
    } else if (code === ErrorCode.cancel) {
      call.fail(Code.cancelled, 'the server cancelled the call', possiblySent)
    } else if (code === ErrorCode.enhanceYourCalm) {
      call.fail(Code.resourceExhausted, 'the server is overloaded by this client', possiblySent)
    } else {
      call.fail(Code.internal, `the server reset the call: HTTP/2 error ${code}`, possiblySent)
    }
  }

  /**
   * The server is closing the connection. It has not acted on calls after `lastStreamId`, and will answer the others.
   */
  protected override onGoaway(lastStreamId: number, code: number, reason: string): void {
    this.isGoingAway = true
    this.closeReason.text = `the server is going away: ${reason === '' ? `HTTP/2 error ${code}` : reason}`

    for (const call of this.streams.values()) {
      if (call.id <= lastStreamId) continue
      this.releaseCall(call)
      call.fail(Code.unavailable, this.closeReason.text, certainlyNotSent)
    }

    this.failQueuedCalls(Code.unavailable)
    // After a GOAWAY with an error code, the server closes the connection itself (RFC 9113 §5.4.1).
    if (this.streams.size === 0 && code === ErrorCode.noError) this.hangUpIfOpen()
  }

  private hangUpIfOpen(): void {
    if (!this.ended) this.hangUp()
  }

  /** Whether the stream has not been opened yet, which RFC 9113 §5.1 calls idle. */
  protected override isIdle(streamId: number): boolean {
    // Even IDs belong to streams that a server opens, which this client does not allow.
    return (streamId & 1) === 0 || streamId >= this.nextStreamId
  }

  protected override onSetting(id: number, value: number): void {
    if (id === Setting.maxConcurrentStreams) this.concurrentStreamsMax = value
  }

  protected override onSettingsApplied(): void {
    this.queue.openAsManyAsPossible()
  }

  /** If the server's first bytes are not an HTTP/2 frame, they show which protocol it speaks instead. */
  override receive(chunk: Buffer): void {
    const isFirstResponse = !this.hasPeerSettings && !this.ended
    const wrongProtocol = isFirstResponse ? describeNonHttp2Answer(chunk) : undefined
    if (wrongProtocol !== undefined) {
      this.closeReason.text = wrongProtocol
      this.socket.destroy()
      return
    }

    super.receive(chunk)
  }

  protected override onPingAck(): void {
    // The client never waits for a PING acknowledgment.
  }

  /** Some queued bytes may have been written, so waiting streams and queued calls may be able to continue. */
  protected override onSendProgress(): void {
    for (let stream = this.writableStreams.pop(); stream !== undefined; stream = this.writableStreams.pop())
      stream.notifyWritable()
    this.queue.openAsManyAsPossible()
  }

  protected override flush(): void {
    super.flush()
    // Queued calls normally continue on the socket's `drain` event. If the socket took everything at once, there will
    // be no such event, so another flush must open them.
    if (this.queue.size > 0 && !this.closed && this.canOpenCall) this.scheduleFlush()
  }

  /** The base class limits how many streams the peer may reset per second, except for "long-lived" ones. */
  protected override isLongLived(): boolean {
    // No limit is needed here, because the server can reset only the streams that this client has chosen to open.
    return true
  }

  /** The highest stream that the server has opened, for a GOAWAY. A server opens none. */
  protected override get lastStreamId(): number {
    return 0
  }

  /** The connection is gone, so all calls fail. */
  protected override onLost(): void {
    this.closeReason.connectionLost()
    this.failOpenCalls(Code.unavailable)
    this.failQueuedCalls(Code.unavailable)
  }

  private failOpenCalls(code: number): void {
    for (const call of this.streams.values()) {
      this.streams.delete(call.id)
      this.sender.abandon(call)
      call.fail(code, this.closeReason.text, call.mayHaveBeenSent)
    }
  }

  private failQueuedCalls(code: number): void {
    for (const call of this.queue.takeAll()) call.fail(code, this.closeReason.text, certainlyNotSent)
  }

  close(): void {
    if (this.ended) return

    this.closeReason.text = 'the channel was closed'
    this.failOpenCalls(Code.cancelled)
    this.failQueuedCalls(Code.cancelled)

    // If the server has not sent its settings, the connection is closed without a GOAWAY.
    if (this.hasPeerSettings) this.end(ErrorCode.noError, this.closeReason.text)
    else this.socket.destroy()
  }
}

/** The error for a response whose `grpc-status` is not OK. Without a valid one, the HTTP status decides the code. */
function errorOfResponse(
  grpcStatus: string | undefined,
  httpStatus: number,
  fields: ReadonlyMap<string, string>,
): GrpcError {
  if (grpcStatus !== undefined && /^\d+$/.test(grpcStatus)) {
    const message = decodeMessage(fields.get('grpc-message') ?? '')
    return new GrpcError(Number(grpcStatus), message, possiblySent, fields)
  }

  const message = `the server responded with HTTP status ${httpStatus} without a gRPC status`
  return new GrpcError(codeOfHttpStatus(httpStatus), message, possiblySent, fields)
}
