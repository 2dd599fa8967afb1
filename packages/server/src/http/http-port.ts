import { createServer } from 'node:http'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Logger } from 'synod/internal/core'
import { addressOf, certificateNameOf } from 'synod/internal/grpc'
import type { MemoryBudget, MemoryClaim } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { BodyReader, type BodySender } from './body-reader.ts'
import type { Exchange } from './exchange.ts'
import { defaultHttpLimits, zeroHttpCounters, type HttpCounters, type HttpLimits } from './http-limits.ts'
import { Http1Exchange } from './http1-exchange.ts'
import type { ClientIdentity, ReceivingPort } from './http1-exchange.ts'
import { RequestPipeline } from './request-pipeline.ts'

/** How often the timeouts are checked. */
const tickMs = 250

/**
 * The state of one connection. From `BodySender`, it has its `account` in the memory budget, and `bodySince`, which is
 * set while a request's body is being read.
 */
interface Client extends ClientIdentity, BodySender {
  /**
   * The number of requests whose response is not complete. It counts those in `pipeline`, and also those that were
   * refused because the pipeline was full.
   */
  inFlight: number
  /** When the client connected or last got a response. */
  idleSince: number
  /** The accepted requests, which are handled one at a time. */
  readonly pipeline: RequestPipeline
}

/**
 * Serves HTTP/1.1 on connections that another server has accepted. A member's port is opened by its gRPC server, which
 * hands over every connection that does not start with the HTTP/2 preface. Node.js's HTTP server enforces its timeouts
 * for headers and bodies only when it listens itself, so this class has to enforce them. `tick` closes connections
 * that send too slowly, and `onSilence` those that do not read.
 *
 * Large request bodies and unread responses count against the member's memory budget. Each has a claim on the budget.
 * When memory is short, the budget makes new claims wait, and aborts those whose clients make no progress.
 */
export class HttpPort implements ReceivingPort {
  readonly counters: HttpCounters = zeroHttpCounters()
  private readonly limits: HttpLimits
  readonly log: Logger
  private readonly server: Server
  private readonly clients = new Map<Socket, Client>()
  private readonly budget: MemoryBudget
  private readonly bodies: BodyReader
  /** Runs only while there are connections. */
  private ticker: NodeJS.Timeout | undefined
  private draining = false
  /** Set by `drain`, and called when the last connection has closed. */
  private whenEmpty: (() => void) | undefined

  constructor(
    handle: (exchange: Exchange) => void,
    log: Logger,
    budget: MemoryBudget,
    limits: Partial<HttpLimits> = {},
  ) {
    this.budget = budget
    this.limits = { ...defaultHttpLimits, ...limits }
    this.log = log
    this.bodies = new BodyReader(this.limits.bodyBytesMax, this.counters.limitHits)

    const { headerBytesMax: maxHeaderSize, keepAliveTimeoutMs: keepAliveTimeout } = this.limits
    this.server = createServer({ maxHeaderSize, keepAliveTimeout, noDelay: true })
    // By default, Node.js silently drops headers beyond a certain count. 0 turns that off. Their size is still limited.
    this.server.maxHeadersCount = 0
    this.server.timeout = this.limits.stallTimeoutMs
    this.server.on('timeout', (socket) => this.onSilence(socket))

    const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
      const client = this.clients.get(request.socket)
      if (client === undefined) return

      const exchange = new Http1Exchange(request, response, client, this)
      this.enqueue(client, exchange, () => exchange.guard(() => handle(exchange)))
    }
    this.server.on('request', onRequest)
    // curl waits for "100 Continue" before it sends a large body. With a listener for this event, Node.js does not send
    // that by itself, so `readBody` can first check the announced size.
    this.server.on('checkContinue', onRequest)
  }

  /** Takes ownership of a connection, with the bytes that were already read from it. */
  take(socket: Socket, firstBytes: Uint8Array): void {
    if (this.draining) return void socket.destroy()

    this.ticker ??= setInterval(() => this.tick(performance.now()), tickMs).unref()
    const account = this.budget.account()
    this.clients.set(socket, {
      peer: addressOf(socket),
      certificateName: certificateNameOf(socket),
      account,
      inFlight: 0,
      idleSince: performance.now(),
      bodySince: undefined,
      pipeline: new RequestPipeline(),
    })
    this.counters.connections++
    this.counters.connectionsTotal++

    socket.on('close', () => this.forget(socket))
    // Pass the socket to Node.js's HTTP server, and put back the bytes that were read to identify the protocol.
    this.server.emit('connection', socket)
    if (firstBytes.length > 0) socket.unshift(firstBytes)
    socket.resume()
  }

  private forget(socket: Socket): void {
    if (!this.clients.delete(socket)) return
    this.counters.connections--
    if (this.clients.size === 0) this.whenEmpty?.()
  }

  /** Runs `handle` when the connection's earlier requests have finished. Refuses the request if there are too many. */
  private enqueue(client: Client, exchange: Http1Exchange, handle: () => void): void {
    const { request, response } = exchange
    this.counters.requestsTotal++
    client.inFlight++

    // A response closes when it has been sent, or when the client disconnects. The flag counts its end only once.
    let hasClosed = false
    response.on('close', () => {
      if (hasClosed) return
      hasClosed = true
      client.inFlight--
      client.idleSince = performance.now()
      const isConnected = !request.socket.destroyed
      client.pipeline.remove(handle, isConnected)
      if (this.draining && client.inFlight === 0) request.socket.destroySoon()
    })

    if (this.draining) response.setHeader('connection', 'close')
    if (client.inFlight <= this.limits.pipelinedMax) return client.pipeline.add(handle)

    this.counters.limitHits.http_pipelined++
    exchange.refuseAndClose(429, 'too many pipelined requests on this connection')
  }

  readBody(exchange: Http1Exchange, done: (body: Buffer) => void): void {
    const client = this.clients.get(exchange.request.socket)
    if (client !== undefined) this.bodies.read(exchange, client, done)
  }

  /**
   * Opens a claim on the memory budget for a response. The budget reads the two getters to see whether the client makes
   * progress. It calls `delayed` if the claim has to wait, and `abort` to take the memory back from a stuck client.
   */
  claimResponse(socket: Socket): MemoryClaim {
    const account = this.clients.get(socket)?.account ?? this.budget.account()
    return account.claim({
      get movedBytes() {
        return socket.bytesWritten - socket.writableLength
      },
      get waitsForClient() {
        return socket.writableLength > 0
      },
      delayed: () => void this.counters.limitHits.http_waited++,
      abort: () => {
        this.counters.limitHits.http_answers_bytes++
        const fields = { peer: socket.remoteAddress }
        this.log.warn('closing a connection: the client is not reading, and other responses need the memory', fields)
        socket.destroy()
      },
    })
  }

  /**
   * Called when a connection has sent and received nothing for a while. Closes it if it has no requests, or if the
   * client has stopped reading a response. Only the second case counts as a stall.
   */
  private onSilence(socket: Socket): void {
    const hasRequests = (this.clients.get(socket)?.inFlight ?? 0) > 0

    // A client may wait for the server indefinitely: a watch may have no events for days, and a lock may be held as
    // long.
    const isWaitingForServer = hasRequests && socket.writableLength === 0
    if (isWaitingForServer) return

    if (hasRequests) this.counters.limitHits.http_stall_timeout++
    socket.destroy()
  }

  /** Closes the connections whose request body or headers are overdue. */
  private tick(now: number): void {
    if (this.clients.size === 0) {
      clearInterval(this.ticker)
      this.ticker = undefined
    }

    for (const [socket, { inFlight, idleSince, bodySince }] of this.clients) {
      if (bodySince !== undefined && now - bodySince >= this.limits.bodyTimeoutMs) {
        this.counters.limitHits.http_body_timeout++
        socket.destroy()
      } else if (inFlight === 0 && now - idleSince >= this.nextHeadersTimeoutMs(socket)) {
        this.counters.limitHits.http_headers_timeout++
        socket.destroy()
      }
    }
  }

  /** How long a connection without requests has to complete the headers of its next one. */
  private nextHeadersTimeoutMs(socket: Socket): number {
    const { headersTimeoutMs, keepAliveTimeoutMs } = this.limits
    // A client may stay idle between requests, but must send its first request promptly.
    const hasHadResponse = socket.bytesWritten > 0
    return hasHadResponse ? headersTimeoutMs + keepAliveTimeoutMs : headersTimeoutMs
  }

  /** Lets requests in flight finish for at most `graceMs`, then closes all connections. */
  async drain(graceMs: number): Promise<void> {
    this.draining = true
    for (const [socket, { inFlight }] of this.clients) if (inFlight === 0) socket.destroy()

    if (this.clients.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = startTimeout(resolve, graceMs)
        this.whenEmpty = () => {
          clearTimeout(timer)
          resolve()
        }
      })
    }

    this.close()
  }

  close(): void {
    this.draining = true
    clearInterval(this.ticker)
    for (const socket of this.clients.keys()) socket.destroy()
  }
}
