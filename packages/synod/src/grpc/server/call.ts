import { tenthsOf } from '../counters.ts'
import { messagePrefixLength, Stream } from '../http2/stream.ts'
import { defaultWindow } from '../http2/frames.ts'
import type { Unary } from './handler.ts'
import { needsReservation, type MemoryClaim } from './memory-budget.ts'
import type { RequestHead } from './request.ts'

/** What a call needs from its connection. `OpenCalls` implements it. */
export interface CallOwner {
  readonly peer: string
  readonly certificateName: string | undefined
  /** Sends the response, or queues it. */
  sendResponse(call: Call, message: Uint8Array, tail?: readonly Uint8Array[]): void
  /** Ends the call with an error status. */
  failCall(call: Call, code: number, message: string, trailers: Readonly<Record<string, string>> | undefined): void
  /** Called when the whole response has been written. */
  responseWritten(call: Call): void
  /** A streamed response can be written again. Its writer is notified later, not from within this call. */
  becameWritable(call: Call): void
  /** Creates the object through which the response is charged to the server's memory budget. */
  claimResponse(call: Call): MemoryClaim
  /** Called when the handler, or one of its listeners, has thrown. */
  handlerThrew(call: Call, error: unknown): void
}

/**
 * The server's side of a unary call: its HTTP/2 stream, the part of the request received so far, and the state of its
 * response. A handler sees it as a `Unary`. This class also carries plain HTTP requests, which are called "pages".
 *
 * A call normally becomes `isAnswered` when its handler responds, and then `isOver`, a field of `Stream`, when the
 * response has been written and the stream is closed. A call that is over without being answered was canceled.
 */
export class Call extends Stream implements Unary {
  /** The parsed request headers. */
  readonly head: RequestHead
  /** The deadline, as a `performance.now()` time. */
  readonly expiresAt: number | undefined
  override readonly isStreaming = false
  private readonly owner: CallOwner
  /** When the call arrived, in tenths of a millisecond. */
  readonly began: number
  /** Whether the call has a response, which may not have been sent completely yet. */
  isAnswered = false
  /** Whether the handler has received the call. */
  hasReachedHandler = false
  /** For a page, the gRPC status code under which the metrics count it, since they know no HTTP statuses. */
  pageGrpcCode: number | undefined = undefined
  /** Called once, when the stream is closed. */
  onClose: (() => void) | undefined = undefined
  /** Called once, when the stream is closed, unless the handler has responded. */
  private cancelListener: (() => void) | undefined = undefined
  /** Set while a plain HTTP response is being written in parts, by a writer that pauses if too much is unsent. */
  streamedPage:
    | {
        /** Whether the writer was told to wait. */
        isWaiting: boolean
        /** Tells the writer to continue. */
        readonly writable: () => void
      }
    | undefined = undefined
  /**
   * The server has a memory budget, from which a call reserves bytes through a _claim_. Only a request that exceeds its
   * flow-control window needs a claim.
   */
  requestClaim: MemoryClaim | undefined = undefined
  /** The response's claim on the server's memory budget. See `memory`. */
  responseClaim: MemoryClaim | undefined = undefined

  /**
   * A buffer whose first `bodyLength` bytes are the request so far, including the message's prefix. It stays undefined
   * for a request that arrives in one frame and runs at once.
   */
  body: Buffer | undefined = undefined
  bodyLength = 0
  /** The length of all DATA so far, to be compared with `content-length`. */
  dataLength = 0

  constructor(id: number, sendWindow: number, head: RequestHead, arrivedAt: number, owner: CallOwner) {
    super(id, sendWindow)
    this.head = head
    this.began = tenthsOf(arrivedAt)
    this.expiresAt = head.timeoutMs === undefined ? undefined : arrivedAt + head.timeoutMs
    this.owner = owner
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

  /** Frees the call's memory and notifies its listeners. The owner calls this when the stream is closed. */
  closed(): void {
    this.requestClaim?.release()
    this.responseClaim?.release()
    try {
      this.onClose?.()
      this.cancelListener?.()
    } catch (error) {
      this.owner.handlerThrew(this, error)
    }
  }

  /** The response's claim, created on first use. If the call has already ended, the claim comes back released. */
  get memory(): MemoryClaim {
    if (this.responseClaim === undefined) {
      this.responseClaim = this.owner.claimResponse(this)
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
        this.owner.handlerThrew(this, error)
      }
    })
  }

  respond(message: Uint8Array, tail?: readonly Uint8Array[]): void {
    // An expired call gets no response here, because the connection's timer ends it with DEADLINE_EXCEEDED.
    if (this.isAnswered || this.isOver || this.isExpired) return
    this.isAnswered = true
    this.cancelListener = undefined
    this.owner.sendResponse(this, message, tail)
  }

  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void {
    if (this.isAnswered || this.isOver || this.isExpired) return
    this.cancelListener = undefined
    this.owner.failCall(this, code, message, trailers)
  }

  /** The connection's `Sender` calls this when it has written all queued bytes of the response. */
  override sent(): void {
    const { streamedPage } = this

    if (streamedPage === undefined) {
      this.owner.responseWritten(this)
      return
    }

    // A streamed response is not complete yet, but its writer may continue.
    if (!streamedPage.isWaiting) return
    streamedPage.isWaiting = false
    this.owner.becameWritable(this)
  }

  /** Tells the writer of a streamed response to continue. The owner calls this some time after `becameWritable`. */
  notifyWritable(): void {
    if (!this.isOver) this.streamedPage?.writable()
  }

  /** Appends `bytes[from, to)` to the body, and returns by how many bytes the body's buffer grew. */
  collect(bytes: Buffer, from: number, to: number): number {
    const length = this.bodyLength + to - from
    const capacity = this.body?.length ?? 0
    if (length > capacity) this.growBody(capacity, length)

    if (this.body !== undefined) bytes.copy(this.body, this.bodyLength, from, to)
    this.bodyLength = length
    return (this.body?.length ?? 0) - capacity
  }

  /**
   * Replaces the body's buffer, which has `capacity` bytes, with one that has at least `neededLength`.
   *
   * Allocating the announced length at once would save copies, but a client could then announce much and send little.
   * So the buffer at most doubles, unless more bytes have really arrived, or the message's memory is reserved.
   */
  private growBody(capacity: number, neededLength: number): void {
    // A claim alone does not show that its reservation was granted. But until it is, the client cannot send more than
    // `defaultWindow` bytes. A page is excluded, because it has no gRPC prefix to announce its length.
    const isReserved = neededLength > defaultWindow && this.requestClaim !== undefined && !this.head.isPage
    const capacityMax = isReserved ? Infinity : capacity * 2
    const wanted = Math.min(capacityMax, this.announcedLength ?? neededLength)

    const larger = Buffer.allocUnsafeSlow(Math.max(neededLength, wanted))
    this.body?.copy(larger, 0, 0, this.bodyLength)
    this.body = larger
  }

  /**
   * The length that the whole body will have, or undefined until the message's prefix has arrived. The prefix is one
   * byte for compression, followed by the message's length.
   */
  get announcedLength(): number | undefined {
    if (this.body === undefined || this.bodyLength < messagePrefixLength) return undefined
    return messagePrefixLength + this.body.readUInt32BE(1)
  }
}
