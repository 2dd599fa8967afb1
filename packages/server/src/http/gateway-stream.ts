import { isInstance } from 'synod/internal/core'
import type { Logger } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import type { MethodCounts, StreamHandler, Streaming, StreamRoute } from 'synod/internal/grpc'
import { ProtoWriter, TooMany } from 'synod/internal/wire'
import { BatchedDelivery } from './batched-delivery.ts'
import { answer, answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import { GatewayCallBase } from './gateway-call.ts'
import type { Method } from '../proto/interface.ts'
import { joinedJson } from './json/joined-json.ts'
import { JsonError } from './json/json-error.ts'
import type { JsonReader } from './json/json-text.ts'
import { writeJson } from './json/json-to-proto.ts'
import { JsonWriter } from './json/json-writer.ts'
import { statusOf } from './status.ts'

/**
 * A streaming call through the JSON gateway, such as a watch. It presents an HTTP request (`exchange`) to a gRPC stream
 * handler.
 *
 * The request body has already arrived in full. It is a sequence of JSON values, and each is passed to the handler as
 * one protobuf message. The response has one line per message that the handler sends, `{"result":…}`, and a last line
 * `{"error":…}` if the call fails.
 *
 * The base class has the method's message types (`schema`) and its metrics (`counts`). It also sets `hasEnded` when the
 * call ends or the client disconnects.
 */
export class GatewayStream extends GatewayCallBase implements Streaming {
  private readonly requestJson: JsonReader
  /** Encodes each request message. */
  private readonly out = new ProtoWriter()
  /** A placeholder until `open` is called. */
  private handler: StreamHandler = { message: () => {} }
  /** Writes the response body. It is created with the first message, which also sends the HTTP status. */
  private writer: JsonWriter | undefined
  private hasReadAll = false
  private readonly delivery = new BatchedDelivery({
    hasMore: () => !this.hasReadAll && !this.isOver,
    deliverOne: () => this.deliverOne(),
    guard: (work) => this.exchange.guard(work),
  })

  constructor(exchange: Exchange, schema: Method, counts: MethodCounts, requestJson: JsonReader, log: Logger) {
    super(exchange, schema, counts, log)
    this.requestJson = requestJson
  }

  /** Creates the handler, and begins to deliver the client's messages to it. */
  open(streamRoute: StreamRoute): void {
    this.handler = streamRoute.stream(this)
    this.delivery.start()
  }

  /**
   * Whether the call has ended or the client has disconnected. `exchange.isOver` also shows a disconnection, but only
   * before the response has begun, because from then on it may be true for a client that is still reading.
   */
  get isOver(): boolean {
    const hasBegunResponse = this.writer !== undefined
    return this.hasEnded || (!hasBegunResponse && this.exchange.isOver)
  }

  get unsentBytes(): number {
    return this.writer?.queuedBytes ?? 0
  }

  /** Converts the next JSON value in the body, and passes it to the handler. */
  private deliverOne(): void {
    try {
      const hasMessage = writeJson(this.out.reset(), this.schema.request, this.requestJson)
      this.hasReadAll = !hasMessage
      // To the handler, the end of the body looks like a gRPC client that has closed its side of the stream.
      if (this.hasReadAll) return this.handler.halfClosed?.()

      this.counts.messagesReceived++
      this.handler.message(this.out.finish())
    } catch (error) {
      // These two errors mean that the client's JSON is malformed, or exceeds a limit.
      if (error instanceof JsonError || error instanceof TooMany)
        return this.failAndCancel(Code.invalidArgument, error.message)
      this.handlerFailed(error)
    }
  }

  /**
   * Sends one protobuf message, whose bytes are `message` followed by `tail`, as one line of JSON. Returns false if the
   * handler should wait for `writable`.
   *
   * The writer queues the protobuf bytes, and converts them only as fast as the client reads. `holdMessages` tells the
   * server's memory budget how many bytes are in that queue.
   */
  send(message: Uint8Array, tail: Uint8Array | readonly Uint8Array[] = []): boolean {
    if (this.isOver) return false

    const { exchange } = this
    const parts = isInstance(tail, Uint8Array) ? [tail] : tail
    const messageBytes = parts.reduce((sum, part) => sum + part.length, message.length)
    this.counts.messagesSent++

    // The writer calls back when its queue is empty again.
    this.writer ??= new JsonWriter(exchange, () => {
      exchange.memory.holdMessages(0)
      this.notifyWritable()
    })

    const line = lineOf(joinedJson(this.schema.response, message, parts))
    const isWritable = this.writer.write(line, messageBytes)
    exchange.memory.holdMessages(this.unsentBytes)
    return isWritable
  }

  /** Whether the memory budget allows another message. If not, the handler's `writable` is called later. */
  maySend(): boolean {
    return this.exchange.memory.admitsMessage(() => this.notifyWritable())
  }

  private notifyWritable(): void {
    try {
      if (!this.isOver) this.handler.writable?.()
    } catch (error) {
      this.handlerFailed(error)
    }
  }

  private handlerFailed(error: unknown): void {
    this.log.error('a handler failed', { path: this.path, peer: this.peer, error })
    this.failAndCancel(Code.internal, 'internal error')
  }

  pause(): void {
    this.delivery.pause()
  }

  resume(): void {
    this.delivery.resume()
  }

  end(trailers?: Readonly<Record<string, string>>): void {
    // `markEnded` returns false if the call had already ended.
    if (!this.markEnded(Code.ok)) return
    if (this.writer === undefined) answer(this.exchange, 200, 'application/json', '', trailers)
    else this.writer.end()
  }

  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    if (!this.markEnded(code)) return

    const error = { error: { code, message } }
    if (this.writer === undefined) return answerJson(this.exchange, statusOf(code), error, trailers)

    // The HTTP status has already been sent, so the error becomes the last line. That line is plain text, and adds no
    // protobuf bytes to the writer's queue.
    const messageBytes = 0
    this.writer.write([`${JSON.stringify(error)}\n`], messageBytes)
    this.writer.end()
  }

  /** Fails the call for a reason that the handler does not know of, and so tells the handler to stop. */
  private failAndCancel(code: number, message: string): void {
    this.fail(code, message)
    this.handler.cancelled?.()
  }

  /** Called by the base class if the client disconnects. */
  protected override abandoned(): void {
    this.handler.cancelled?.()
  }
}

/** Wraps the pieces of a JSON text in a line. An undefined piece tells `JsonWriter` to continue in the next tick. */
function* lineOf(json: Iterable<string | undefined>): Generator<string | undefined> {
  yield '{"result":'
  yield* json
  yield '}\n'
}
