import { createServer, type Server, type Socket } from 'node:net'
import { getHeapStatistics } from 'node:v8'
import type { Logger } from '../../core/index.ts'
import { keepAlive, startTimeout } from '../../platform/index.ts'
import type { ServerContext } from './server-context.ts'
import { Counts, type ServerCounters } from '../counters.ts'
import type { LimitName } from '../limit-names.ts'
import { ConnectionLimiter } from './connection-limiter.ts'
import { defaultLimits, type Limits } from '../limits.ts'
import { MemoryBudget } from './memory-budget.ts'
import { http1ToGrpcAnswer } from '../http2/non-http2-peer.ts'
import { Overload } from './overload.ts'
import type { Pages } from './page-request.ts'
import { ProtocolDetector } from './protocol-detector.ts'
import { ReadingTime } from './reading-time.ts'
import { Refusals } from './refusals.ts'
import { Routes } from './routes.ts'
import { SecureListener } from './secure-listener.ts'
import { ServerConnection } from './server-connection.ts'
import { WriteScheduler } from '../http2/write-scheduler.ts'
import type { GrpcServer, ServeOptions } from './server-api.ts'

/** How often timeouts and deadlines are checked. */
const tickMs = 100
/** How many connections may wait to be accepted, as when all clients reconnect at once. The OS may lower this. */
const acceptBacklog = 16_384

/** Creates a gRPC server. Call `listen` to start it. */
export function serve(options: ServeOptions): GrpcServer {
  return new ListeningServer(options)
}

/**
 * Owns the listening socket, and everything that the connections share. A new socket passes `admit`, which applies the
 * connection limits, then the TLS handshake if there is one, and then `detectProtocol`. An HTTP/2 socket becomes a
 * `ServerConnection`. Any other is handed over to the `other` option.
 */
class ListeningServer implements GrpcServer, ServerContext {
  readonly routes: Routes
  readonly limits: Required<Limits>
  readonly budget: MemoryBudget
  readonly log: Logger
  readonly pages: Pages | undefined
  /** Flushes the connections' output at the end of each tick of the event loop. */
  readonly writeScheduler = new WriteScheduler()
  /** Measures and limits the time spent on reading from clients. */
  readonly reading = new ReadingTime()
  /** Decides which calls to refuse because the server has no time for them. */
  readonly overload = new Overload(this.reading)
  readonly counts: Counts
  /** The buffered bytes of all requests that are incomplete or not yet handled. The connections update it. */
  partialBytes = 0
  /** The estimated memory of all open calls. The connections update it. */
  openCallBytes = 0

  private readonly handleOtherProtocol: (socket: Socket, firstBytes: Buffer) => void
  private readonly listener: Server
  private readonly secureListener: SecureListener | undefined
  private readonly limiter: ConnectionLimiter
  /** Holds the sockets whose protocol is not known yet. */
  private readonly detector: ProtocolDetector
  private readonly http2Connections = new Map<Socket, ServerConnection>()
  /** Sockets that do not speak HTTP/2, and were passed to `handleOtherProtocol`. */
  private readonly handedOverSockets = new Set<Socket>()
  /** The sockets over the connection limit that are still being told the reason. */
  private readonly refusals = new Refusals()
  private ticker: NodeJS.Timeout | undefined = undefined
  /** Set by `drain`, which waits until the last connection has closed. */
  private onLastConnectionClosed: (() => void) | undefined = undefined

  constructor(options: ServeOptions) {
    this.routes = new Routes(options.routes, options.pages !== undefined)
    this.pages = options.pages
    this.counts = new Counts(this.routes.counts)
    // By default, open calls may take a quarter of the heap.
    const openCallBytesMax = getHeapStatistics().heap_size_limit / 4
    this.limits = { openCallBytesMax, ...defaultLimits, ...options.limits }
    this.budget = options.budget ?? new MemoryBudget({ stallTimeoutMs: this.limits.stallTimeoutMs })
    const quota = options.quota ?? { max: this.limits.connectionsMax, open: 0 }
    this.limiter = new ConnectionLimiter(quota, this.limits.connectionsPerAddressMax, this.counts)
    this.log = options.log
    this.handleOtherProtocol = options.other ?? answerInHttp1

    const { tls, log } = options
    const detectProtocol = (socket: Socket): void => this.detectProtocol(socket)
    const { handshakeTimeoutMs } = this.limits
    this.secureListener = tls && new SecureListener(tls, handshakeTimeoutMs, this.counts, log, detectProtocol)
    this.detector = new ProtocolDetector({
      isPlaintextPort: this.secureListener === undefined,
      timeoutMs: handshakeTimeoutMs,
      counts: this.counts,
      log,
      onHttp2: (socket, rest) => this.serveHttp2(socket, rest),
      onOtherProtocol: (socket, firstBytes) => this.handOver(socket, firstBytes),
    })

    this.listener = this.secureListener?.server ?? createServer({ noDelay: true, ...keepAlive })
    this.listener.on('connection', (socket: Socket) => this.admit(socket))
    // With TLS, `SecureListener` calls `detectProtocol` after the handshake.
    if (this.secureListener === undefined) this.listener.on('connection', detectProtocol)
  }

  get counters(): ServerCounters {
    return this.counts
  }

  get connections(): number {
    return this.http2Connections.size
  }

  async listen(host: string, port: number): Promise<{ port: number }> {
    await this.startListening((listening) => this.listener.listen(port, host, acceptBacklog, listening))
    const address = this.listener.address()
    // With port 0, only the listener knows which port was chosen.
    return { port: typeof address === 'object' && address !== null ? address.port : port }
  }

  async listenOnSocket(path: string): Promise<void> {
    await this.startListening((listening) => this.listener.listen({ path, backlog: acceptBacklog }, listening))
  }

  /** Runs `listen`, waits until the listener is bound or has failed, and then starts the timer for timeouts. */
  private async startListening(listen: (listening: () => void) => void): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.listener.once('error', reject)
      listen(() => {
        this.listener.off('error', reject)
        resolve()
      })
    })

    this.listener.on('error', (error) => this.log.error('the listening socket failed', { error }))
    this.ticker = setInterval(() => this.tick(), tickMs)
    this.ticker.unref()
  }

  /** Counts a connection as soon as it is accepted, and refuses it if it exceeds a limit. */
  private admit(socket: Socket): void {
    const exceededLimit = this.limiter.admit(socket)
    if (exceededLimit !== undefined) this.refuse(socket, exceededLimit)
  }

  private refuse(socket: Socket, limit: LimitName): void {
    this.counts.limitHits[limit]++
    this.log.debug('refused a connection', { peer: socket.remoteAddress, limit })
    // A plaintext client is told the reason. A TLS client could be told only after a handshake, so it is just closed.
    if (this.secureListener === undefined) this.refusals.refuse(socket)
    else socket.destroy()
  }

  private detectProtocol(socket: Socket): void {
    // `admit` has run first, and may have refused the socket.
    if (!socket.destroyed && !this.refusals.has(socket)) this.detector.detect(socket)
  }

  private handOver(socket: Socket, firstBytes: Buffer): void {
    socket.pause()
    this.handedOverSockets.add(socket)
    socket.once('close', () => {
      this.handedOverSockets.delete(socket)
      this.notifyIfEmpty()
    })
    this.handleOtherProtocol(socket, firstBytes)
  }

  /** `rest` is what the client has already sent after its preface. */
  private serveHttp2(socket: Socket, rest: Buffer): void {
    const connection = new ServerConnection(socket, this)
    this.http2Connections.set(socket, connection)
    connection.receive(rest)
  }

  /** Called by a `ServerConnection` when its socket has closed. */
  closed(socket: Socket): void {
    if (this.http2Connections.delete(socket)) this.notifyIfEmpty()
  }

  /** Closes the connections with the most unread response bytes, until the total is within its limit. */
  closeLargestBacklogs(): void {
    while (this.counts.queuedBytes > this.limits.unreadBytesInAllMax) {
      let largest: ServerConnection | undefined
      for (const connection of this.http2Connections.values()) {
        const mostBytes = largest?.sender.queuedBytes ?? 0
        if (!connection.isDone && connection.sender.queuedBytes > mostBytes) largest = connection
      }
      if (largest === undefined) return

      this.log.warn('too many responses are unread: closed the connection with the most', {
        peer: largest.calls.peer,
        waiting: largest.sender.queuedBytes,
      })
      largest.calls.backlog.closeForUnreadResponses()
    }
  }

  private notifyIfEmpty(): void {
    if (this.http2Connections.size === 0 && this.handedOverSockets.size === 0) this.onLastConnectionClosed?.()
  }

  /** Runs every `tickMs`. Closes the sockets that have not shown their protocol in time, and checks all timeouts. */
  private tick(): void {
    const now = performance.now()
    this.detector.closeOverdue(now)
    for (const connection of this.http2Connections.values()) connection.tick(now)
  }

  async drain(graceMs: number): Promise<void> {
    const stopped = this.stopListening()
    for (const connection of this.http2Connections.values()) connection.drain()

    if (this.http2Connections.size > 0 || this.handedOverSockets.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = startTimeout(resolve, graceMs)
        this.onLastConnectionClosed = () => {
          clearTimeout(timer)
          resolve()
        }
      })
    }

    // End the calls that are still open. Streams get a status that says why.
    for (const connection of this.http2Connections.values()) connection.dismiss()
    this.destroyConnections()
    await stopped
  }

  async close(): Promise<void> {
    const stopped = this.stopListening()
    this.destroyConnections()
    await stopped
  }

  /** Resolves when all of the listener's sockets are closed. */
  private stopListening(): Promise<void> {
    this.secureListener?.stop()
    this.refusals.close()
    this.detector.closeAll()
    return new Promise((resolve) => {
      this.listener.close(() => resolve())
    })
  }

  private destroyConnections(): void {
    for (const connection of this.http2Connections.values()) connection.destroy()
    for (const socket of this.handedOverSockets) socket.destroy()
    clearInterval(this.ticker)
  }
}

/** The default for the `other` option: tells an HTTP/1.1 client that this port speaks gRPC. */
function answerInHttp1(socket: Socket): void {
  socket.on('error', () => socket.destroy())
  socket.end(http1ToGrpcAnswer)
  socket.resume()
}
