import { createServer } from 'node:http'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Logger } from 'synod/internal/core'
import { addressOf, certificateNameOf, Code } from 'synod/internal/grpc'
import type { MemoryAccount, MemoryBudget, MemoryClaim } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import { defaultHttpLimits, zeroHttpCounters, type HttpCounters, type HttpLimits } from './http-limits.ts'
import { Http1Exchange } from './http1-exchange.ts'
import type { ClientIdentity, ReceivingPort } from './http1-exchange.ts'

/** How often the timeouts are checked. */
const tickMs = 250
/** How long the rest of an oversized request is read and discarded before it is rejected. */
const lingerMs = 1000
/** A body of up to this size is read without a reservation in the memory budget. */
const smallBodyBytes = 64 * 1024

/** The state of one connection. */
interface Client extends ClientIdentity {
  /** This connection's share of the memory budget. */
  readonly account: MemoryAccount
  /**
   * The number of requests whose response is not complete. It counts those in `pipeline`, and also those that were
   * refused because the pipeline was full.
   */
  inFlight: number
  /** When the client connected or last got a response. */
  idleSince: number
  /** When the wait for the current request's body began. Undefined while no body is being read. */
  bodySince: number | undefined
  /**
   * The handlers of the accepted requests, in order. A client may pipeline requests, but only the first is being
   * handled. The next starts when the first one's response has been sent.
   */
  readonly pipeline: (() => void)[]
}

/**
 * Serves HTTP/1.1 on connections that another server has accepted. A member's port is opened by its gRPC server, which
 * hands over every connection that does not start with the HTTP/2 preface. Node.js's HTTP server enforces its timeouts
 * for headers and bodies only when it listens itself, so this class has to enforce them.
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
      pipeline: [],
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
      this.finishRequest(client, request.socket, handle)
      if (this.draining && client.inFlight === 0) request.socket.destroySoon()
    })

    if (this.draining) response.setHeader('connection', 'close')
    if (client.inFlight <= this.limits.pipelinedMax) {
      client.pipeline.push(handle)
      if (client.pipeline.length === 1) handle()
      return
    }

    this.counters.limitHits.http_pipelined++
    this.refuse(exchange, 429, 'too many pipelined requests on this connection')
  }

  /** Removes a finished request, and handles the next one if the client is still connected. */
  private finishRequest(client: Client, socket: Socket, handle: () => void): void {
    const position = client.pipeline.indexOf(handle)
    // A refused request was never in the pipeline.
    if (position < 0) return

    client.pipeline.splice(position, 1)
    // Only the first request in the pipeline is being handled, so only its end lets the next one start.
    const wasBeingHandled = position === 0
    if (wasBeingHandled && !socket.destroyed) client.pipeline[0]?.()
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

  /** Rejects a request without reading it, so the connection cannot be reused. */
  private refuse(exchange: Http1Exchange, status: number, message: string): void {
    exchange.response.shouldKeepAlive = false
    answerJson(exchange, status, { code: Code.resourceExhausted, message })
  }

  /**
   * Reads the body, and passes it to `done`. If the body is too large, the client gets an error instead, and `done` is
   * not called. Nor is it called if the client disconnects.
   */
  readBody(exchange: Http1Exchange, done: (body: Buffer) => void): void {
    const { request } = exchange
    const { bodyBytesMax } = this.limits
    const client = this.clients.get(request.socket)
    if (client === undefined) return

    // 0 if the client has announced no length.
    const announced = Number(request.headers['content-length'] ?? 0)
    if (announced > bodyBytesMax) return this.refuseTooLarge(exchange, announced)
    // With the header `Expect`, the client waits for "100 Continue" before it sends the body.
    if (request.headers.expect !== undefined) exchange.response.writeContinue()

    const chunks: Buffer[] = []
    let length = 0
    let hasAskedForMemory = false

    // The body's timeout runs only while `bodySince` is set.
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
      } else if (length > smallBodyBytes && !hasAskedForMemory && !request.complete) {
        // The body is large, and more is to come. Reserve its announced size, or else the largest size that it may
        // have.
        hasAskedForMemory = true
        const expectedBytes = announced > 0 ? announced : bodyBytesMax
        const isGranted = this.claimBody(client, exchange).reserveRequest(expectedBytes, resume)
        if (isGranted) return

        // Pause until the budget calls `resume`. The delay is not the client's fault, so the timeout stops too.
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

  /**
   * Like `claimResponse`, for a request's body. The claim lasts until the response has been sent, so that large bodies
   * arrive no faster than they are handled.
   */
  private claimBody({ account }: Client, exchange: Http1Exchange): MemoryClaim {
    const { request } = exchange
    const claim = account.claim({
      get movedBytes() {
        return request.socket.bytesRead
      },
      waitsForClient: true,
      delayed: () => void this.counters.limitHits.http_waited++,
      abort: () => {
        // A request that has arrived in full, and waits for a lock, say, is not stuck. It only loses its reservation.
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

    // If the client waits for "100 Continue" and no bytes of the body are buffered, there is nothing to discard.
    if (request.headers.expect !== undefined && request.readableLength === 0) refuse()
    else afterDiscardingBody(request, refuse)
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

/**
 * Reads and discards the rest of a request for at most `lingerMs`, and then calls `then`. Closing a connection with
 * unread bytes would reset it, and the client would lose the response.
 */
function afterDiscardingBody(request: IncomingMessage, then: () => void): void {
  let isFinished = false
  const finish = (): void => {
    if (isFinished) return
    isFinished = true
    clearTimeout(timer)
    then()
  }

  const timer = setTimeout(finish, lingerMs)
  request.on('end', finish)
  request.on('close', finish)
  request.resume()
}
