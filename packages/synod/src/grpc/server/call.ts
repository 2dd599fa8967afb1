import { tenthsOf } from '../counters.ts'
import { messagePrefixLength, Stream } from '../http2/flow.ts'
import { defaultWindow } from '../http2/frames.ts'
import type { Unary } from './handler.ts'
import { needsReservation, type MemoryClaim } from './memory-budget.ts'
import type { RequestHead } from './request.ts'

/** What a call needs from its connection. */
export interface Answering {
  readonly peer: string
  readonly certificateName: string | undefined
  /** Sends the response, or queues it. */
  answer(call: Call, message: Uint8Array, tail?: readonly Uint8Array[]): void
  /** Ends the call with an error status. */
  refuseCall(call: Call, code: number, message: string, trailers: Readonly<Record<string, string>> | undefined): void
  /** Called when the whole response has been written. */
  answered(call: Call): void
  /** A streamed response can be written again. Its writer is notified later, not from within this call. */
  becameWritable(call: Call): void
  /** Creates the object through which the response is charged to the server's memory budget. */
  claimResponse(call: Call): MemoryClaim
  /** Called when the handler, or one of its listeners, has thrown. */
  failed(call: Call, error: unknown): void
}

/**
 * The server's side of a unary call: its stream, the part of the request received so far, and its response's state.
 * `RequestReceiver` creates it, and a handler sees it as a `Unary`. It also carries a plain HTTP request (a "page").
 */
export class Call extends Stream implements Unary {
  /** The parsed request headers. */
  readonly head: RequestHead
  /** The deadline, as a `performance.now()` time. */
  readonly expiresAt: number | undefined
  override readonly isStreaming = false
  private readonly connection: Answering
  /** When the call arrived, in tenths of a millisecond. */
  readonly began: number
  /** Whether the call has a response, which may not have been sent completely yet. */
  isAnswered = false
  /** Whether the handler has received the call. */
  isTaken = false
  /** For a call that got a plain HTTP response, the gRPC code under which it is counted. */
  plainCode: number | undefined = undefined
  /** Called once, when the stream is closed. */
  onClose: (() => void) | undefined = undefined
  /** Called once, when the stream is closed, unless the handler has responded. */
  private cancelListener: (() => void) | undefined = undefined
  /**
   * Set while a page's response is being written in parts. `isWaiting` says that the writer was told to wait, and
   * `writable` tells it to continue.
   */
  parts: { isWaiting: boolean; readonly writable: () => void } | undefined = undefined
  /** The call's claims on the server's memory budget. A request needs one only if it exceeds the initial window. */
  requestClaim: MemoryClaim | undefined = undefined
  responseClaim: MemoryClaim | undefined = undefined

  /**
   * A buffer whose first `bodyLength` bytes are the request so far, including the message's prefix. It stays undefined
   * for a request that arrives in one frame and runs at once.
   */
  body: Buffer | undefined = undefined
  bodyLength = 0
  /** The length of all DATA so far, to be compared with `content-length`. */
  dataLength = 0

  constructor(id: number, sendWindow: number, head: RequestHead, arrivedAt: number, connection: Answering) {
    super(id, sendWindow)
    this.head = head
    this.began = tenthsOf(arrivedAt)
    this.expiresAt = head.timeoutMs === undefined ? undefined : arrivedAt + head.timeoutMs
    this.connection = connection
  }

  get path(): string {
    return this.head.path
  }

  get peer(): string {
    return this.connection.peer
  }

  get certificateName(): string | undefined {
    return this.connection.certificateName
  }

  metadata(name: string): string | undefined {
    return this.head.fields.find((field) => field.name === name)?.value
  }

  /** The client's timeout in milliseconds. Despite the name, it is a duration, unlike `expiresAt`. */
  get deadline(): number | undefined {
    return this.head.timeoutMs
  }

  get timeLeft(): number | undefined {
    return this.expiresAt === undefined ? undefined : this.expiresAt - performance.now()
  }

  get cancelled(): boolean {
    return (this.isOver && !this.isAnswered) || this.isExpired
  }

  private get isExpired(): boolean {
    return this.expiresAt !== undefined && performance.now() >= this.expiresAt
  }

  onCancel(listener: () => void): void {
    this.cancelListener = listener
  }

  /** Called when the stream is closed. */
  closed(): void {
    this.requestClaim?.release()
    this.responseClaim?.release()
    try {
      this.onClose?.()
      this.cancelListener?.()
    } catch (error) {
      this.connection.failed(this, error)
    }
  }

  /** The response's claim, created on first use. If the call has already ended, the claim comes back released. */
  get memory(): MemoryClaim {
    if (this.responseClaim === undefined) {
      this.responseClaim = this.connection.claimResponse(this)
      if (this.isOver) this.responseClaim.release()
    }
    return this.responseClaim
  }

  /** Returns true if the response may be built now. Otherwise `granted` is called once its memory is reserved. */
  reserve(bytes: number, granted: () => void): boolean {
    if (!needsReservation(bytes)) return true
    return this.memory.reserveResponse(bytes, () => {
      try {
        granted()
      } catch (error) {
        this.connection.failed(this, error)
      }
    })
  }

  respond(message: Uint8Array, tail?: readonly Uint8Array[]): void {
    // An expired call gets no response here, because the connection's timer ends it with DEADLINE_EXCEEDED.
    if (this.isAnswered || this.isOver || this.isExpired) return
    this.isAnswered = true
    this.cancelListener = undefined
    this.connection.answer(this, message, tail)
  }

  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    if (this.isAnswered || this.isOver || this.isExpired) return
    this.cancelListener = undefined
    this.connection.refuseCall(this, code, message, trailers)
  }

  /** The connection's `Sender` calls this when it has written all queued bytes of the response. */
  override sent(): void {
    const { parts } = this

    if (parts === undefined) {
      this.connection.answered(this)
      return
    }

    // A streamed response is not complete yet, but its writer may continue.
    if (!parts.isWaiting) return
    parts.isWaiting = false
    this.connection.becameWritable(this)
  }

  notifyWritable(): void {
    if (!this.isOver) this.parts?.writable()
  }

  /**
   * Buffers part of the body, and returns how much the buffer grew. It grows with the bytes received, not with the
   * announced length, so a client cannot make the server allocate more than about twice what it sends. The exception
   * is a request that has outgrown the initial window, which it can do only once its memory is reserved.
   */
  collect(bytes: Buffer, from: number, to: number): number {
    const length = this.bodyLength + to - from
    const capacity = this.body?.length ?? 0
    if (length > capacity) {
      const isReserved = length > defaultWindow && this.requestClaim !== undefined && !this.head.isPage
      const capacityMax = isReserved ? Infinity : capacity * 2
      const wanted = Math.min(capacityMax, this.announcedLength ?? length)
      const larger = Buffer.allocUnsafeSlow(Math.max(length, wanted))
      this.body?.copy(larger, 0, 0, this.bodyLength)
      this.body = larger
    }

    if (this.body !== undefined) bytes.copy(this.body, this.bodyLength, from, to)
    this.bodyLength = length
    return (this.body?.length ?? 0) - capacity
  }

  /** The length of the prefix and the message, or undefined until the prefix has arrived. */
  get announcedLength(): number | undefined {
    if (this.body === undefined || this.bodyLength < messagePrefixLength) return undefined
    return messagePrefixLength + this.body.readUInt32BE(1)
  }
}
