import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Logger } from 'synod/internal/core'
import { Code, type MemoryClaim } from 'synod/internal/grpc'
import { answerJson, targetOf } from './exchange.ts'
import type { AnswerInParts, Exchange } from './exchange.ts'
import { GuardedExchange } from './guarded-exchange.ts'

/** What a request needs from the `HttpPort` that received it. */
export interface ReceivingPort {
  readonly log: Logger
  /** Reads the body, and passes it to `done`, unless the body is too large or the client disconnects. */
  readBody(exchange: Http1Exchange, done: (body: Buffer) => void): void
  /** Opens a claim on the member's memory budget, which limits the total size of unread responses. */
  claimResponse(socket: Socket): MemoryClaim
}

/** Who the client is. This is recorded when it connects, because a closed socket has no address or certificate. */
export type ClientIdentity = Pick<Exchange, 'peer' | 'certificateName'>

/**
 * A request over HTTP/1.1. The base class adds `guard`, which turns an exception in a handler into an error response.
 */
export class Http1Exchange extends GuardedExchange implements Exchange {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  readonly peer: string
  readonly certificateName: string | undefined
  readonly addedHeaders: Record<string, string> = {}
  readonly request: IncomingMessage
  readonly response: ServerResponse
  private readonly port: ReceivingPort
  private claim: MemoryClaim | undefined

  constructor(request: IncomingMessage, response: ServerResponse, client: ClientIdentity, port: ReceivingPort) {
    super(port.log)
    const { path, query } = targetOf(request.url ?? '/')
    this.method = request.method ?? ''
    this.path = path
    this.query = query
    this.peer = client.peer
    this.certificateName = client.certificateName
    this.request = request
    this.response = response
    this.port = port
  }

  /** Whether it is too late to respond: a response has begun, or the client has disconnected. */
  get isOver(): boolean {
    return this.response.headersSent || this.response.destroyed
  }

  /** The response's claim on the memory budget. It is opened on first use, and released when the request closes. */
  get memory(): MemoryClaim {
    if (this.claim !== undefined) return this.claim

    const claim = this.port.claimResponse(this.request.socket)
    // If the request has already closed, `onClose` would never fire.
    if (this.response.destroyed || this.request.socket.destroyed) claim.release()
    else this.onClose(() => claim.release())
    this.claim = claim
    return claim
  }

  header(name: string): string | undefined {
    const value = this.request.headers[name]
    return typeof value === 'string' ? value : undefined
  }

  readBody(done: (body: Buffer) => void): void {
    this.port.readBody(this, (body) => this.guard(() => done(body)))
  }

  /** Sends a whole response. It includes the content length, so that the connection can be reused. */
  respond(status: number, headers: Readonly<Record<string, string>>, body: string): void {
    if (this.isOver) return

    const length = Buffer.byteLength(body)
    // `holdResponse` charges the bytes to the memory budget. It returns false if the budget has closed the connection.
    if (!this.memory.holdResponse(length)) return
    this.response.writeHead(status, { ...this.addedHeaders, ...headers, 'content-length': length })
    this.response.end(this.method === 'HEAD' ? undefined : body)
  }

  /** Rejects a request that exceeds a limit. Its body is not read, so the connection cannot be reused. */
  refuseAndClose(status: number, message: string): void {
    this.response.shouldKeepAlive = false
    answerJson(this, status, { code: Code.resourceExhausted, message })
  }

  /** Begins a streamed response. `writable` is called whenever the socket has room for more. */
  begin(status: number, headers: Readonly<Record<string, string>>, writable: () => void): AnswerInParts {
    const { response } = this
    response.writeHead(status, { ...this.addedHeaders, ...headers })
    response.on('drain', writable)
    return { write: (text) => response.write(Buffer.from(text)), end: () => void response.end() }
  }

  onClose(listener: () => void): void {
    this.response.on('close', () => this.guard(listener))
  }

  /**
   * Called by `guard` after an exception. Cuts a streamed response off, so that the client cannot take it for complete.
   */
  protected breakOff(): void {
    if (this.response.headersSent && !this.response.writableEnded) this.response.destroy()
  }
}
