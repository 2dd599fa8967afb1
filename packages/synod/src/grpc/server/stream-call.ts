import { tenthsOf } from '../counters.ts'
import type { Streaming, StreamHandler } from './handler.ts'
import type { MemoryClaim } from './memory-budget.ts'
import { MessageStream, type MessageFault } from '../messages.ts'
import type { RequestHead } from './request.ts'
import { Code } from '../status.ts'

/** What a stream needs from its connection. */
export interface StreamCallOwner {
  readonly peer: string
  readonly certificateName: string | undefined
  readonly streamUnsentBytesMax: number
  /** Sends or queues a message of this call. `tail` is appended to it without being copied. */
  sendOn(call: StreamCall, message: Uint8Array, tail?: Uint8Array | readonly Uint8Array[]): void
  /** Called when all messages have been sent, so that the status can follow. */
  finish(call: StreamCall): void
  /** Called when the handler has consumed bytes that were held back. */
  bytesConsumed(call: StreamCall): void
  /** Called when the handler has thrown. */
  failed(call: StreamCall, error: unknown): void
  /** The handler can send again. The connection calls its `writable` later, not from within this call. */
  becameWritable(call: StreamCall): void
  /** Called when the client has sent a message that must be rejected. */
  rejectMessage(call: StreamCall, fault: MessageFault): void
  /** Creates the object through which the call's unsent messages are charged to the server's memory budget. */
  claimResponse(call: StreamCall): MemoryClaim
}

/** The handler before the route has returned its own, and after the call has ended. */
const noHandler: StreamHandler = { message: () => {} }

/**
 * The server's side of a streaming call. `RequestReceiver` creates it, and the route sees it as a `Streaming`. It
 * passes the client's messages to the route's `handler`, and sends through the connection's `OpenCalls` (its `owner`).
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
  /** Memory for the unsent messages; created when it is first needed. */
  private claim: MemoryClaim | undefined = undefined
  private readonly onMemoryAvailable = (): void => this.owner.becameWritable(this)
  headersSent = false
  /** How much of the receive buffer (`reservedBytes`) the connection has already counted toward its limits. */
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

  /** Calls the route's handler. Messages follow. */
  open(route: { stream(call: Streaming): StreamHandler }): void {
    this.guard(() => {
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

    this.owner.sendOn(this, message, tail)
    if (this.unsentBytes > 0 && !this.isOver) this.memory.holdMessages(this.unsentBytes)

    this.awaitsWritable = this.unsentBytes > this.owner.streamUnsentBytesMax
    return !this.awaitsWritable
  }

  /** Returns false if the handler should wait for `writable`. An ended call has nothing to wait for. */
  maySend(): boolean {
    return this.isOver || this.memory.admitsMessage(this.onMemoryAvailable)
  }

  private get memory(): MemoryClaim {
    this.claim ??= this.owner.claimResponse(this)
    return this.claim
  }

  /** Called when the stream is closed. */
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

  /** Called after each frame of this stream is written. A waiting handler resumes at half of the unsent limit. */
  override sent(): void {
    this.claim?.holdMessages(this.unsentBytes)

    if (this.isAnswered) {
      if (this.queued === undefined) this.owner.finish(this)
    } else if (this.awaitsWritable && this.unsentBytes * 2 <= this.owner.streamUnsentBytesMax) {
      this.awaitsWritable = false
      this.owner.becameWritable(this)
    }
  }

  /** The connection calls this when it is safe to call the handler. */
  notifyWritable(): void {
    if (!this.isOver && !this.isAnswered) this.guard(() => this.handler.writable?.())
  }

  /** Tells the handler that the connection, not the handler itself, has ended the call. */
  notifyCancelled(): void {
    const { handler } = this
    this.handler = noHandler
    this.guard(() => handler.cancelled?.())
  }

  protected override onMessage(message: Uint8Array): void {
    if (this.isAnswered) return
    this.head.counts.messagesReceived++
    this.guard(() => this.handler.message(message))
  }

  protected override onEnd(): void {
    if (!this.isAnswered) this.guard(() => this.handler.halfClosed?.())
  }

  protected override onFault(fault: MessageFault): void {
    if (!this.isAnswered) this.owner.rejectMessage(this, fault)
  }

  protected override onConsumed(): void {
    this.owner.bytesConsumed(this)
  }

  /** Runs a method of the handler. If it throws, the call fails. */
  private guard(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.owner.failed(this, error)
    }
  }
}
