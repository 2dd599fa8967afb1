import { Code } from 'synod/grpc'
import type { MethodCounts, Unary } from 'synod/grpc'
import { TooLong } from '@synod/client/messages'
import { memoryHere, storeHeapMax } from '../config/memory.ts'
import { answer, answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import type { Method } from '../proto/interface.ts'
import { readAsJson } from './proto-to-json.ts'
import { statusOf } from './status.ts'

const mebibyte = 1024 * 1024
/** As objects and then as text, a message of small keys takes up to so many times its length of V8's heap. */
const heapPerByte = 24

/** The greatest length of a message, or of all messages of one call, that is converted to JSON. */
export const answerBytesMax: number = Math.min(
  32 * mebibyte,
  Math.max(2 * mebibyte, Math.floor(storeHeapMax(memoryHere()) / heapPerByte)),
)

/** The prefix of headers that are metadata of the call. */
const metadataPrefix = 'grpc-metadata-'

/** What all calls of the gateway have in common: their form for the handlers of gRPC, and their counters. */
export class GatewayExchange {
  readonly path: string
  readonly peer: string
  readonly deadline = undefined
  protected readonly exchange: Exchange
  protected readonly route: Method
  protected readonly counts: MethodCounts
  private readonly began = performance.now()
  private isCounted = false

  constructor(exchange: Exchange, route: Method, counts: MethodCounts) {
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

  /** The client has disconnected without an answer. */
  protected abandoned(): void {
    // There is nothing to stop.
  }

  get certificateName(): string | undefined {
    return this.exchange.certificateName
  }

  /** The token is the plain header `Authorization`. */
  metadata(name: string): string | undefined {
    return this.exchange.header(name === 'token' ? 'authorization' : `${metadataPrefix}${name}`)
  }

  protected get isEnded(): boolean {
    return this.isCounted
  }

  /** False: the call had ended before. */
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

  constructor(exchange: Exchange, route: Method, counts: MethodCounts) {
    super(exchange, route, counts)
    counts.messagesReceived++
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

  respond(message: Uint8Array): void {
    // As JSON it is many times as long, and a string is limited to half a gigabyte.
    if (message.length > answerBytesMax) throw new TooLong(message.length, answerBytesMax)
    if (this.exchange.isOver) return
    const body = JSON.stringify(readAsJson(this.route.response, message))
    this.counts.messagesSent++
    this.ended(Code.ok)
    answer(this.exchange, 200, 'application/json', body)
  }

  fail(number: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    this.ended(number)
    // Here, a header says whether a write may have been applied.
    answerJson(this.exchange, statusOf(number), { code: number, message }, trailers)
  }
}
