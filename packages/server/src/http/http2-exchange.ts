import { present, type Logger } from 'synod/internal/core'
import type { MemoryClaim, PageRequest } from 'synod/internal/grpc'
import { targetOf } from './exchange.ts'
import type { AnswerInParts, Exchange } from './exchange.ts'
import { GuardedExchange } from './guarded-exchange.ts'

/**
 * A request over HTTP/2. The gRPC transport has already received its body and enforced the size limit. The base class
 * adds `guard`, which turns an exception in a handler into an error response.
 */
export class Http2Exchange extends GuardedExchange implements Exchange {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  readonly peer: string
  readonly addedHeaders: Record<string, string> = {}
  private readonly request: PageRequest
  /** Set while a streamed response is in progress. */
  private streamedBody: ReturnType<PageRequest['begin']> | undefined

  constructor(request: PageRequest, log: Logger) {
    super(log)
    const { path, query } = targetOf(request.path)
    this.method = request.method
    this.path = path
    this.query = query
    this.peer = request.peer
    this.request = request
  }

  get certificateName(): string | undefined {
    return this.request.certificateName
  }

  get isOver(): boolean {
    return this.request.isOver
  }

  get memory(): MemoryClaim {
    return present(this.request.memory, 'a request that a server has received has a memory claim')
  }

  header(name: string): string | undefined {
    return this.request.header(name)
  }

  readBody(done: (body: Buffer) => void): void {
    this.guard(() => done(this.request.body))
  }

  respond(status: number, headers: Readonly<Record<string, string>>, body: string): void {
    const bytes = Buffer.from(body)
    const isHead = this.method === 'HEAD'
    const fields = { ...this.addedHeaders, ...headers, 'content-length': String(bytes.length) }
    this.request.respond(status, fields, isHead ? bytes.subarray(0, 0) : bytes)
  }

  begin(status: number, headers: Readonly<Record<string, string>>, writable: () => void): AnswerInParts {
    this.streamedBody = this.request.begin(status, { ...this.addedHeaders, ...headers }, writable)
    return { write: (text) => this.streamedBody?.write(Buffer.from(text)) ?? false, end: () => this.end() }
  }

  private end(): void {
    const { streamedBody } = this
    this.streamedBody = undefined
    streamedBody?.end()
  }

  /**
   * Called by `guard` after an exception. Ends a streamed response with an error line, so that the client cannot take
   * it for complete. 13 is gRPC's code INTERNAL.
   */
  protected breakOff(): void {
    this.streamedBody?.write(Buffer.from('\n{"error":{"code":13,"message":"internal error"}}\n'))
    this.end()
  }

  onClose(listener: () => void): void {
    this.request.onClose(() => this.guard(listener))
  }
}
