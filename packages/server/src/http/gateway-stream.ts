import { isInstance } from 'synod/internal/core'
import type { Logger } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import type { MethodCounts, StreamHandler, Streaming, StreamRoute } from 'synod/internal/grpc'
import { ProtoWriter, TooMany } from 'synod/internal/wire'
import { answer, answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import { GatewayExchange } from './gateway-call.ts'
import type { Method } from '../proto/interface.ts'
import { joinedJson } from './joined-json.ts'
import { JsonError } from './json-text.ts'
import type { JsonReader } from './json-text.ts'
import { writeJson } from './json-to-proto.ts'
import { JsonWriter } from './json-writer.ts'
import { statusOf } from './status.ts'

/** A body can hold millions of messages. Other requests are served in between. */
const messagesPerTick = 1024

/**
 * A streaming call through the JSON gateway, such as a watch. The request body, which has already arrived, is a
 * sequence of JSON values. The response has one line per message: `{"result":…}`, or `{"error":…}` at the end.
 */
export class GatewayStream extends GatewayExchange implements Streaming {
  private readonly text: JsonReader
  private readonly out = new ProtoWriter()
  private handler: StreamHandler = { message: () => {} }
  /** Created with the first response message. */
  private writer: JsonWriter | undefined
  private isPaused = false
  /** Whether `readSome` is running, or is scheduled for the next tick. */
  private isReading = false
  private hasReadAll = false

  constructor(exchange: Exchange, route: Method, counts: MethodCounts, text: JsonReader, log: Logger) {
    super(exchange, route, counts, log)
    this.text = text
  }

  open(route: StreamRoute): void {
    this.handler = route.stream(this)
    this.read()
  }

  /** `exchange.isOver` can be true as soon as the response has begun, so it counts only before that. */
  get isOver(): boolean {
    return this.isEnded || (this.writer === undefined && this.exchange.isOver)
  }

  get unsentBytes(): number {
    return this.writer?.queuedBytes ?? 0
  }

  /** Delivers the client's messages as long as the handler accepts them. */
  private read(): void {
    if (this.isReading) return
    this.isReading = true
    this.readSome()
  }

  private readSome(): void {
    let delivered = 0
    while (!this.isPaused && !this.hasReadAll && !this.isOver) {
      if (delivered === messagesPerTick) {
        setImmediate(() => this.exchange.guard(() => this.readSome()))
        return
      }

      this.readOne()
      delivered++
    }

    this.isReading = false
  }

  private readOne(): void {
    try {
      // `writeJson` returns false at the end of the body.
      this.hasReadAll = !writeJson(this.out.reset(), this.route.request, this.text)
      if (this.hasReadAll) return this.handler.halfClosed?.()

      this.counts.messagesReceived++
      this.handler.message(this.out.finish())
    } catch (error) {
      if (error instanceof JsonError || error instanceof TooMany)
        return this.breakOff(Code.invalidArgument, error.message)
      this.handlerFailed(error)
    }
  }

  /** Sends `message` followed by `tail` as one line. Returns false if the handler should wait for `writable`. */
  send(message: Uint8Array, tail: Uint8Array | readonly Uint8Array[] = []): boolean {
    if (this.isOver) return false

    const { exchange } = this
    const parts = isInstance(tail, Uint8Array) ? [tail] : tail
    const bytes = parts.reduce((sum, part) => sum + part.length, message.length)
    this.counts.messagesSent++

    this.writer ??= new JsonWriter(exchange, () => {
      // Everything is written, so no message holds memory any more.
      exchange.memory.holdMessages(0)
      this.notifyWritable()
    })
    const line = lineOf(joinedJson(this.route.response, message, parts))
    const isWritable = this.writer.write(line, bytes)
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
    this.breakOff(Code.internal, 'internal error')
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
    this.read()
  }

  end(trailers?: Readonly<Record<string, string>>): void {
    if (!this.markEnded(Code.ok)) return
    if (this.writer === undefined) answer(this.exchange, 200, 'application/json', '', trailers)
    else this.writer.end()
  }

  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    if (!this.markEnded(code)) return

    const error = { error: { code, message } }
    if (this.writer === undefined) return answerJson(this.exchange, statusOf(code), error, trailers)

    // The HTTP status has already been sent.
    this.writer.write([`${JSON.stringify(error)}\n`], 0)
    this.writer.end()
  }

  /** Fails the call and cancels its handler. */
  private breakOff(code: number, message: string): void {
    this.fail(code, message)
    this.handler.cancelled?.()
  }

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
