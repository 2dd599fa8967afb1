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

/**
 * The base of the JSON gateway's unary and streaming calls. It presents an HTTP request to a gRPC handler as if it were
 * a gRPC call, and counts it in the method's metrics.
 */
export class GatewayExchange {
  readonly path: string
  readonly peer: string
  /** The gateway never ends a call at a deadline. See `GatewayCall.timeLeft`. */
  readonly deadline = undefined
  protected readonly exchange: Exchange
  protected readonly route: Method
  protected readonly counts: MethodCounts
  protected readonly log: Logger
  protected readonly began: number = performance.now()
  private hasEnded = false

  constructor(exchange: Exchange, route: Method, counts: MethodCounts, log: Logger) {
    this.log = log
    this.path = route.method
    this.peer = exchange.peer
    this.exchange = exchange
    this.route = route
    this.counts = counts

    counts.started++
    exchange.onClose(() => {
      if (this.markEnded(Code.cancelled)) this.abandoned()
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
    return this.hasEnded
  }

  /** Counts the call as ended. Returns false if it had already ended. */
  protected markEnded(code: number): boolean {
    if (this.hasEnded) return false

    this.hasEnded = true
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
    if (header === undefined) return undefined

    const timeout = decodeTimeout(header)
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

  /** Returns true if memory for the response is reserved. Otherwise calls `granted` later, when it is. */
  reserve(bytes: number, granted: () => void): boolean {
    return this.exchange.memory.reserveResponse(bytes, () => {
      try {
        granted()
      } catch (error) {
        this.log.error('a handler failed', { path: this.path, peer: this.peer, error })
        const reachedHandler = true
        this.fail(Code.internal, 'internal error', outcomeOf('write', reachedHandler))
      }
    })
  }

  /** Sends the protobuf response as JSON. The response is `message` followed by the parts in `tail`. */
  respond(message: Uint8Array, tail: readonly Uint8Array[] = []): void {
    const { exchange, route } = this
    const length = tail.reduce((sum, part) => sum + part.length, message.length)
    // `holdResponse` returns false if the memory budget has aborted the request.
    if (exchange.isOver || !exchange.memory.holdResponse(length)) return

    this.counts.messagesSent++
    this.markEnded(Code.ok)

    if (length <= pieceBytes) {
      exchange.guard(() => {
        const json = readAsJson(route.response, Buffer.concat([message, ...tail]))
        answerJson(exchange, 200, json)
      })
      return
    }

    // A large response is converted in pieces, as fast as the client reads it.
    const writer = new JsonWriter(exchange)
    writer.write(joinedJson(route.response, message, tail), length)
    writer.end()
  }

  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    this.markEnded(code)
    // The trailers, which say whether a write may have been applied, are sent as headers.
    answerJson(this.exchange, statusOf(code), { code, message }, trailers)
  }
}
