import { recognizeInAllCopies } from '../../core/index.ts'
import { messagePrefixLength, Stream } from '../http2/stream.ts'
import { Flag } from '../http2/frames.ts'
import { Code } from '../status.ts'

/** The error for a failed call. `code` is the gRPC status code. */
export class GrpcError extends Error {
  static {
    recognizeInAllCopies(this, 'GrpcError')
  }

  override readonly name = 'GrpcError'
  readonly code: number
  /** If false, no server can have acted on the call, so it is safe to retry even if it is not idempotent. */
  readonly mayHaveBeenSent: boolean
  /** The response trailers. The map is empty if the server sent none. */
  readonly trailers: ReadonlyMap<string, string>

  constructor(
    code: number,
    message: string,
    mayHaveBeenSent: boolean,
    trailers: ReadonlyMap<string, string> = new Map(),
  ) {
    super(message)
    this.code = code
    this.mayHaveBeenSent = mayHaveBeenSent
    this.trailers = trailers
  }
}

/** Options for one call. */
export interface CallOptions {
  /**
   * The timeout in milliseconds, which is also sent to the server. When it expires, the call fails with
   * `Code.deadlineExceeded`. By default there is no timeout.
   */
  readonly timeout?: number
  /** Request metadata. Names must be lowercase, and values must be printable ASCII. */
  readonly metadata?: Readonly<Record<string, string>>
}

/** Options for a unary call. */
export interface UnaryOptions extends CallOptions {
  /** Cancels the call with `Code.cancelled`. A server that has received the whole request may still act on it. */
  readonly signal?: AbortSignal | undefined
}

/** Values for the `mayHaveBeenSent` of a failure. The caller can safely retry any call that was `certainlyNotSent`. */
export const certainlyNotSent = false
export const possiblySent = true

/** The value of `mayHaveBeenSent` for a call that the server has answered, and so has certainly received. */
const wasSent = true

/**
 * The client's side of a unary call. The connection sends the request, passes the response's bytes to `collect`, and
 * finally calls `succeed` or `fail`, which settle the promise that `GrpcChannel.unary` returned. The base class holds
 * the HTTP/2 stream's ID and flow-control state.
 */
export class OutgoingCall extends Stream {
  override readonly isStreaming = false
  private readonly resolve: (message: Uint8Array) => void
  private readonly reject: (error: GrpcError) => void
  /** The response body so far. It starts with the message's prefix: a compressed flag (1 byte) and a length (4). */
  private readonly pieces: Buffer[] = []
  private bodyLength = 0
  /** Fails the call when its timeout expires. */
  timer: NodeJS.Timeout | undefined = undefined
  private removeAbortListener: (() => void) | undefined = undefined
  /** Whether the whole request has been written. */
  isSent = false
  /** The flags of the request's last frame. A unary request has only one message, so that frame ends the stream. */
  override lastFlags: number = Flag.endStream
  /** The response's HTTP status, which the connection sets when the headers arrive. */
  httpStatus: number | undefined = undefined

  constructor(resolve: (message: Uint8Array) => void, reject: (error: GrpcError) => void) {
    // The stream ID and the send window are 0 until the connection opens the call.
    super(0, 0)
    this.resolve = resolve
    this.reject = reject
  }

  /** Calls `abort` when the signal is aborted, unless the call has already ended. */
  listenForAbort(signal: AbortSignal, abort: () => void): void {
    signal.addEventListener('abort', abort)
    this.removeAbortListener = () => signal.removeEventListener('abort', abort)
  }

  private cancelTimerAndListener(): void {
    clearTimeout(this.timer)
    this.removeAbortListener?.()
  }

  /** The connection's `Sender` calls this when it has written the request's last byte. */
  override sent(): void {
    this.isSent = true
  }

  /** A server acts only on complete messages, so a request that was written only in part counts as not sent. */
  get mayHaveBeenSent(): boolean {
    return this.isSent
  }

  /** Keeps a copy of `bytes[from, to)`. Returns false if the response's message is longer than `lengthMax`. */
  collect(bytes: Buffer, from: number, to: number, lengthMax: number): boolean {
    this.bodyLength += to - from
    if (this.bodyLength > messagePrefixLength + lengthMax) return false
    if (to > from) this.pieces.push(Buffer.from(bytes.subarray(from, to)))
    return true
  }

  /** Called when the status is OK. Resolves with the response, or fails unless that is one uncompressed message. */
  succeed(): void {
    this.cancelTimerAndListener()

    const body = this.pieces.length === 1 ? this.pieces[0] : Buffer.concat(this.pieces)
    if (body === undefined || body.length < messagePrefixLength) {
      this.fail(Code.internal, 'the response has no message', wasSent)
      return
    }

    const isCompressed = body[0] !== 0
    const announcedLength = body.readUInt32BE(1)
    if (isCompressed) {
      this.fail(Code.internal, 'the response is compressed, but this client did not offer compression', wasSent)
    } else if (announcedLength !== body.length - messagePrefixLength) {
      this.fail(Code.internal, `the response has ${body.length} bytes, which does not match its prefix`, wasSent)
    } else {
      this.resolve(body.subarray(messagePrefixLength))
    }
  }

  fail(code: number, message: string, mayHaveBeenSent: boolean, trailers?: ReadonlyMap<string, string>): void {
    this.cancelTimerAndListener()
    this.reject(new GrpcError(code, message, mayHaveBeenSent, trailers))
  }
}
