import { isInstance } from '../../core/index.ts'
import { secondsSince } from '../counters.ts'
import { ErrorCode } from '../http2/frames.ts'
import type { MessageFault } from '../messages.ts'
import { Code } from '../status.ts'
import { addressOf, certificateNameOf } from './address.ts'
import { Answers, type Trailers } from './answers.ts'
import { BackPressure, type AnyCall, type CallConnection } from './back-pressure.ts'
import type { Call, CallOwner } from './call.ts'
import type { MemoryClaim } from './memory-budget.ts'
import { ConnectionLoad } from './overload.ts'
import { PageWriter } from './page-writer.ts'
import type { RequestHead } from './request.ts'
import { ResponseBacklog } from './response-backlog.ts'
import type { ServerContext } from './server-context.ts'
import type { StreamCall, StreamCallOwner } from './stream-call.ts'

/**
 * The open calls of one server connection: writes their responses, and ends and counts them.
 *
 * Each call has its own HTTP/2 stream. It is counted by `admit`, and then responds through the interface for its kind:
 *
 * - `CallOwner` for a unary gRPC call, which has one response message.
 * - `StreamCallOwner` for a streaming gRPC call, which has any number of them.
 *
 * A plain HTTP request, which is called a "page", is counted and ended here too, but `pageWriter` writes its response.
 *
 * A gRPC response consists of headers, messages, and trailers with the status. Its HTTP status is 200 even for an
 * error. Each response is reported to `connection.countResponse`. The connection limits the rate of the client's
 * control frames, and allows a few more for each response.
 *
 * A call can end in these ways:
 *
 *                          unary call or page    streaming call
 *     normally             responseWritten       finish
 *     with an error        failCall              abort
 *     in mid-response      resetCall             resetCall
 *
 * All of them lead to `close`, which removes the call. If the connection is lost, `cancelAll` does that instead. A call
 * `isAnswered` once it has a response, which may still be queued, and `isOver` once it has been removed.
 */
export class OpenCalls implements CallOwner, StreamCallOwner {
  readonly peer: string
  readonly certificateName: string | undefined
  /** Limits the memory of this connection's open calls and their requests. */
  readonly pressure: BackPressure
  /** Limits the memory of the responses that the client has yet to read. */
  readonly backlog: ResponseBacklog
  readonly pageWriter: PageWriter
  private readonly connection: CallConnection
  /** What all connections of the server share, such as its limits, its memory budget and its counters. */
  private readonly shared: ServerContext
  private readonly onIdle: () => void
  private readonly headerWriter: Answers
  /** Lets `expireOverdue` skip its search when no call has a deadline. */
  private callsWithDeadline = 0
  /**
   * The number of open calls to methods that may be refused under overload. The route of such a method has an
   * `overloadRefusal`, which is the error to send.
   */
  private refusableCalls = 0
  /** How those calls have ended recently. */
  private readonly load = new ConnectionLoad()
  /** The calls whose handlers were waiting to send, and have yet to be told that they may continue. */
  private readonly writableCalls: AnyCall[] = []

  /** `onIdle` is called whenever the last open call has ended. */
  constructor(connection: CallConnection, shared: ServerContext, onIdle: () => void) {
    this.connection = connection
    this.shared = shared
    this.onIdle = onIdle
    this.peer = addressOf(connection.socket)
    this.certificateName = certificateNameOf(connection.socket)
    this.headerWriter = new Answers(connection.sender, connection.encoder)

    const account = shared.budget.account()
    this.pressure = new BackPressure(connection, shared, this, account)
    this.backlog = new ResponseBacklog(connection, shared, this, account)
    this.pageWriter = new PageWriter(connection, this.headerWriter, this.backlog, (call) => this.responseWritten(call))
  }

  /**
   * Refuses a new call from its headers alone if the server is overloaded. Returns true if it did, and false if the
   * caller should create the call. This must be cheap, because a server whose clients retry refuses several calls for
   * each one that it serves. `endStream` says whether the client has already sent its whole request.
   */
  refuseIfOverloaded(streamId: number, { route, timeoutMs, counts }: RequestHead, endStream: boolean): boolean {
    const { connection, shared } = this
    const refusal = route?.overloadRefusal
    if (refusal === undefined) return false

    // A client that makes one call at a time is never refused. It does not cause the overload, and would rarely be
    // served if it had to compete with clients that make many calls at once.
    if (this.refusableCalls === 0) return false
    if (!shared.overload.refuses(this.load, timeoutMs, refusal.timeoutMaxMs ?? Infinity, connection.lastReceivedAt))
      return false

    // Count it as a call that started and ended at once.
    shared.counts.streamsOpened++
    counts.started++
    counts.ended(Code.resourceExhausted, /* seconds */ 0)
    connection.countLimitHit('open_calls')

    this.headerWriter.status(streamId, 200, Code.resourceExhausted, refusal.message, refusal.trailers)
    connection.countResponse()
    if (!endStream) this.declineRest(streamId)
    return true
  }

  /**
   * Counts a new call, for the whole server (`shared.counts`) and for its method (`head.counts`). `head` is the
   * request's parsed headers. Returns false if the caller must fail the call for lack of memory.
   */
  admit(head: RequestHead): boolean {
    this.shared.counts.streamsOpened++
    this.shared.counts.streamsOpen++
    head.counts.started++

    if (head.timeoutMs !== undefined) this.callsWithDeadline++
    if (head.route?.overloadRefusal !== undefined) {
      this.refusableCalls++
      this.shared.overload.opened()
    }

    return this.pressure.admit(head)
  }

  /**
   * Sends or queues a unary response. It consists of `message` and then the parts in `tail`, which are not copied.
   * `responseWritten` follows once it has been written.
   */
  sendResponse(call: Call, message: Uint8Array, tail?: readonly Uint8Array[]): void {
    const tailLength = tail?.reduce((sum, part) => sum + part.length, 0) ?? 0
    // `holdResponse` charges the response to the memory budget, which may abort the call.
    const wasAborted = !this.backlog.holdResponse(call, message.length + tailLength)
    if (wasAborted) return

    call.head.counts.messagesSent++
    this.headerWriter.headers(call.id)
    if (tail === undefined) this.connection.sender.message(call, message)
    else this.connection.sender.parts(call, message, tail)
    this.backlog.afterUnaryResponse()
  }

  /** Ends a call whose response has been written completely. */
  responseWritten(call: Call): void {
    // Only a page has a `pageGrpcCode`, the status under which it is counted. A gRPC call still needs its trailers.
    const isGrpc = call.pageGrpcCode === undefined
    if (isGrpc) this.headerWriter.okStatus(call.id)
    this.connection.countResponse()
    this.close(call, call.pageGrpcCode ?? Code.ok)
  }

  /** Fails a unary call or a page. A gRPC call gets a single header list, which serves as headers and trailers. */
  failCall(call: Call, code: number, message: string, trailers: Trailers): void {
    if (call.head.isPage) {
      const httpStatus = code === Code.resourceExhausted ? 429 : 500
      this.pageWriter.sendHttpError(call, { httpStatus, code, message })
      return
    }

    // Unless the caller gives trailers, the route may supply some, such as whether the request can have had an effect.
    const statusTrailers = trailers ?? call.head.route?.trailers?.(call.hasReachedHandler)
    this.headerWriter.status(call.id, 200, code, message, statusTrailers)
    call.isAnswered = true
    this.connection.countResponse()
    this.close(call, code)
    this.connection.scheduleFlush()
  }

  handlerThrew(call: AnyCall, error: unknown): void {
    this.shared.log.error('a handler failed', { path: call.path, peer: this.peer, error })
    if (call.isStreaming) this.abort(call, Code.internal, 'internal error')
    else call.fail(Code.internal, 'internal error')
  }

  get streamUnsentBytesMax(): number {
    return this.shared.limits.streamUnsentBytesMax
  }

  /** Sends one message of a streaming call. The response headers precede the first one. */
  sendStreamMessage(call: StreamCall, message: Uint8Array, tail?: Uint8Array | readonly Uint8Array[]): void {
    call.head.counts.messagesSent++
    this.connection.countResponse()

    if (!call.headersSent) this.headerWriter.headers(call.id)
    call.headersSent = true
    if (tail === undefined || isInstance(tail, Uint8Array)) this.connection.sender.message(call, message, tail)
    else this.connection.sender.parts(call, message, tail)
    this.backlog.afterStreamOutput(call)
  }

  /** Sends the status that is stored in a streaming call, and closes the call. */
  finish(call: StreamCall): void {
    const { headersSent, code, trailers } = call
    // The usual ending, a plain OK after some messages, has a cached frame.
    if (headersSent && code === Code.ok && trailers === undefined) this.headerWriter.okStatus(call.id)
    else {
      // If no headers have been sent, the list with the status serves as the headers too.
      const httpStatus = headersSent ? undefined : 200
      this.headerWriter.status(call.id, httpStatus, code, call.statusMessage, trailers)
    }

    this.connection.countResponse()
    this.close(call, code)
    this.connection.scheduleFlush()
  }

  /** Notes that the call's handler may send again. It is told during the next flush, by `notifyWritableCalls`. */
  becameWritable(call: AnyCall): void {
    this.writableCalls.push(call)
    this.connection.scheduleFlush()
  }

  /** Calls the handlers that may send again. It must not run inside a handler. */
  notifyWritableCalls(): void {
    // A handler that sends may add its call to the list again.
    while (this.writableCalls.length > 0) {
      const calls = this.writableCalls.splice(0)
      for (const call of calls) call.notifyWritable()
    }
  }

  /** Creates the claim through which a call reserves memory for its response from the server's budget. */
  claimResponse(call: AnyCall): MemoryClaim {
    return this.backlog.claimResponse(call)
  }

  /** The handler of a streaming call has consumed buffered bytes, so the client may send more. */
  bytesConsumed(call: StreamCall): void {
    this.pressure.recountReceiveBuffer(call)
    this.connection.replenishWindow(call)
    this.connection.scheduleFlush()
  }

  /** Called when a streaming call has received a message that must be rejected. */
  rejectMessage(call: StreamCall, { code, message }: MessageFault): void {
    if (code === Code.resourceExhausted) this.connection.countLimitHit('message_size')
    this.abort(call, code, message)
  }

  /**
   * Aborts a streaming call, drops its queued messages, and tells its handler. The client normally gets the status. If
   * it has received only part of a message, no status can follow, and the call is reset instead.
   */
  abort(call: StreamCall, code: number, message: string): void {
    if (call.isOver) return

    // `queuedOffset` is the number of bytes of the first queued message that have been written.
    const isBetweenMessages = call.queuedOffset === 0
    if (isBetweenMessages) {
      this.connection.sender.abandon(call)
      call.isAnswered = true
      call.code = code
      call.statusMessage = message
      call.trailers = undefined
      this.finish(call)
    } else {
      this.resetCall(call, code)
    }

    call.notifyCancelled()
  }

  /** Ends a call whose response has begun. Only RST_STREAM can tell the client that the rest is missing. */
  resetCall(call: AnyCall, code: number): void {
    this.connection.sendRstStream(call.id, resetCodeOf(call))
    // `remoteClosed` means that the client has finished sending. If it has not, its frames in flight must be ignored.
    // Setting the flag keeps `close` from sending a second RST_STREAM.
    if (!call.remoteClosed) this.connection.rememberClosed(call.id)
    call.remoteClosed = true
    this.close(call, code)
    this.connection.scheduleFlush()
  }

  /** Ends the calls whose deadline has passed. */
  expireOverdue(now: number): void {
    if (this.callsWithDeadline === 0) return
    for (const call of this.connection.streams.values())
      if (call.expiresAt !== undefined && call.expiresAt <= now) this.expire(call)
  }

  /** Ends an overdue call with DEADLINE_EXCEEDED. A unary call whose response is partly sent can only be reset. */
  private expire(call: AnyCall): void {
    const message = 'context deadline exceeded'
    if (call.isStreaming) this.abort(call, Code.deadlineExceeded, message)
    else if (call.isAnswered) this.resetCall(call, Code.deadlineExceeded)
    else this.failCall(call, Code.deadlineExceeded, message, undefined)
  }

  /** Removes a call from the connection, and counts it under the gRPC status `code`. */
  close(call: AnyCall, code: number): void {
    // Drop whatever the call still has queued.
    this.connection.sender.abandon(call)
    if (call.isOver) return

    this.markEnded(call, code)
    this.connection.streams.delete(call.id)
    if (!call.remoteClosed) this.declineRest(call.id)
    if (this.connection.streams.size === 0) this.onIdle()
  }

  /**
   * Tells the client to stop sending a request whose response is already complete. This is not an error (RFC 9113
   * §8.1).
   */
  private declineRest(streamId: number): void {
    this.connection.sendRstStream(streamId, ErrorCode.noError)
    this.connection.rememberClosed(streamId)
  }

  /** Ends every call, because the connection is lost. */
  cancelAll(): void {
    const { streams, sender } = this.connection
    for (const call of streams.values()) {
      streams.delete(call.id)
      sender.abandon(call)
      this.markEnded(call, Code.cancelled)
      if (call.isStreaming) call.notifyCancelled()
    }
    this.backlog.dropDeferred()
    this.shared.overload.closed(this.load)
  }

  /** Undoes `admit`, and frees the call's memory. */
  private markEnded(call: AnyCall, code: number): void {
    const seconds = secondsSince(call.began)
    const hasDeadline = call.head.timeoutMs !== undefined

    call.isOver = true
    this.shared.counts.streamsOpen--
    call.head.counts.ended(code, seconds)
    if (hasDeadline) this.callsWithDeadline--
    if (call.head.route?.overloadRefusal !== undefined) {
      this.refusableCalls--
      this.shared.overload.ended(this.load, code, hasDeadline, 1000 * seconds)
    }

    this.pressure.release(call)
    if (!call.isStreaming) call.body = undefined
    call.closed()
  }
}

/**
 * The error code with which a call is reset in mid-response. Clients take CANCEL as an invitation to try again, and
 * etcd's Go client does so even for a write, which would then be applied twice. So CANCEL is only for reads, and for
 * streams, which their clients resume. See "A write is never repeated" in docs/concepts/guarantees.md.
 */
function resetCodeOf({ isStreaming, head: { route } }: AnyCall): number {
  const isRead = route?.unary !== undefined && route.isReadOnly === true
  return isStreaming || isRead ? ErrorCode.cancel : ErrorCode.internalError
}
