import { createServer } from 'node:http'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Logger } from 'synod/internal/core'
import { addressOf, certificateNameOf, Code } from 'synod/internal/grpc'
import type { MemoryAccount, MemoryBudget, MemoryClaim } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { headerBytesMax } from '../config/client-limits.ts'
import { answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import { Http1Exchange } from './http1-exchange.ts'
import type { ClientIdentity, ExchangeKeeper } from './http1-exchange.ts'

/** The limits for HTTP/1.1 clients. The number of connections is limited by the listener that accepts them. */
export interface HttpLimits {
  /**
   * The maximum number of pipelined requests per connection. Beyond it, the server sends 429 and closes the connection.
   */
  readonly pipelinedMax: number
  readonly headerBytesMax: number
  /** The time allowed from connecting, or from the last response, to the end of a request's headers. */
  readonly headersTimeoutMs: number
  /** How long a connection may be idle. */
  readonly keepAliveTimeoutMs: number
  /** The time allowed from the end of the headers to the end of the body. */
  readonly bodyTimeoutMs: number
  readonly bodyBytesMax: number
  /** How long a client may go without reading any of a pending response. */
  readonly stallTimeoutMs: number
}

const mebibyte = 1024 * 1024

export const defaultHttpLimits: HttpLimits = {
  pipelinedMax: 1024,
  headerBytesMax,
  headersTimeoutMs: 10_000,
  keepAliveTimeoutMs: 75_000,
  bodyTimeoutMs: 30_000,
  bodyBytesMax: 3 * mebibyte,
  stallTimeoutMs: 60_000,
}

/** The names of the limits in `synod_limit_hits_total`. The first two stay 0, and are kept for existing dashboards. */
export type HttpLimitName =
  | 'http_connections'
  | 'http_connections_per_address'
  | 'http_pipelined'
  | 'http_headers_timeout'
  | 'http_body_timeout'
  | 'http_body_bytes'
  | 'http_bodies_bytes'
  | 'http_answers_bytes'
  | 'http_stall_timeout'
  | 'http_waited'

/** Raw counters for the metrics. */
export interface HttpCounters {
  connections: number
  connectionsTotal: number
  requestsTotal: number
  readonly limitHits: Record<HttpLimitName, number>
}

/** How often the timeouts are checked. */
const tickMs = 250
/** How long the rest of an oversized request is drained before it is rejected. */
const lingerMs = 1000
/** A body of up to this size is read without a reservation in the memory budget. */
const smallBodyBytes = 64 * 1024

/** The state of one connection. */
interface Client extends ClientIdentity {
  readonly account: MemoryAccount
  /** The number of requests in flight. */
  inFlight: number
  /** When the client connected or last got a response. */
  since: number
  /** When the current request body started to arrive. */
  bodySince: number | undefined
  /** Pipelined requests. Only the first is being handled, and the next starts when its response has been sent. */
  readonly waiting: (() => void)[]
}

/**
 * Serves HTTP/1.1 on sockets that another server has accepted: the client port hands over those that do not start with
 * the HTTP/2 preface. Node.js's HTTP server enforces header and body timeouts only when it listens itself, so this
 * class enforces them.
 *
 * Large request bodies and unread responses count against the member's memory budget. When memory is short, the budget
 * delays a claim, or aborts one whose client makes no progress.
 */
export class HttpPort implements ExchangeKeeper {
  readonly counters: HttpCounters = {
    connections: 0,
    connectionsTotal: 0,
    requestsTotal: 0,
    limitHits: {
      http_connections: 0,
      http_connections_per_address: 0,
      http_pipelined: 0,
      http_headers_timeout: 0,
      http_body_timeout: 0,
      http_body_bytes: 0,
      http_bodies_bytes: 0,
      http_answers_bytes: 0,
      http_stall_timeout: 0,
      http_waited: 0,
    },
  }
  private readonly limits: HttpLimits
  readonly log: Logger
  private readonly server: Server
  private readonly clients = new Map<Socket, Client>()
  private readonly budget: MemoryBudget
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

    const { headerBytesMax: maxHeaderSize, keepAliveTimeoutMs: keepAliveTimeout } = this.limits
    this.server = createServer({ maxHeaderSize, keepAliveTimeout, noDelay: true })
    // Node.js would drop further headers silently. Their total size is limited instead.
    this.server.maxHeadersCount = 0
    this.server.timeout = this.limits.stallTimeoutMs
    this.server.on('timeout', (socket) => this.stalled(socket))

    const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
      const client = this.clients.get(request.socket)
      if (client === undefined) return

      const exchange = new Http1Exchange(request, response, client, this)
      this.begin(client, exchange, () => exchange.guard(() => handle(exchange)))
    }
    this.server.on('request', onRequest)
    // curl waits for "100 Continue" before it sends a large body. Send that only when the body is wanted.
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
      since: performance.now(),
      bodySince: undefined,
      waiting: [],
    })
    this.counters.connections++
    this.counters.connectionsTotal++

    socket.on('close', () => this.forget(socket))
    this.server.emit('connection', socket)
    if (firstBytes.length > 0) socket.unshift(firstBytes)
    socket.resume()
  }

  private forget(socket: Socket): void {
    if (!this.clients.delete(socket)) return
    this.counters.connections--
    if (this.clients.size === 0) this.whenEmpty?.()
  }

  /**
   * Runs `handle` when the connection's earlier requests have finished, or refuses the request if there are too many.
   */
  private begin(client: Client, exchange: Http1Exchange, handle: () => void): void {
    const { request, response } = exchange
    this.counters.requestsTotal++
    client.inFlight++

    let ended = false
    response.on('close', () => {
      if (ended) return
      ended = true
      client.inFlight--
      client.since = performance.now()
      this.finishRequest(client, request.socket, handle)
      if (this.draining && client.inFlight === 0) request.socket.destroySoon()
    })

    if (this.draining) response.setHeader('connection', 'close')
    if (client.inFlight <= this.limits.pipelinedMax) {
      client.waiting.push(handle)
      if (client.waiting.length === 1) handle()
      return
    }

    this.counters.limitHits.http_pipelined++
    this.refuse(exchange, 429, 'too many pipelined requests on this connection')
  }

  /** Removes a finished request, and handles the next one if the client is still connected. */
  private finishRequest(client: Client, socket: Socket, handle: () => void): void {
    const position = client.waiting.indexOf(handle)
    if (position < 0) return

    client.waiting.splice(position, 1)
    // Only the first request was being handled. If another has ended, the first is still running.
    if (position > 0) return
    if (!socket.destroyed) client.waiting[0]?.()
  }

  /** Opens a response's claim on the memory budget. Its getters tell the budget whether the client is still reading. */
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

  /** Called when no byte has been sent or received for a while. */
  private stalled(socket: Socket): void {
    const hasRequests = (this.clients.get(socket)?.inFlight ?? 0) > 0
    // The client is waiting for the server: a watch may have no events for days, and a lock may be held as long.
    if (hasRequests && socket.writableLength === 0) return
    if (hasRequests) this.counters.limitHits.http_stall_timeout++
    socket.destroy()
  }

  /** Rejects a request without reading it, so the connection cannot be reused. */
  private refuse(exchange: Http1Exchange, status: number, message: string): void {
    exchange.response.shouldKeepAlive = false
    answerJson(exchange, status, { code: Code.resourceExhausted, message })
  }

  /** Reads the body, and rejects one that is too large. `done` is not called then, or if the client disconnects. */
  body(exchange: Http1Exchange, done: (body: Buffer) => void): void {
    const { request } = exchange
    const { bodyBytesMax } = this.limits
    const client = this.clients.get(request.socket)
    if (client === undefined) return

    // 0 if the client has announced no length.
    const announced = Number(request.headers['content-length'] ?? 0)
    if (announced > bodyBytesMax) return this.refuseTooLarge(exchange, announced)
    if (request.headers.expect !== undefined) exchange.response.writeContinue()

    const chunks: Buffer[] = []
    let length = 0
    let isReserved = false

    const resume = (): void => {
      client.bodySince = performance.now()
      request.resume()
    }
    const stop = (): void => {
      client.bodySince = undefined
      request.off('data', onData).off('end', onEnd).off('close', stop)
    }

    const onData = (chunk: Buffer): void => {
      length += chunk.length
      chunks.push(chunk)
      if (length > bodyBytesMax) {
        stop()
        this.refuseTooLarge(exchange, length)
      } else if (length > smallBodyBytes && !isReserved && !request.complete) {
        // The body is large, so reserve memory for it. If there is none, stop reading, and the timeout, until there is.
        isReserved = true
        const isGranted = this.claimBody(client, exchange).reserveRequest(announced || bodyBytesMax, resume)
        if (isGranted) return

        client.bodySince = undefined
        request.pause()
      }
    }

    const onEnd = (): void => {
      stop()
      done(Buffer.concat(chunks.splice(0), length))
    }

    request.on('data', onData).on('end', onEnd).on('close', stop)
    resume()
  }

  /** The reservation lasts until the response is sent, so large bodies arrive no faster than they are handled. */
  private claimBody({ account }: Client, exchange: Http1Exchange): MemoryClaim {
    const { request } = exchange
    const claim = account.claim({
      get movedBytes() {
        return request.socket.bytesRead
      },
      waitsForClient: true,
      delayed: () => void this.counters.limitHits.http_waited++,
      abort: () => {
        // A complete request, such as one that waits for a lock, only loses its reservation.
        if (request.complete) return
        this.counters.limitHits.http_bodies_bytes++
        request.socket.destroy()
      },
    })
    exchange.onClose(() => claim.release())
    return claim
  }

  private refuseTooLarge(exchange: Http1Exchange, length: number): void {
    const { request } = exchange
    this.counters.limitHits.http_body_bytes++
    const message = `the request is larger than max (${length} vs. ${this.limits.bodyBytesMax} bytes of JSON)`
    const refuse = (): void => this.refuse(exchange, 413, message)

    // A client that waits for "100 Continue" has not sent the body.
    if (request.headers.expect !== undefined && request.readableLength === 0) refuse()
    else this.afterDraining(request, refuse)
  }

  /** Drains the request briefly, because closing a connection with unread bytes resets it and loses the response. */
  private afterDraining(request: IncomingMessage, then: () => void): void {
    let answered = false
    const once = (): void => {
      if (answered) return
      answered = true
      clearTimeout(timer)
      then()
    }

    const timer = setTimeout(once, lingerMs)
    request.on('end', once)
    request.on('close', once)
    request.resume()
  }

  /** Closes the connections whose request body or headers are overdue. */
  private tick(now: number): void {
    if (this.clients.size === 0) {
      clearInterval(this.ticker)
      this.ticker = undefined
    }

    const { headersTimeoutMs, keepAliveTimeoutMs, bodyTimeoutMs } = this.limits
    for (const [socket, { inFlight, since, bodySince }] of this.clients) {
      if (bodySince !== undefined && now - bodySince >= bodyTimeoutMs) {
        this.counters.limitHits.http_body_timeout++
        socket.destroy()
      } else if (inFlight === 0 && now - since >= headersTimeoutMs + this.idleAllowanceMs(socket, keepAliveTimeoutMs)) {
        this.counters.limitHits.http_headers_timeout++
        socket.destroy()
      }
    }
  }

  /** The allowed idle time. The keep-alive timeout applies only between requests, not before the first one. */
  private idleAllowanceMs(socket: Socket, keepAliveTimeoutMs: number): number {
    return socket.bytesWritten > 0 ? keepAliveTimeoutMs : 0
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
