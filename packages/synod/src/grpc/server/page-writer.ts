import { Flag, FrameType } from '../http2/frames.ts'
import { Code, encodeMessage } from '../status.ts'
import type { Answers } from './answers.ts'
import type { CallConnection } from './back-pressure.ts'
import type { Call } from './call.ts'
import type { PageRequestOwner } from './page-request.ts'
import type { Refusal } from './request.ts'
import type { ResponseBacklog } from './response-backlog.ts'

/**
 * Writes one connection's responses to plain HTTP requests, which are called "pages". Unlike a gRPC response, a page
 * has no trailers, so its last DATA frame ends the stream. A call's `lastFlags` are the flags for that frame.
 *
 * A page is sent either whole (`answerPage`), or in parts (`beginPage`, `writePart` and `endPage`). In both cases,
 * `headerWriter` writes the headers, and `connection.sender` sends the body. It queues the bytes that the client is not
 * ready for, and `backlog` limits the memory of those queues.
 */
export class PageWriter implements PageRequestOwner {
  private readonly connection: CallConnection
  private readonly headerWriter: Answers
  private readonly backlog: ResponseBacklog
  /** Ends the call. It is needed only if no body bytes are left to send, because the sender ends the call otherwise. */
  private readonly responseWritten: (call: Call) => void

  constructor(
    connection: CallConnection,
    headerWriter: Answers,
    backlog: ResponseBacklog,
    responseWritten: (call: Call) => void,
  ) {
    this.connection = connection
    this.headerWriter = headerWriter
    this.backlog = backlog
    this.responseWritten = responseWritten
  }

  /** Refuses a request that is not gRPC with an HTTP status and a line of text. */
  sendHttpError(call: Call, { httpStatus, code, message }: Refusal): void {
    const statusFields = { 'grpc-status': String(code), 'grpc-message': encodeMessage(message) }
    const fields = { 'content-type': 'text/plain; charset=utf-8', ...statusFields }
    this.answerPage(call, httpStatus, fields, Buffer.from(`${message}\n`), code)
  }

  /** Sends a plain HTTP response. `code` is the gRPC code under which the call is counted. */
  answerPage(
    call: Call,
    httpStatus: number,
    fields: Readonly<Record<string, string>>,
    body: Uint8Array,
    code: number = Code.ok,
  ): void {
    // If the handler has asked for a reservation in the server's memory budget, charge the body to it. The budget may
    // abort the call instead.
    const wasAborted = !this.backlog.holdResponse(call, body.length)
    if (wasAborted) return

    call.isAnswered = true
    call.pageGrpcCode = code
    call.lastFlags = Flag.endStream

    const hasNoBody = body.length === 0
    this.headerWriter.page(call.id, httpStatus, fields, hasNoBody)
    if (hasNoBody) this.responseWritten(call)
    else this.connection.sender.bytes(call, body)
    // Enforce the limits on unread bytes, and schedule a flush.
    this.backlog.afterUnaryResponse()
  }

  /** Starts a plain HTTP response whose body follows in `writePart`, until `endPage`. */
  beginPage(call: Call, httpStatus: number, fields: Readonly<Record<string, string>>): void {
    call.isAnswered = true
    call.pageGrpcCode = Code.ok
    // The handler that writes this page pauses while `isBacklogged` is true. `pacedBy` tells the connection so, which
    // then does not delay other requests because of this page's unsent bytes.
    call.pacedBy = 'writer'
    const hasNoBody = false
    this.headerWriter.page(call.id, httpStatus, fields, hasNoBody)
    this.connection.scheduleFlush()
  }

  /** Sends a part of a page that `beginPage` has started. */
  writePart(call: Call, bytes: Uint8Array): void {
    // The rate of a client's control frames is limited, and each response allows it a few more.
    this.connection.countResponse()
    this.connection.sender.bytes(call, bytes)
    this.backlog.afterStreamOutput(call)
  }

  /** Ends such a page. END_STREAM goes on the last queued frame, or on an empty frame if nothing is queued. */
  endPage(call: Call): void {
    // `streamedPage` is set only while a page is being written in parts.
    call.streamedPage = undefined
    call.lastFlags = Flag.endStream
    if (call.queued === undefined) {
      this.connection.sender.output.frame(FrameType.data, Flag.endStream, call.id, /* length */ 0)
      this.responseWritten(call)
    }
    this.connection.scheduleFlush()
  }

  /** Whether so much of this page is unsent that its handler must wait before it writes the next part. */
  isBacklogged(call: Call): boolean {
    return this.backlog.isBacklogged(call)
  }
}
