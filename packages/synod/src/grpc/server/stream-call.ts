import { tenthsOf } from '../counters.ts'
import type { Streaming, StreamHandler } from './handler.ts'
import type { MemoryClaim } from './memory-budget.ts'
import { MessageStream } from '../message-stream.ts'
import type { MessageFault } from '../messages.ts'
import type { RequestHead } from './request.ts'
import { Code } from '../status.ts'

/** What a stream needs from its connection. */
export interface StreamCallOwner {
  readonly peer: string
  readonly certificateName: string | undefined
  readonly streamUnsentBytesMax: number
  /** Sends or queues a message of this call. `tail` is appended to it without being copied. */
  sendStreamMessage(call: StreamCall, message: Uint8Array, tail?: Uint8Array | readonly Uint8Array[]): void
  /** Called when all messages have been sent, so that the status can follow. */
  finish(call: StreamCall): void
  /** Called when the handler has consumed bytes that were held back. */
  bytesConsumed(call: StreamCall): void
  /** Called when the handler has thrown. */
  handlerThrew(call: StreamCall, error: unknown): void
  /** The handler can send again. The owner calls `notifyWritable` later, not from within this call. */
  becameWritable(call: StreamCall): void
  /** Called when the client has sent a message that must be rejected. */
  rejectMessage(call: StreamCall, fault: MessageFault): void
  /** Creates the object through which the call's unsent messages are charged to the server's memory budget. */
  claimResponse(call: StreamCall): MemoryClaim
}

/** The handler before the route has returned its own, and after the call has ended. */
const noHandler: StreamHandler = { message: () => {} }

/**
 * The server's side of a streaming call. The route that serves the call sees it as a `Streaming`.
 *
 * Receiving: the base class assembles the client's messages and calls the `on…` methods at the end of this class, which
 * pass them to the route's `handler`.
 *
 * Sending: messages go through the `owner`. Those that flow control holds back wait in the base class's queue, where
 * `queued` is the first one and `unsentBytes` is their size. Two limits ask the handler to pause until it is told
 * `writable`: `send` returns false if this call has too many unsent bytes, and `maySend` returns false if all calls of
 * the connection or the server together have.
 *
 * Ending: `end` or `fail` sets the status and `isAnswered`. Once the queue is empty, the owner sends the status and
 * sets `isOver`. The connection may also end the call by itself, for example if the client cancels it.
 */
export class StreamCall extends MessageStream implements Streaming {
  /** The parsed request headers. */
  readonly head: RequestHead
  /** The deadline, as a `performance.now()` time. */
  readonly expiresAt: number | undefined
  private readonly owner: StreamCallOwner
  private handler: StreamHandler = noHandler
  /** Whether `send` has returned false, and the handler's `writable` has not been scheduled since. */
  private awaitsWritable = false
  /** This call's part of the server's memory budget, for its unsent messages. Created when it is first needed. */
  private claim: MemoryClaim | undefined = undefined
  private readonly onMemoryAvailable = (): void => this.owner.becameWritable(this)
  /** Whether the response's headers have been sent. They go out with the first message. */
  headersSent = false
  /** The size of the receive buffer when the connection last counted it toward its memory limits. */
  countedBytes = 0
  /** When the call arrived, in tenths of a millisecond. */
  readonly began: number
  /** Whether a status has been set. It may still be waiting behind queued messages. */
  isAnswered = false
  /** The status that ends the call. These three fields are valid once `isAnswered` is set. */
  code: number = Code.ok
  statusMessage = ''
  trailers: Readonly<Record<string, string>> | undefined = undefined

  constructor(
    id: number,
    sendWindow: number,
    messageBytesMax: number,
    head: RequestHead,
    arrivedAt: number,
    owner: StreamCallOwner,
  ) {
    super(id, sendWindow, messageBytesMax, head.encoding)
    this.head = head
    this.began = tenthsOf(arrivedAt)
    this.expiresAt = head.timeoutMs === undefined ? undefined : arrivedAt + head.timeoutMs
    this.owner = owner
  }

  /** Asks the route for this call's handler. It is called once, before any message is delivered. */
  open(route: { stream(call: Streaming): StreamHandler }): void {
    this.runHandler(() => {
      this.handler = route.stream(this)
    })
  }

  get path(): string {
    return this.head.path
  }

  get peer(): string {
    return this.owner.peer
  }

  get certificateName(): string | undefined {
    return this.owner.certificateName
  }

  /** The client's timeout in milliseconds. Despite the name, it is a duration, unlike `expiresAt`. */
  get deadline(): number | undefined {
    return this.head.timeoutMs
  }

  metadata(name: string): string | undefined {
    return this.head.fields.find((field) => field.name === name)?.value
  }

  /** Returns false if the call has ended, or if the handler should wait for `writable` before it sends more. */
  send(message: Uint8Array, tail?: Uint8Array | readonly Uint8Array[]): boolean {
    if (this.isOver || this.isAnswered) return false

    this.owner.sendStreamMessage(this, message, tail)
    // Charge what could not be sent at once to the memory budget. Sending may have ended the call, at a limit.
    if (this.unsentBytes > 0 && !this.isOver) this.ensureClaim().holdMessages(this.unsentBytes)

    this.awaitsWritable = this.unsentBytes > this.owner.streamUnsentBytesMax
    return !this.awaitsWritable
  }

  /** Returns false if the memory budget is used up. A call that has ended has nothing to wait for, and returns true. */
  maySend(): boolean {
    return this.isOver || this.ensureClaim().admitsMessage(this.onMemoryAvailable)
  }

  private ensureClaim(): MemoryClaim {
    this.claim ??= this.owner.claimResponse(this)
    return this.claim
  }

  /** Called when the call's HTTP/2 stream is closed. Gives its memory back to the budget. */
  closed(): void {
    this.claim?.release()
  }

  end(trailers?: Readonly<Record<string, string>>): void {
    this.setStatus(Code.ok, '', trailers)
  }

  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    this.setStatus(code, message, trailers)
  }

  /** The status is sent now, or by `sent` after the last queued message. */
  private setStatus(code: number, message: string, trailers: Readonly<Record<string, string>> | undefined): void {
    if (this.isOver || this.isAnswered) return

    this.isAnswered = true
    this.handler = noHandler
    this.code = code
    this.statusMessage = message
    this.trailers = trailers
    if (this.queued === undefined) this.owner.finish(this)
  }

  /** Called after each frame of this stream is written. */
  override sent(): void {
    this.claim?.holdMessages(this.unsentBytes)

    if (this.isAnswered) {
      // The status has been waiting for the queue to empty.
      if (this.queued === undefined) this.owner.finish(this)
      return
    }

    // A waiting handler resumes once the unsent bytes have fallen to half of their limit.
    if (this.awaitsWritable && this.unsentBytes * 2 <= this.owner.streamUnsentBytesMax) {
      this.awaitsWritable = false
      this.owner.becameWritable(this)
    }
  }

  /** Tells the handler that it may send again. The owner calls this after `becameWritable`, outside any handler. */
  notifyWritable(): void {
    if (!this.isOver && !this.isAnswered) this.runHandler(() => this.handler.writable?.())
  }

  /** Tells the handler that the connection, not the handler itself, has ended the call. */
  notifyCancelled(): void {
    const { handler } = this
    this.handler = noHandler
    this.runHandler(() => handler.cancelled?.())
  }

  protected override onMessage(message: Uint8Array): void {
    if (this.isAnswered) return
    this.head.counts.messagesReceived++
    this.runHandler(() => this.handler.message(message))
  }

  protected override onEnd(): void {
    if (!this.isAnswered) this.runHandler(() => this.handler.halfClosed?.())
  }

  protected override onFault(fault: MessageFault): void {
    if (!this.isAnswered) this.owner.rejectMessage(this, fault)
  }

  protected override onConsumed(): void {
    this.owner.bytesConsumed(this)
  }

  /** Runs a method of the handler. If it throws, the call fails. */
  private runHandler(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.owner.handlerThrew(this, error)
    }
  }
}
