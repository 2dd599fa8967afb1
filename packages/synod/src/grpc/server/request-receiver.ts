import { messagePrefixLength } from '../http2/stream.ts'
import { ErrorCode } from '../http2/frames.ts'
import { faultOfUnary, viewOf } from '../messages.ts'
import { Code } from '../status.ts'
import type { AnyCall, BackPressure, CallConnection } from './back-pressure.ts'
import { Call } from './call.ts'
import type { OpenCalls } from './open-calls.ts'
import { ReceivedPageRequest } from './page-request.ts'
import type { Head, RequestHead } from './request.ts'
import type { ResponseBacklog } from './response-backlog.ts'
import type { ServerContext } from './server-context.ts'
import { StreamCall } from './stream-call.ts'

const noBytes = Buffer.alloc(0)

/** Whether a complete request has another length than its `content-length` header announced. */
function contradictsContentLength({ head, dataLength }: Call): boolean {
  return head.contentLength !== undefined && head.contentLength !== dataLength
}

/**
 * Assembles the requests of one connection from their frames, checks them, and passes them to their handlers.
 *
 * `ServerConnection` calls `openCall` for the headers of a new HTTP/2 stream, and then `data` and `trailers`. The
 * parsed headers (`head`) put the request into one of four kinds:
 *
 * - A streaming call. Its messages go to its handler as they arrive.
 * - A unary call. It runs once its message is complete.
 * - A plain HTTP request, called a "page". It has no `route`, and runs once its body is complete.
 * - A request that must be refused. It has a `refusal` instead of a `route`, and its body is discarded.
 *
 * The first kind is a `StreamCall`, and the others are a `Call`.
 *
 * A unary request takes one of two paths:
 *
 *     in one frame, without a copy:  receiveUnaryData → acceptMessage → runOrDefer
 *     in several frames:             receiveUnaryData → bufferUnaryData … finishRequest → acceptMessage → runOrDefer
 *
 * Two objects limit the memory that a client can occupy. `pressure` buffers incomplete bodies (`collect`), and holds
 * back the rest of a large body until there is memory for it (`paceRequest`). `backlog` defers a complete unary call or
 * page while the client has too many unread responses.
 */
export class RequestReceiver {
  private readonly connection: CallConnection
  private readonly shared: ServerContext
  private readonly calls: OpenCalls
  private readonly pressure: BackPressure
  private readonly backlog: ResponseBacklog

  constructor(connection: CallConnection, shared: ServerContext, calls: OpenCalls) {
    this.connection = connection
    this.shared = shared
    this.calls = calls
    this.pressure = calls.pressure
    this.backlog = calls.backlog
  }

  /** Creates the call for a new stream. `endStream` means that the request consists of these headers alone. */
  openCall(streamId: number, head: RequestHead, endStream: boolean): void {
    const { connection, calls } = this
    const { streams, sender, lastReceivedAt } = connection
    const { route, refusal } = head

    // There are two limits. An overloaded server refuses the call from its headers alone, before any object is created.
    if (calls.refuseIfOverloaded(streamId, head, endStream)) return

    // Otherwise the call is counted, but it is not admitted if the open calls take too much memory.
    const isAdmitted = calls.admit(head)
    if (isAdmitted && route?.stream !== undefined) {
      const { messageBytesMax } = this.shared.limits
      const stream = new StreamCall(streamId, sender.initialStreamWindow, messageBytesMax, head, lastReceivedAt, calls)
      // `remoteClosed` says that the client has sent its last frame.
      stream.remoteClosed = endStream
      streams.set(streamId, stream)
      stream.open(route)
      // `arrive` passes received bytes to the stream. With no bytes, it only makes the stream notice `remoteClosed`.
      if (endStream) stream.arrive(noBytes, 0, 0)
      return
    }

    // A streaming call that was not admitted also becomes a `Call`, only in order to be failed.
    const call = new Call(streamId, sender.initialStreamWindow, head, lastReceivedAt, calls)
    call.remoteClosed = endStream
    streams.set(streamId, call)

    if (!isAdmitted) {
      connection.countLimitHit('open_calls')
      const otherCalls = streams.size - 1
      call.fail(Code.resourceExhausted, `too many open calls: this connection has ${otherCalls}`)
    } else if (refusal !== undefined) {
      if (refusal.limit !== undefined) connection.countLimitHit(refusal.limit)
      // A refusal with HTTP status 200 is a gRPC error, which is sent at once. Any other is a plain HTTP error, which
      // `finishRequest` sends when the whole request has arrived.
      if (refusal.httpStatus === 200) call.fail(refusal.code, refusal.message)
    }

    // A call that was failed above already has its response (`isAnswered`), and needs nothing more.
    if (endStream && !call.isAnswered) this.finishRequest(call)
  }

  /** Handles a second header list on a stream. It must be trailers that end the request, and its fields are ignored. */
  trailers(call: AnyCall, head: Head, endStream: boolean): void {
    if (!endStream || head.kind !== 'trailers') {
      this.connection.failStream(call, ErrorCode.protocolError)
      return
    }

    call.remoteClosed = true
    // For a streaming call, passing no bytes lets it notice that the client has finished sending.
    if (call.isStreaming) this.receiveStreamData(call, noBytes, 0, 0)
    else if (!call.isAnswered) this.finishRequest(call)
  }

  /** Handles the payload `bytes[from, to)` of a DATA frame. */
  data(call: AnyCall, bytes: Buffer, from: number, to: number, endStream: boolean): void {
    if (call.isAnswered) return
    if (call.isStreaming) {
      this.receiveStreamData(call, bytes, from, to)
      return
    }

    // `dataLength` counts all bytes, to compare them with `content-length`. `bodyLength` counts only the buffered ones.
    call.dataLength += to - from

    if (call.head.route !== undefined) {
      this.receiveUnaryData(call, bytes, from, to, endStream)
      return
    }

    // Without a route, the request is a page or will be refused. Only a page's body is kept.
    if (call.head.refusal === undefined) this.receivePageData(call, bytes, from, to)
    if (endStream && !call.isAnswered) this.finishRequest(call)
  }

  private receiveUnaryData(call: Call, bytes: Buffer, from: number, to: number, endStream: boolean): void {
    // A request that arrives in a single frame is handled in place, without a copy. `body` has the bytes of any earlier
    // frames. A gRPC message begins with a prefix of five bytes: a flag for compression, and the message's length.
    const isOnlyFrame = endStream && call.body === undefined
    if (isOnlyFrame && to - from >= messagePrefixLength) {
      this.acceptMessage(call, bytes, from, to)
      return
    }

    if (to > from) {
      const isAccepted = this.bufferUnaryData(call, bytes, from, to)
      if (!isAccepted) return
    }
    if (endStream) this.finishRequest(call)
  }

  /** Buffers a part of a unary request. Returns false if that has failed the call, for a limit or for a bad prefix. */
  private bufferUnaryData(call: Call, bytes: Buffer, from: number, to: number): boolean {
    if (!this.pressure.collect(call, bytes, from, to)) return false

    // The message's length is known as soon as its prefix has arrived, so it can be checked before the rest is sent.
    const { announcedLength } = call
    if (announcedLength === undefined) return true
    if (!this.checkPrefix(call, announcedLength, call.bodyLength, call.body?.[0])) return false

    this.pressure.paceRequest(call, announcedLength)
    return true
  }

  private receivePageData(call: Call, bytes: Buffer, from: number, to: number): void {
    if (to === from) return
    if (!this.pressure.collect(call, bytes, from, to)) return

    const bodyBytesMax = this.shared.pages?.bodyBytesMax ?? 0
    if (call.bodyLength > bodyBytesMax) {
      this.connection.countLimitHit('message_size')
      const message = `the request is larger than max (${call.bodyLength} vs. ${bodyBytesMax} bytes)`
      this.calls.pageWriter.sendHttpError(call, { httpStatus: 413, code: Code.resourceExhausted, message })
      return
    }

    // `paceRequest` needs the body's final length, to reserve memory. Without `content-length`, that must be guessed:
    // the body counts as empty until it has used half of its flow control window, and then as the largest allowed.
    // `arrived` is how much of that window the client has used.
    const hasUsedHalfOfWindow = call.arrived >= call.receiveWindow / 2
    const expectedLength = call.head.contentLength ?? (hasUsedHalfOfWindow ? bodyBytesMax : 0)
    this.pressure.paceRequest(call, Math.min(expectedLength, bodyBytesMax))
  }

  private receiveStreamData(call: StreamCall, bytes: Buffer, from: number, to: number): void {
    call.arrive(bytes, from, to)
    // The call may now hold an incomplete message. Count its bytes, and end the call if too many such bytes are held.
    this.pressure.recountReceiveBuffer(call)
    if (!call.isOver) this.pressure.endIfOverPartialLimit(call)
  }

  /** Called when the client has sent its whole request. */
  private finishRequest(call: Call): void {
    const { body } = call
    const { refusal } = call.head
    if (contradictsContentLength(call)) {
      this.connection.failStream(call, ErrorCode.protocolError)
    } else if (refusal !== undefined) {
      this.calls.pageWriter.sendHttpError(call, refusal)
    } else if (call.head.isPage) {
      if (this.backlog.mayRunRequest) this.runPage(call)
      else this.backlog.defer(call)
    } else if (body === undefined) {
      call.fail(Code.internal, 'the request has no message')
    } else if (call.bodyLength < messagePrefixLength) {
      call.fail(Code.internal, 'unexpected EOF: the request ends inside the prefix of its message')
    } else {
      this.acceptMessage(call, body, 0, call.bodyLength)
    }
  }

  /** Checks that a complete body is exactly one message, and runs it. The body is at least as long as a prefix. */
  private acceptMessage(call: Call, bytes: Buffer, from: number, to: number): void {
    // A request in a single frame has not passed through `finishRequest`, so this check is needed here too.
    if (contradictsContentLength(call)) {
      this.connection.failStream(call, ErrorCode.protocolError)
      return
    }

    // The message's length is in the prefix, after the one byte of the compression flag.
    const start = from + messagePrefixLength
    const announcedLength = messagePrefixLength + bytes.readUInt32BE(from + 1)
    if (!this.checkPrefix(call, announcedLength, to - from, bytes[from])) return
    if (from + announcedLength > to) {
      call.fail(
        Code.internal,
        `unexpected EOF: the request ends after ${to - start} of ${announcedLength - messagePrefixLength} bytes`,
      )
      return
    }

    this.runOrDefer(call, bytes, from, to)
  }

  /**
   * Returns true if the message is acceptable so far. Otherwise it fails the call. Both lengths include the prefix.
   * `compressed` is the prefix's first byte.
   */
  private checkPrefix(
    call: Call,
    announcedLength: number,
    arrivedLength: number,
    compressed: number | undefined,
  ): boolean {
    const fault = faultOfUnary(
      call.head,
      this.shared.limits.messageBytesMax,
      announcedLength,
      arrivedLength,
      compressed,
    )
    if (fault === undefined) return true
    if (fault.code === Code.resourceExhausted) this.connection.countLimitHit('message_size')
    call.fail(fault.code, fault.message, fault.trailers)
    return false
  }

  /** Runs or defers a complete request. `bytes[from, to)` is the message with its prefix. */
  private runOrDefer(call: Call, bytes: Buffer, from: number, to: number): void {
    if (this.backlog.mayRunRequest) {
      this.run(call, viewOf(bytes, from + messagePrefixLength, to))
      return
    }

    this.backlog.defer(call)
    // The frame's bytes will be reused, so a deferred request needs its own copy.
    if (call.body === undefined) this.pressure.collect(call, bytes, from, to)
  }

  /** Runs deferred requests for as long as the client has read enough responses. */
  runDeferred(): void {
    for (let call = this.backlog.takeDeferred(); call !== undefined; call = this.backlog.takeDeferred()) {
      if (call.head.isPage) this.runPage(call)
      else if (call.body !== undefined) this.run(call, viewOf(call.body, messagePrefixLength, call.bodyLength))
    }
  }

  private run(call: Call, message: Uint8Array): void {
    const { route, counts } = call.head
    if (route?.unary === undefined) throw new Error(`a unary call of ${call.path}, which is not there`)

    counts.messagesReceived++
    call.hasReachedHandler = true
    try {
      route.unary(call, message)
    } catch (error) {
      this.calls.handlerThrew(call, error)
    }
  }

  private runPage(call: Call): void {
    try {
      this.shared.pages?.answer(new ReceivedPageRequest(call, this.calls.pageWriter))
    } catch (error) {
      this.calls.handlerThrew(call, error)
    }
  }
}
