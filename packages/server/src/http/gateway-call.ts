import type { Logger } from 'synod/internal/core'
import { Code, decodeTimeout } from 'synod/internal/grpc'
import type { MethodCounts, Unary } from 'synod/internal/grpc'
import { outcomeOf } from '../etcd/failures.ts'
import { answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import type { Method } from '../proto/interface.ts'
import { joinedJson } from './joined-json.ts'
import { JsonWriter } from './json-writer.ts'
import { pieceBytes, readAsJson } from './proto-to-json.ts'
import { statusOf } from './status.ts'

/** Headers with this prefix carry gRPC metadata. */
const metadataPrefix = 'grpc-metadata-'

/** The base of all gateway calls. It adapts them to the gRPC handlers' interface, and counts them. */
export class GatewayExchange {
  readonly path: string
  readonly peer: string
  readonly deadline = undefined
  protected readonly exchange: Exchange
  protected readonly route: Method
  protected readonly counts: MethodCounts
  protected readonly log: Logger
  protected readonly began: number = performance.now()
  private isCounted = false

  constructor(exchange: Exchange, route: Method, counts: MethodCounts, log: Logger) {
    this.log = log
    this.path = route.method
    this.peer = exchange.peer
    this.exchange = exchange
    this.route = route
    this.counts = counts
    counts.started++
    exchange.onClose(() => {
      if (this.ended(Code.cancelled)) this.abandoned()
    })
  }

  /** Called if the client disconnects before the response. */
  protected abandoned(): void {
    // There is nothing to stop.
  }

  get certificateName(): string | undefined {
    return this.exchange.certificateName
  }

  /** The token comes from the standard `Authorization` header. */
  metadata(name: string): string | undefined {
    return this.exchange.header(name === 'token' ? 'authorization' : `${metadataPrefix}${name}`)
  }

  protected get isEnded(): boolean {
    return this.isCounted
  }

  /** Counts the call as ended. Returns false if it had already ended. */
  protected ended(code: number): boolean {
    if (this.isCounted) return false
    this.isCounted = true
    this.counts.ended(code, (performance.now() - this.began) / 1000)
    return true
  }
}

/** A call with one message in each direction. */
export class GatewayCall extends GatewayExchange implements Unary {
  private cancelListener: (() => void) | undefined

  constructor(exchange: Exchange, route: Method, counts: MethodCounts, log: Logger) {
    super(exchange, route, counts, log)
    counts.messagesReceived++
  }

  /** A `Grpc-Timeout` header, as in etcd's gateway, keeps a write from being proposed too late. A malformed one is ignored. */
  get timeLeft(): number | undefined {
    const header = this.exchange.header('grpc-timeout')
    const timeout = header === undefined ? undefined : decodeTimeout(header)
    return timeout === undefined ? undefined : this.began + timeout - performance.now()
  }

  get cancelled(): boolean {
    return this.exchange.isOver
  }

  onCancel(listener: () => void): void {
    this.cancelListener = listener
  }

  protected override abandoned(): void {
    this.cancelListener?.()
  }

  reserve(bytes: number, granted: () => void): boolean {
    return this.exchange.memory.reserveResponse(bytes, () => {
      try {
        granted()
      } catch (error) {
        this.log.error('a handler failed', { path: this.path, peer: this.peer, error })
        this.fail(Code.internal, 'internal error', outcomeOf('write', true))
      }
    })
  }

  respond(message: Uint8Array, tail: readonly Uint8Array[] = []): void {
    const { exchange, route } = this
    const length = tail.reduce((sum, part) => sum + part.length, message.length)
    if (exchange.isOver || !exchange.memory.holdResponse(length)) return
    this.counts.messagesSent++
    this.ended(Code.ok)
    if (length <= pieceBytes)
      return exchange.guard(() =>
        answerJson(exchange, 200, readAsJson(route.response, Buffer.concat([message, ...tail]))),
      )
    const writer = new JsonWriter(exchange)
    writer.write(joinedJson(route.response, message, tail), length)
    writer.end()
  }

  fail(number: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    this.ended(number)
    // The trailers, which say whether a write may have been applied, are sent as headers.
    answerJson(this.exchange, statusOf(number), { code: number, message }, trailers)
  }
}
