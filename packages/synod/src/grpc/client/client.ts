import { connect as connectPlain, isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { tlsFailure, type Logger } from '../../core/index.ts'
import { checkServerName, keepAlive, lookupName, startTimeout } from '../../platform/index.ts'
import { Counts } from '../counters.ts'
import { Connection, receiveStreamWindow, type ConnectionLimits } from '../http2/connection.ts'
import { ErrorCode, maxStreamId, preface, Setting } from '../http2/frames.ts'
import type { HeaderList } from '../http2/hpack.ts'
import { describeNonHttp2Answer } from '../http2/non-http2-peer.ts'
import { GrpcError, OutgoingCall, type CallOptions, type UnaryOptions } from './outgoing.ts'
import {
  OutgoingStream,
  type ClientStream,
  type ClientStreamHandler,
  type OutgoingStreamOwner,
} from './outgoing-stream.ts'
import { checkMetadata, Code, codeOfHttpStatus, decodeMessage, encodeTimeout } from '../status.ts'
import { WriteScheduler } from '../http2/write-scheduler.ts'

/** A client's TLS settings. Certificates and keys are in PEM format. */
export interface ChannelTls {
  /** The CA certificates that verify the server. Defaults to the CAs that Node.js trusts. */
  readonly ca?: string | undefined
  /** The client certificate, for mutual TLS. */
  readonly cert?: string | undefined
  /** The client certificate's private key. */
  readonly key?: string | undefined
  /** Accepts any server certificate. Anyone between client and server can then read and modify all traffic. */
  readonly insecureSkipVerify?: boolean
}

/** Options for `connect`. */
export interface ChannelOptions {
  /** Enables TLS. By default, the channel uses plaintext. */
  readonly tls?: ChannelTls | undefined
  readonly log?: Logger
  /** The maximum size of a response message in bytes. Defaults to 256 MiB. */
  readonly messageBytesMax?: number
  /** If true, the socket does not keep the process alive. A call then keeps it alive only if it has a timeout. */
  readonly unref?: boolean
}

/** One connection to a gRPC server, shared by all calls. It does not reconnect: if it is lost, call `connect` again. */
export interface GrpcChannel {
  /**
   * Makes a unary call to `path`, such as `/package.Service/Method`. Resolves with the response message, or rejects
   * with a `GrpcError`. The request is copied, so its buffer can be reused immediately.
   */
  unary(path: string, message: Uint8Array, options?: UnaryOptions): Promise<Uint8Array>
  /**
   * Resolves when a call would be sent immediately, because the server has sent its settings and accepts another call.
   * Rejects with a `GrpcError` if the connection fails or is closed first.
   */
  ready(): Promise<void>
  /** Starts a streaming call. The handler is never called before this method has returned. */
  stream(path: string, handler: ClientStreamHandler, options?: CallOptions): ClientStream
  /** Closes the connection. Calls in flight fail with `Code.cancelled`. */
  close(): void
  /** Whether the channel no longer accepts calls. */
  readonly closed: boolean
}

/** Opens a channel to a gRPC server. It connects in the background, and queues calls until it is ready. */
export function connect(host: string, port: number, options: ChannelOptions = {}): GrpcChannel {
  return new ClientConnection(connectSocket(host, port, options.tls), `${host}:${port}`, options)
}

function connectSocket(host: string, port: number, tls: ChannelTls | undefined): Socket {
  if (tls === undefined) return connectPlain({ host, port, lookup: lookupName, noDelay: true, ...keepAlive })

  const { insecureSkipVerify = false, ca, cert, key } = tls
  const socket = connectTls({
    host,
    port,
    lookup: lookupName,
    // SNI must not contain an IP address (RFC 6066 §3). The certificate is still checked against the address.
    servername: isIP(host) === 0 ? host : '',
    rejectUnauthorized: !insecureSkipVerify,
    ALPNProtocols: ['h2'],
    checkServerIdentity: checkServerName,
    // `allowPartialTrustChain` lets `ca` be an intermediate certificate, and not only a root.
    ...(ca === undefined ? {} : { ca, allowPartialTrustChain: true }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
  })

  socket.setNoDelay(true)
  socket.setKeepAlive(true, keepAlive.keepAliveInitialDelay)
  return socket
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

/** Values for the `mayHaveBeenSent` of a failure. The caller can safely retry any call that was `certainlyNotSent`. */
const certainlyNotSent = false
const possiblySent = true

/** The flags of a request's HEADERS frame. It has no END_STREAM, because messages follow. */
const noFlags = 0

/** The value of `grpc-status` for a call that has succeeded. */
const okStatus = '0'

const closedReason = 'the connection is closed'
const abortedReason = 'the call was aborted'
const defaultMessageBytesMax = 256 * 1024 * 1024
const silent: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }

/** A call that is queued because the server has not sent its settings or accepts no more calls yet. */
interface QueuedCall {
  readonly call: OutgoingCall | OutgoingStream
  readonly options: CallOptions
  /** When the call was queued, as a `performance.now()` time. */
  readonly since: number
  /** Opens the call with its remaining timeout. */
  open(options: CallOptions): void
}

/**
 * A path's encoded header block, without timeout and metadata. It may refer to HPACK's dynamic table, so it is valid
 * only while the encoder's `generation`, which counts the changes to that table, stays the same.
 */
interface CachedHeaders {
  readonly block: readonly number[]
  readonly generation: number
}

/**
 * The client's side of an HTTP/2 connection, which `connect` returns as a `GrpcChannel`. The base class handles frames
 * and flow control, and calls the `on…` methods below.
 *
 * A call waits in `queue` until it can be opened, and then has a stream ID and an entry in `streams`. Every failure
 * says whether the server may have received the request, because a write is safe to retry only if it has not.
 */
class ClientConnection
  extends Connection<OutgoingCall | OutgoingStream, undefined>
  implements GrpcChannel, OutgoingStreamOwner
{
  private readonly authority: string
  private readonly scheme: 'http' | 'https'
  private readonly messageBytesMax: number
  /** The encoded request headers for each method path. */
  private readonly headerCache = new Map<string, CachedHeaders>()
  private readonly queue = new Map<QueuedCall['call'], QueuedCall>()
  /** Streams whose handlers will be told at the next flush that they may send again. */
  private writableStreams: OutgoingStream[] = []
  private nextStreamId = 1
  private concurrentStreamsMax = Number.POSITIVE_INFINITY
  private isTcpConnected = false
  private isTlsEstablished = false
  /** Whether the connection accepts no new calls, and closes once its open calls have finished. */
  private isGoingAway = false
  /** The error message for calls that fail because the connection is closed. */
  private reason = closedReason

  constructor(socket: Socket, authority: string, options: ChannelOptions) {
    super(socket, limits, new Counts([]), new WriteScheduler(), options.log ?? silent)
    this.authority = authority
    this.messageBytesMax = options.messageBytesMax ?? defaultMessageBytesMax
    this.scheme = options.tls === undefined ? 'http' : 'https'

    socket.on('connect', () => {
      this.isTcpConnected = true
    })
    socket.on('secureConnect', () => {
      this.isTlsEstablished = true
    })
    socket.on('error', (error) => {
      const wasReset = 'code' in error && (error.code === 'ECONNRESET' || error.code === 'EPIPE')
      // `onLost` replaces `closedReason` with a hint about TLS, which helps more than the name of the error.
      const socketReason = wasReset && !this.hasPeerSettings ? closedReason : error.message
      this.reason = tlsFailure(error) ?? socketReason
    })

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
        call.fail(Code.unavailable, this.reason, certainlyNotSent)
        return
      }
      if (signal?.aborted === true) {
        call.fail(Code.cancelled, abortedReason, certainlyNotSent)
        return
      }

      if (timeout !== undefined) call.timer = startTimeout(() => this.expire(call), timeout)
      if (signal !== undefined) call.abortOn(signal, () => this.abortCall(call, Code.cancelled, abortedReason))

      if (this.canOpenCall) {
        this.open(call, path, message, options)
        return
      }

      // The caller may reuse its buffer while the call is queued.
      const copy = new Uint8Array(message)
      const open = (remaining: CallOptions): void => this.open(call, path, copy, remaining)
      this.queue.set(call, { call, options, since: performance.now(), open })
    })
  }

  ready(): Promise<void> {
    return new Promise((resolve, reject) => {
      // This call is never sent. It only takes a place in the queue.
      const call = new OutgoingCall(() => resolve(), reject)
      if (this.closed) call.fail(Code.unavailable, this.reason, certainlyNotSent)
      else if (this.canOpenCall) resolve()
      else this.queue.set(call, { call, options: {}, since: performance.now(), open: () => resolve() })
    })
  }

  stream(path: string, handler: ClientStreamHandler, options: CallOptions = {}): ClientStream {
    checkMetadata(options.metadata)
    const stream = new OutgoingStream(this, handler, this.messageBytesMax)

    if (this.closed) {
      const { reason } = this
      // The handler must not be called before this method has returned.
      setImmediate(() => stream.fail(Code.unavailable, reason, certainlyNotSent))
      return stream
    }

    const { timeout } = options
    if (timeout !== undefined) stream.timer = startTimeout(() => this.expire(stream), timeout)

    if (this.canOpenCall) {
      this.openStream(stream, path, options)
    } else {
      const open = (remaining: CallOptions): void => this.openStream(stream, path, remaining)
      this.queue.set(stream, { call: stream, options, since: performance.now(), open })
    }
    return stream
  }

  /**
   * Whether a call can be sent now. Calls wait for the server's settings, although HTTP/2 would allow them earlier (RFC
   * 9113 §3.4). So a server that closes the connection before that, or does not speak HTTP/2, has certainly not acted
   * on any call. It costs a new connection one round trip.
   *
   * Calls also wait while the socket is full. Flow control does not cover headers, so a burst of calls could otherwise
   * make both sides stop reading.
   */
  private get canOpenCall(): boolean {
    if (this.output.backlog >= limits.unsentBytesMax / 2) return false
    return this.hasPeerSettings && this.streams.size < this.concurrentStreamsMax
  }

  private open(call: OutgoingCall, path: string, message: Uint8Array, options: CallOptions): void {
    call.id = this.takeStreamId()
    call.sendWindow = this.sender.initialStreamWindow
    call.receiveWindow = receiveStreamWindow
    this.streams.set(call.id, call)

    this.sender.headers(call.id, noFlags, this.cachedHeadersOf(path, options))
    this.sender.message(call, message)
    this.scheduleFlush()
  }

  private openStream(stream: OutgoingStream, path: string, options: CallOptions): void {
    const id = this.takeStreamId()
    stream.receiveWindow = receiveStreamWindow
    this.streams.set(id, stream)

    this.sender.headers(id, noFlags, this.cachedHeadersOf(path, options))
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
      this.reason = 'this connection has run out of stream IDs: connect again'
      this.failQueuedCalls(Code.unavailable)
    }
    return id
  }

  /** Returns a request's header block. Only the timeout and the metadata are encoded for each call. */
  private cachedHeadersOf(path: string, { timeout, metadata }: CallOptions): readonly number[] {
    const cached = this.headerCache.get(path)
    const block = cached?.generation === this.encoder.generation ? cached.block : this.encodeHeaders(path)
    if (timeout === undefined && metadata === undefined) return block

    const out = [...block]
    if (timeout !== undefined) this.encoder.literal(out, 'grpc-timeout', encodeTimeout(timeout))
    for (const [name, value] of Object.entries(metadata ?? {})) this.encoder.indexed(out, name, value)
    return out
  }

  private encodeHeaders(path: string): readonly number[] {
    const block: number[] = []
    const { generation } = this.encoder

    this.encoder.begin(block)
    this.encoder.indexed(block, ':method', 'POST')
    this.encoder.indexed(block, ':scheme', this.scheme)
    this.encoder.indexed(block, ':path', path)
    this.encoder.indexed(block, ':authority', this.authority)
    this.encoder.indexed(block, 'te', 'trailers')
    this.encoder.indexed(block, 'content-type', 'application/grpc')

    // A block that modified the dynamic table cannot be reused, because it would mean something else next time.
    if (this.encoder.generation === generation) this.headerCache.set(path, { block, generation })
    return block
  }

  private expire(call: OutgoingCall | OutgoingStream): void {
    this.abortCall(call, Code.deadlineExceeded, 'context deadline exceeded')
  }

  /** Aborts a call from this side, and reports the failure to its caller. */
  abortCall(call: OutgoingCall | OutgoingStream, code: number, message: string): void {
    const mayHaveBeenSent = call.mayHaveBeenSent
    this.resetCall(call)
    call.fail(code, message, mayHaveBeenSent)
  }

  /** Aborts a call in any state. Nothing more is sent for it, and the server's later frames for it are ignored. */
  private resetCall(call: OutgoingCall | OutgoingStream): void {
    // A call has the ID 0 while it is queued, so the server does not know it.
    if (call.id === 0) {
      this.queue.delete(call)
      return
    }

    if (this.streams.get(call.id) === call) {
      this.sendRstStream(call.id, ErrorCode.cancel)
      if (!call.remoteClosed) this.rememberClosed(call.id)
    }

    this.remove(call)
    call.isOver = true
    this.scheduleFlush()
  }

  /** Forgets a call that was opened, and gives its place to a queued one. */
  private remove(call: OutgoingCall | OutgoingStream): void {
    this.streams.delete(call.id)
    this.sender.abandon(call)
    this.openQueuedCalls()
    if (this.isGoingAway && this.streams.size === 0) this.hangUpIfOpen()
  }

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

  /** Sends queued calls. A call whose deadline has passed fails immediately. */
  private openQueuedCalls(): void {
    if (this.queue.size === 0) return

    for (const queued of this.queue.values()) {
      if (this.closed || !this.canOpenCall) return
      this.queue.delete(queued.call)

      const { options, since } = queued
      if (options.timeout === undefined) {
        queued.open(options)
        continue
      }

      const timeout = options.timeout - (performance.now() - since)
      if (timeout > 0) queued.open({ ...options, timeout })
      else queued.call.fail(Code.deadlineExceeded, 'context deadline exceeded', certainlyNotSent)
    }
  }

  protected override onHeaders(streamId: number, list: HeaderList<undefined>, endStream: boolean): void {
    const call = this.streams.get(streamId)
    // A response to a call that this client has abandoned.
    if (call === undefined) return

    const fields = new Map(list.fields.map(({ name, value }) => [name, value]))
    const status = fields.get(':status')
    if (status !== undefined) call.httpStatus = Number(status)

    if (!endStream) return
    call.remoteClosed = true
    this.finish(call, fields)
  }

  /** Ends a call whose response is complete. `fields` is the last header list, which holds the gRPC status. */
  private finish(call: OutgoingCall | OutgoingStream, fields: ReadonlyMap<string, string>): void {
    // The server may respond before it has the whole request. RST_STREAM then says that the rest will not be sent.
    if (!call.isSent) this.sendRstStream(call.id, ErrorCode.cancel)
    this.remove(call)

    const status = fields.get('grpc-status')
    if (status === okStatus) {
      if (call.isStreaming) call.conclude(undefined, fields)
      else call.succeed()
      return
    }

    const error = errorOfResponse(status, call.httpStatus ?? 0, fields)
    if (call.isStreaming) call.conclude(error, fields)
    else call.fail(error.code, error.message, possiblySent, fields)
  }

  protected override onData(
    call: OutgoingCall | OutgoingStream,
    bytes: Buffer,
    from: number,
    to: number,
    endStream: boolean,
  ): void {
    if (call.isStreaming) {
      // A response that ends with DATA has no trailers, and thus no status. `finish` reports that as an error.
      if (endStream) this.finish(call, new Map())
      // The body of an HTTP error is not a gRPC message.
      else if (call.httpStatus === 200) call.arrive(bytes, from, to)
      return
    }

    const isWithinLimit = call.collect(bytes, from, to, this.messageBytesMax)
    if (!isWithinLimit) {
      this.resetCall(call)
      const message = `grpc: received message larger than max (${this.messageBytesMax})`
      call.fail(Code.resourceExhausted, message, possiblySent)
      return
    }

    if (endStream) this.finish(call, new Map())
  }

  protected override onReset(call: OutgoingCall | OutgoingStream, code: number): void {
    this.remove(call)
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

  /** The server has not acted on calls after `lastStreamId`, and will respond to the others. */
  protected override onGoaway(lastStreamId: number, code: number, reason: string): void {
    this.isGoingAway = true
    this.reason = `the server is going away: ${reason === '' ? `HTTP/2 error ${code}` : reason}`

    for (const call of this.streams.values()) {
      if (call.id <= lastStreamId) continue
      this.remove(call)
      call.fail(Code.unavailable, this.reason, certainlyNotSent)
    }

    this.failQueuedCalls(Code.unavailable)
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
    this.openQueuedCalls()
  }

  /** If the server's first bytes are not an HTTP/2 frame, they show which protocol it speaks instead. */
  override receive(chunk: Buffer): void {
    const isFirstResponse = !this.hasPeerSettings && !this.ended
    const wrongProtocol = isFirstResponse ? describeNonHttp2Answer(chunk) : undefined
    if (wrongProtocol !== undefined) {
      this.reason = wrongProtocol
      this.socket.destroy()
      return
    }

    super.receive(chunk)
  }

  protected override onPingAck(): void {
    // The client never waits for a PING acknowledgment.
  }

  protected override onSendProgress(): void {
    for (let stream = this.writableStreams.pop(); stream !== undefined; stream = this.writableStreams.pop())
      stream.notifyWritable()
    this.openQueuedCalls()
  }

  protected override flush(): void {
    super.flush()
    // If the socket took everything at once, no `drain` event follows that would send the waiting calls.
    if (this.queue.size > 0 && !this.closed && this.canOpenCall) this.scheduleFlush()
  }

  /** True exempts the server's reset of a stream from the rate limit on resets. */
  protected override isLongLived(): boolean {
    // Only this side opens streams, so the server cannot reset more of them than this client has chosen to open.
    return true
  }

  /** The highest stream that the server has opened, for a GOAWAY. A server opens none. */
  protected override get lastStreamId(): number {
    return 0
  }

  protected override onLost(): void {
    if (this.isTcpConnected && !this.hasPeerSettings && this.reason === closedReason) {
      this.reason = `the server closed the connection without responding: ${this.guessTlsMismatch()}`
    }

    for (const call of this.streams.values()) {
      this.streams.delete(call.id)
      this.sender.abandon(call)
      call.fail(Code.unavailable, this.reason, call.mayHaveBeenSent)
    }
    this.failQueuedCalls(Code.unavailable)
  }

  /** The likely reason why a server accepted the connection, but closed it without sending its settings. */
  private guessTlsMismatch(): string {
    if (this.scheme === 'http') return 'it may require TLS (use https://, and pass its CA with --cacert)'
    return this.isTlsEstablished ? 'it may require a different client certificate' : 'it may not use TLS (use http://)'
  }

  private failQueuedCalls(code: number): void {
    const calls = [...this.queue.keys()]
    this.queue.clear()
    for (const call of calls) call.fail(code, this.reason, certainlyNotSent)
  }

  close(): void {
    if (this.ended) return

    this.reason = 'the channel was closed'
    for (const call of this.streams.values()) {
      this.streams.delete(call.id)
      this.sender.abandon(call)
      call.fail(Code.cancelled, this.reason, call.mayHaveBeenSent)
    }
    this.failQueuedCalls(Code.cancelled)

    // If the server has not sent its settings, the connection is closed without a GOAWAY.
    if (this.hasPeerSettings) this.end(ErrorCode.noError, this.reason)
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
