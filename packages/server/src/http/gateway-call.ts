import type { Logger } from 'synod/internal/core'
import { Code, decodeTimeout } from 'synod/internal/grpc'
import type { MethodCounts, Unary } from 'synod/internal/grpc'
import { outcomeTrailersOf } from '../etcd/failures.ts'
import { answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import type { Method } from '../proto/interface.ts'
import { joinedJson } from './json/joined-json.ts'
import { JsonWriter } from './json/json-writer.ts'
import { pieceBytes, readAsJson } from './json/proto-to-json.ts'
import { statusOf } from './status.ts'

/** Headers with this prefix carry gRPC metadata. */
const metadataPrefix = 'grpc-metadata-'

/**
 * The JSON gateway serves HTTP requests with the ordinary gRPC handlers. To that end, it presents each request to its
 * handler as if it were a gRPC call. This base class has what unary calls (`GatewayCall`, below) and streaming calls
 * have in common: the client's identity, the metadata, and the counting for the method's metrics.
 */
export class GatewayCallBase {
  /** The gRPC method, such as `/etcdserverpb.KV/Range`. */
  readonly path: string
  readonly peer: string
  /** A gRPC call may have a deadline at which the transport ends it. The gateway never does that. */
  readonly deadline = undefined
  /** The HTTP request and its response. */
  protected readonly exchange: Exchange
  /** The schema of the gRPC method. */
  protected readonly schema: Method
  protected readonly counts: MethodCounts
  protected readonly log: Logger
  protected readonly began: number = performance.now()
  /** Set by `markEnded`. */
  protected hasEnded = false

  constructor(exchange: Exchange, schema: Method, counts: MethodCounts, log: Logger) {
    this.log = log
    this.path = schema.method
    this.peer = exchange.peer
    this.exchange = exchange
    this.schema = schema
    this.counts = counts

    counts.started++
    exchange.onClose(() => {
      // If the connection closes before the call has ended, the client has given up.
      const wasInProgress = this.markEnded(Code.cancelled)
      if (wasInProgress) this.abandoned()
    })
  }

  /** Called if the client disconnects before the call has ended. */
  protected abandoned(): void {
    // Subclasses override this to tell the handler.
  }

  get certificateName(): string | undefined {
    return this.exchange.certificateName
  }

  /** Looks up gRPC metadata in the HTTP headers. The authentication token comes from the standard header instead. */
  metadata(name: string): string | undefined {
    return this.exchange.header(name === 'token' ? 'authorization' : `${metadataPrefix}${name}`)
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
export class GatewayCall extends GatewayCallBase implements Unary {
  private cancelListener: (() => void) | undefined

  constructor(exchange: Exchange, schema: Method, counts: MethodCounts, log: Logger) {
    super(exchange, schema, counts, log)
    counts.messagesReceived++
  }

  /**
   * The milliseconds that remain of the client's `Grpc-Timeout` header, which etcd's gateway honors too. It keeps a
   * write from being proposed after the client has given up. Undefined if the header is missing or malformed.
   */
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

  /** Reserves memory for the response, and returns true. If none is free, returns false, and calls `granted` later. */
  reserve(bytes: number, granted: () => void): boolean {
    return this.exchange.memory.reserveResponse(bytes, () => {
      try {
        granted()
      } catch (error) {
        this.log.error('a handler failed', { path: this.path, peer: this.peer, error })
        // The handler may already have proposed a write, so the outcome is reported as unknown.
        const reachedHandler = true
        this.fail(Code.internal, 'internal error', outcomeTrailersOf('write', reachedHandler))
      }
    })
  }

  /** Sends the protobuf response as JSON. The response is `message` followed by the parts in `tail`. */
  respond(message: Uint8Array, tail: readonly Uint8Array[] = []): void {
    const { exchange, schema } = this
    const length = tail.reduce((sum, part) => sum + part.length, message.length)

    // `holdResponse` charges the response to the memory budget. It returns false if the budget has aborted the request.
    if (exchange.isOver || !exchange.memory.holdResponse(length)) return

    this.counts.messagesSent++
    this.markEnded(Code.ok)

    // A small response is converted at once.
    if (length <= pieceBytes) {
      exchange.guard(() => {
        const json = readAsJson(schema.response, Buffer.concat([message, ...tail]))
        answerJson(exchange, 200, json)
      })
      return
    }

    // A large response is converted in pieces, as fast as the client reads it.
    const writer = new JsonWriter(exchange)
    writer.write(joinedJson(schema.response, message, tail), length)
    writer.end()
  }

  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    this.markEnded(code)
    // The trailers, which say whether a write may have been applied, are sent as headers.
    answerJson(this.exchange, statusOf(code), { code, message }, trailers)
  }
}
