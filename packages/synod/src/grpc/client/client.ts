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
const closedReason = 'the connection is closed'
const abortedReason = 'the call was aborted'
const defaultMessageBytesMax = 256 * 1024 * 1024
const silent: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }

/** A call that is queued because the server has not sent its settings or accepts no more calls yet. */
interface Waiting {
  readonly call: OutgoingCall | OutgoingStream
  readonly options: CallOptions
  readonly since: number
  /** Opens the call with its remaining timeout. */
  open(options: CallOptions): void
}

/** A path's cached header block without metadata, and the generation of the dynamic table for which it is valid. */
interface CachedHeaders {
  readonly block: readonly number[]
  readonly generation: number
}

class ClientConnection
  extends Connection<OutgoingCall | OutgoingStream, undefined>
  implements GrpcChannel, OutgoingStreamOwner
{
  private readonly authority: string
  private readonly scheme: 'http' | 'https'
  private readonly messageBytesMax: number
  private readonly headerCache = new Map<string, CachedHeaders>()
  private readonly queue = new Map<Waiting['call'], Waiting>()
  private writableStreams: OutgoingStream[] = []
  private nextStreamId = 1
  private concurrentStreamsMax = Number.POSITIVE_INFINITY
  /** Whether the TCP connection is established, and whether the TLS handshake is complete. */
  private isReached = false
  private isSecured = false
  private isGoingAway = false
  private reason = closedReason

  constructor(socket: Socket, authority: string, options: ChannelOptions) {
    super(socket, limits, new Counts([]), new WriteScheduler(), options.log ?? silent)
    this.authority = authority
    this.messageBytesMax = options.messageBytesMax ?? defaultMessageBytesMax
    this.scheme = options.tls === undefined ? 'http' : 'https'
    socket.on('connect', () => {
      this.isReached = true
    })
    socket.on('secureConnect', () => {
      this.isSecured = true
    })
    socket.on('error', (error) => {
      const isCut = 'code' in error && (error.code === 'ECONNRESET' || error.code === 'EPIPE')
      this.reason = tlsFailure(error) ?? (isCut && !this.isGreeted ? closedReason : error.message)
    })
    if (options.unref === true) socket.unref()
    socket.write(preface)
    this.greet([
      [Setting.enablePush, 0],
      [Setting.initialWindowSize, receiveStreamWindow],
    ])
    this.wake()
  }

  get closed(): boolean {
    return this.ended || this.isGoingAway
  }

  unary(path: string, message: Uint8Array, options: UnaryOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      checkMetadata(options.metadata)
      const call = new OutgoingCall(resolve, reject)
      if (this.closed) return call.fail(Code.unavailable, this.reason, false)
      const { timeout, signal } = options
      if (signal?.aborted === true) return call.fail(Code.cancelled, abortedReason, false)
      if (timeout !== undefined) call.timer = startTimeout(() => this.expire(call), timeout)
      if (signal !== undefined) call.endBy(signal, () => this.giveUp(call, Code.cancelled, abortedReason))
      if (this.hasRoom) return this.open(call, path, message, options)
      const copy = new Uint8Array(message)
      const open = (left: CallOptions): void => this.open(call, path, copy, left)
      this.queue.set(call, { call, options, since: performance.now(), open })
    })
  }

  ready(): Promise<void> {
    return new Promise((resolve, reject) => {
      const call = new OutgoingCall(() => resolve(), reject)
      if (this.closed) call.fail(Code.unavailable, this.reason, false)
      else if (this.hasRoom) resolve()
      else this.queue.set(call, { call, options: {}, since: performance.now(), open: () => resolve() })
    })
  }

  stream(path: string, handler: ClientStreamHandler, options: CallOptions = {}): ClientStream {
    checkMetadata(options.metadata)
    const stream = new OutgoingStream(this, handler, this.messageBytesMax)
    if (this.closed) {
      const { reason } = this
      setImmediate(() => stream.fail(Code.unavailable, reason, false))
      return stream
    }
    const { timeout } = options
    if (timeout !== undefined) stream.timer = startTimeout(() => this.expire(stream), timeout)
    if (this.hasRoom) {
      this.openStream(stream, path, options)
    } else {
      const open = (left: CallOptions): void => this.openStream(stream, path, left)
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
  private get hasRoom(): boolean {
    if (this.output.backlog >= limits.unsentBytesMax / 2) return false
    return this.isGreeted && this.streams.size < this.concurrentStreamsMax
  }

  private open(call: OutgoingCall, path: string, message: Uint8Array, options: CallOptions): void {
    call.id = this.takeStreamId()
    call.sendWindow = this.sender.initialStreamWindow
    call.receiveWindow = receiveStreamWindow
    this.streams.set(call.id, call)
    this.sender.headers(call.id, 0, this.cachedHeadersOf(path, options))
    this.sender.message(call, message)
    this.wake()
  }

  private openStream(stream: OutgoingStream, path: string, options: CallOptions): void {
    const id = this.takeStreamId()
    stream.receiveWindow = receiveStreamWindow
    this.streams.set(id, stream)
    this.sender.headers(id, 0, this.cachedHeadersOf(path, options))
    stream.begin(id, this.sender.initialStreamWindow)
    this.wake()
  }

  /**
   * Stream IDs are never reused (RFC 9113 §5.1.1). After the last one, the connection accepts no more calls, and closes
   * when its open calls have finished.
   */
  private takeStreamId(): number {
    const id = this.nextStreamId
    this.nextStreamId += 2
    if (this.nextStreamId > maxStreamId) {
      this.isGoingAway = true
      this.reason = 'this connection has run out of stream IDs: connect again'
      this.failWaiting(Code.unavailable)
    }
    return id
  }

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
    this.giveUp(call, Code.deadlineExceeded, 'context deadline exceeded')
  }

  giveUp(call: OutgoingCall | OutgoingStream, code: number, message: string): void {
    const mayHaveBeenSent = call.hasLeft
    this.breakOff(call)
    call.fail(code, message, mayHaveBeenSent)
  }

  /** Aborts a call in any state. Nothing more is sent for it, and the server's later frames for it are ignored. */
  private breakOff(call: OutgoingCall | OutgoingStream): void {
    if (call.id === 0) {
      this.queue.delete(call)
      return
    }
    if (this.streams.get(call.id) === call) {
      this.rstStream(call.id, ErrorCode.cancel)
      if (!call.remoteClosed) this.rememberClosed(call.id)
    }
    this.remove(call)
    call.isOver = true
    this.wake()
  }

  private remove(call: OutgoingCall | OutgoingStream): void {
    this.streams.delete(call.id)
    this.sender.abandon(call)
    this.openWaiting()
    if (this.isGoingAway && this.streams.size === 0) this.hangUpSoon()
  }

  takenBy(stream: OutgoingStream): void {
    this.renew(stream)
    this.wake()
  }

  becameWritable(stream: OutgoingStream): void {
    this.writableStreams.push(stream)
    this.wake()
  }

  defect(error: unknown): void {
    this.log.error('the handler of a stream failed', { peer: this.authority, error })
  }

  /** Sends queued calls. A call whose deadline has passed fails immediately. */
  private openWaiting(): void {
    if (this.queue.size === 0) return
    for (const waiting of this.queue.values()) {
      if (this.closed || !this.hasRoom) return
      this.queue.delete(waiting.call)
      const { options, since } = waiting
      if (options.timeout === undefined) {
        waiting.open(options)
        continue
      }
      const timeout = options.timeout - (performance.now() - since)
      if (timeout > 0) waiting.open({ ...options, timeout })
      else waiting.call.fail(Code.deadlineExceeded, 'context deadline exceeded', false)
    }
  }

  protected override headers(streamId: number, list: HeaderList<undefined>, endStream: boolean): void {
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

  private finish(call: OutgoingCall | OutgoingStream, fields: ReadonlyMap<string, string>): void {
    // The server may respond before it has the whole request. RST_STREAM then says that the rest will not be sent.
    if (!call.isSent) this.rstStream(call.id, ErrorCode.cancel)
    this.remove(call)
    const status = fields.get('grpc-status')
    if (status === '0') {
      if (call.isStreaming) call.conclude(undefined, fields)
      else call.succeed()
      return
    }
    const httpStatus = call.httpStatus ?? 0
    const error =
      status !== undefined && /^\d+$/.test(status)
        ? new GrpcError(Number(status), decodeMessage(fields.get('grpc-message') ?? ''), true, fields)
        : new GrpcError(
            codeOfHttpStatus(httpStatus),
            `the server responded with HTTP status ${httpStatus} without a gRPC status`,
            true,
            fields,
          )
    if (call.isStreaming) call.conclude(error, fields)
    else call.fail(error.code, error.message, true, fields)
  }

  protected override data(
    call: OutgoingCall | OutgoingStream,
    bytes: Buffer,
    from: number,
    to: number,
    endStream: boolean,
  ): void {
    if (call.isStreaming) {
      if (endStream) this.finish(call, new Map())
      // The body of an HTTP error is not a gRPC message.
      else if (call.httpStatus === 200) call.arrive(bytes, from, to)
    } else if (!call.collect(bytes, from, to, this.messageBytesMax)) {
      this.breakOff(call)
      call.fail(Code.resourceExhausted, `grpc: received message larger than max (${this.messageBytesMax})`, true)
    } else if (endStream) {
      this.finish(call, new Map())
    }
  }

  protected override reset(call: OutgoingCall | OutgoingStream, code: number): void {
    this.remove(call)
    call.isOver = true
    if (code === ErrorCode.refusedStream)
      call.fail(Code.unavailable, 'the server refused the call without processing it', false)
    else if (code === ErrorCode.cancel) call.fail(Code.cancelled, 'the server cancelled the call', true)
    else if (code === ErrorCode.enhanceYourCalm)
      call.fail(Code.resourceExhausted, 'the server is overloaded by this client', true)
    else call.fail(Code.internal, `the server reset the call: HTTP/2 error ${code}`, true)
  }

  /** The server has not acted on calls after `lastStreamId`, and will respond to the others. */
  protected override goingAway(lastStreamId: number, code: number, reason: string): void {
    this.isGoingAway = true
    this.reason = `the server is going away: ${reason === '' ? `HTTP/2 error ${code}` : reason}`
    for (const call of this.streams.values()) {
      if (call.id <= lastStreamId) continue
      this.remove(call)
      call.fail(Code.unavailable, this.reason, false)
    }
    this.failWaiting(Code.unavailable)
    if (this.streams.size === 0 && code === ErrorCode.noError) this.hangUpSoon()
  }

  private hangUpSoon(): void {
    if (!this.ended) this.hangUp()
  }

  protected override isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || streamId >= this.nextStreamId
  }

  protected override setting(id: number, value: number): void {
    if (id === Setting.maxConcurrentStreams) this.concurrentStreamsMax = value
  }

  protected override settled(): void {
    this.openWaiting()
  }

  /** If the server's first bytes are not an HTTP/2 frame, they show which protocol it speaks instead. */
  override receive(chunk: Buffer): void {
    const strange = this.isGreeted || this.ended ? undefined : describeNonHttp2Answer(chunk)
    if (strange === undefined) return super.receive(chunk)
    this.reason = strange
    this.socket.destroy()
  }

  protected override pong(): void {
    // The client never waits for a PING acknowledgment.
  }

  protected override moved(): void {
    for (let stream = this.writableStreams.pop(); stream !== undefined; stream = this.writableStreams.pop())
      stream.tellWritable()
    this.openWaiting()
  }

  protected override flush(): void {
    super.flush()
    // If the socket took everything at once, no `drain` event follows that would send the waiting calls.
    if (this.queue.size > 0 && !this.closed && this.hasRoom) this.wake()
  }

  protected override isLongLived(): boolean {
    // Only this side opens streams, so the server cannot reset more of them than this client has chosen to open.
    return true
  }

  protected override get lastStreamId(): number {
    return 0
  }

  protected override lost(): void {
    if (this.isReached && !this.isGreeted && this.reason === closedReason) {
      let why = 'it may require TLS (use https://, and pass its CA with --cacert)'
      if (this.scheme === 'https')
        why = this.isSecured ? 'it may require a different client certificate' : 'it may not use TLS (use http://)'
      this.reason = `the server closed the connection without responding: ${why}`
    }
    for (const call of this.streams.values()) {
      this.streams.delete(call.id)
      this.sender.abandon(call)
      call.fail(Code.unavailable, this.reason, call.hasLeft)
    }
    this.failWaiting(Code.unavailable)
  }

  private failWaiting(code: number): void {
    const calls = [...this.queue.keys()]
    this.queue.clear()
    for (const call of calls) call.fail(code, this.reason, false)
  }

  close(): void {
    if (this.ended) return
    this.reason = 'the channel was closed'
    for (const call of this.streams.values()) {
      this.streams.delete(call.id)
      this.sender.abandon(call)
      call.fail(Code.cancelled, this.reason, call.hasLeft)
    }
    this.failWaiting(Code.cancelled)
    // If the server has not sent its settings, the connection is closed without a GOAWAY.
    if (this.isGreeted) this.end(ErrorCode.noError, this.reason)
    else this.socket.destroy()
  }
}
