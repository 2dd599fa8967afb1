import type { Connection } from '../http2/connection.ts'
import { ErrorCode } from '../http2/frames.ts'
import { Code } from '../status.ts'
import type { Call } from './call.ts'
import { needsReservation, type MemoryAccount, type MemoryClaim } from './memory-budget.ts'
import type { Head, RequestHead } from './request.ts'
import type { ServerContext } from './server-context.ts'
import type { StreamCall } from './stream-call.ts'

/** A unary call or a stream. */
export type AnyCall = Call | StreamCall

/** The HTTP/2 connection that carries a client's calls. */
export type CallConnection = Connection<AnyCall, Head>

/** Ends the calls that exceed a limit. */
interface CallAborter {
  abort(call: StreamCall, code: number, message: string): void
  resetCall(call: AnyCall, code: number): void
}

/** The fraction of the memory for open calls that streams may use, so that they cannot lock out unary calls. */
const streamsShare = 7 / 8

/**
 * Bounds the memory that one client can occupy. Each server connection has an instance, which is told whenever the
 * memory of a call changes. A slow client is only delayed. Its calls are ended if it exceeds a hard limit, or if it
 * stalls while other calls need its memory.
 *
 * Three things take memory. Each is counted both for this connection and, in `shared`, for the whole server.
 *
 * | Memory | Limit | What happens above the limit |
 * |---|---|---|
 * | Open calls | `openCallBytesMax` | New calls are refused. |
 * | Partial requests | `partialBytesMax` | The call that has just grown is ended. |
 * | Queued responses | `unsentBytesMax` | Complete requests are deferred instead of run. |
 * | Queued responses | `unreadBytesMax`, which is far higher | The stream or the connection is ended. |
 *
 * A request is _partial_ until it has arrived completely and is handled. A response is _queued_ while it cannot be sent
 * because the client is not reading fast enough. A limit with `InAll` in its name is for all connections together.
 *
 * In addition, a large message must reserve its memory in the server's `MemoryBudget`, and waits if there is none. A
 * call does that through a _claim_, which also lets the budget see whether the call has stalled, and abort it.
 *
 * For the metrics, `countLimitHit` counts each such event. Its label 'unsent_answers' stands for any call that has to
 * wait, and the other labels for a call or a connection that is ended.
 */
export class BackPressure {
  private readonly connection: CallConnection
  private readonly shared: ServerContext
  private readonly calls: CallAborter
  private readonly account: MemoryAccount
  /** The buffered request bytes that are incomplete or waiting for a handler. */
  private partialBytes = 0
  /** The estimated memory of the open calls' objects and headers, without their messages. */
  private openCallBytes = 0
  /** Requests that wait until the client has read responses, the oldest first. */
  private deferredCalls: Call[] = []

  constructor(connection: CallConnection, shared: ServerContext, calls: CallAborter) {
    this.connection = connection
    this.shared = shared
    this.calls = calls
    this.account = shared.budget.account()
  }

  // Open calls

  /** Counts a new call's memory. Returns false if the call must be refused. In both cases, `release` must follow. */
  admit({ callBytes, route }: RequestHead): boolean {
    this.countOpenCallBytes(callBytes)

    // Streams get a lower limit than unary calls.
    const allowedFraction = route?.stream === undefined ? 1 : streamsShare
    const allowed = this.shared.limits.openCallBytesMax * allowedFraction

    // This connection's bytes are counted twice on purpose, since the shared count includes them too. As a result, a
    // connection can take at most half of what the other connections leave free.
    return this.openCallBytes + this.shared.openCallBytes <= allowed
  }

  /** Stops counting the memory of a call that has ended. */
  release(call: AnyCall): void {
    this.countOpenCallBytes(-call.head.callBytes)

    // A stream's receive buffer is counted by `recountReceiveBuffer`, and a unary call's body by `collect`.
    const bufferedBytes = call.isStreaming ? call.countedBytes : (call.body?.length ?? 0)
    this.countPartialBytes(-bufferedBytes)
  }

  // Partial requests

  /** Buffers part of a request's body. Returns false if that exceeded a limit, which ends the call. */
  collect(call: Call, bytes: Buffer, from: number, to: number): boolean {
    const growth = call.collect(bytes, from, to)
    this.countPartialBytes(growth)
    return !this.endIfOverPartialLimit(call)
  }

  /**
   * Holds back a large request until its memory is reserved. The client can send only as much as HTTP/2's initial flow
   * control window allows, and gets a larger window once the reservation is granted. The reservation lasts until the
   * call ends, so large requests arrive no faster than they are handled.
   */
  paceRequest(call: Call, expectedBytes: number): void {
    // Nothing needs reserving if the request fits into its window, is complete, or already has a claim.
    if (expectedBytes <= call.receiveWindow || call.remoteClosed || call.requestClaim !== undefined) return

    call.requestClaim = this.claimRequest(call)

    // The connection sends window updates only for the received bytes that exceed `call.held`. Setting that field to
    // infinity therefore stops the client, and resetting it to 0 lets the client continue.
    const onGranted = (): void => {
      call.held = 0
      this.connection.replenishWindow(call)
      this.connection.scheduleFlush()
    }
    const isGrantedAtOnce = call.requestClaim.reserveRequest(expectedBytes, onGranted)
    if (!isGrantedAtOnce) call.held = Number.POSITIVE_INFINITY
  }

  /** Creates the claim on the memory budget for a call's request. The budget aborts it if the client stops sending. */
  private claimRequest(call: Call): MemoryClaim {
    return this.account.claim({
      get movedBytes() {
        return call.dataLength
      },
      waitsForClient: true,
      delayed: () => this.connection.countLimitHit('unsent_answers'),
      abort: () => {
        // A complete request, such as one that waits for a lock, has nothing more to send. It only loses its
        // reservation.
        if (call.remoteClosed) return
        this.connection.countLimitHit('partial_requests')
        call.fail(Code.resourceExhausted, 'the request has stalled, and other requests need its memory')
      },
    })
  }

  /** Counts the change in the size of a stream's receive buffer, after bytes have arrived or been consumed. */
  recountReceiveBuffer(call: StreamCall): void {
    if (call.isOver) return

    const { reservedBytes: currentSize, countedBytes: lastCountedSize } = call
    this.countPartialBytes(currentSize - lastCountedSize)
    call.countedBytes = currentSize
  }

  /** Ends the call and returns true if too many request bytes are buffered. */
  endIfOverPartialLimit(call: AnyCall): boolean {
    const { partialBytesMax, partialBytesInAllMax } = this.shared.limits
    if (this.partialBytes <= partialBytesMax && this.shared.partialBytes <= partialBytesInAllMax) return false

    this.connection.countLimitHit('partial_requests')
    const whose = this.partialBytes > partialBytesMax ? 'this connection' : 'all clients'
    const message = `too many requests of ${whose} are incomplete`
    if (call.isStreaming) this.calls.abort(call, Code.resourceExhausted, message)
    else call.fail(Code.resourceExhausted, message)
    return true
  }

  // Deferred requests

  /** Whether another request may run now. If not, the client must first read some of its responses. */
  get mayRunRequest(): boolean {
    const { output, sender } = this.connection
    // Count what was written in this tick, and the unary responses that are still queued.
    return output.tickBytes + sender.unaryResponseBytes < this.shared.limits.unsentBytesMax
  }

  /** Defers the request until the client has read its responses. */
  defer(call: Call): void {
    // The limit is counted as hit once for each series of deferred requests.
    if (this.deferredCalls.length === 0) this.connection.countLimitHit('unsent_answers')
    this.deferredCalls.push(call)
  }

  /** Whether a deferred request could run now. */
  get canRunDeferred(): boolean {
    return this.deferredCalls.length > 0 && this.mayRunRequest
  }

  /** Takes the oldest deferred request that is still open. Returns undefined if there is none, or none may run yet. */
  takeDeferred(): Call | undefined {
    while (this.canRunDeferred) {
      const call = this.deferredCalls.shift()
      if (call !== undefined && !call.isOver && !call.isAnswered) return call
    }
    return undefined
  }

  dropDeferred(): void {
    this.deferredCalls = []
  }

  // Queued responses

  /**
   * Creates the claim on the memory budget for a call's response or outgoing messages. The budget aborts it if the
   * client stops reading.
   */
  claimResponse(call: AnyCall): MemoryClaim {
    return this.account.claim({
      get movedBytes() {
        return call.sentBytes
      },
      get waitsForClient() {
        return call.unsentBytes > 0
      },
      delayed: () => this.connection.countLimitHit('unsent_answers'),
      abort: () => this.dropUnread(call),
    })
  }

  /** Ends one call whose client does not read. The other calls of the connection continue. */
  private dropUnread(call: AnyCall): void {
    if (call.isOver) return
    this.connection.countLimitHit('unread_answers')
    if (call.isStreaming)
      this.calls.abort(call, Code.resourceExhausted, 'too many messages are waiting for this client to read them')
    else this.calls.resetCall(call, Code.resourceExhausted)
  }

  /**
   * Charges a response's actual size to the memory budget. Returns true if the response may be sent, and false if the
   * budget has aborted the call. A response whose handler has never asked for a reservation is not charged.
   */
  holdResponse(call: Call, bytes: number): boolean {
    if (call.responseClaim === undefined) return true
    // The budget already limits a large response. `pacedBy` tells the sender to leave it out of the queued bytes.
    if (needsReservation(bytes)) call.pacedBy = 'budget'
    return call.responseClaim.holdResponse(bytes)
  }

  /** Enforces the limits on unread bytes after a unary response was sent or queued, and schedules a flush. */
  afterUnaryResponse(): void {
    if (this.connection.sender.unaryResponseBytes > this.shared.limits.unreadBytesMax) {
      this.closeForUnreadResponses()
      return
    }
    this.enforceTotalUnreadLimit()
    this.connection.scheduleFlush()
  }

  /**
   * Enforces the limits on unread bytes after a stream's message, or a part of a streamed HTTP response, and schedules
   * a flush. Exceeding the connection's limit ends only this call, and not the connection.
   */
  afterStreamOutput(call: AnyCall): void {
    if (this.connection.sender.queuedBytes > this.shared.limits.unreadBytesMax) this.dropUnread(call)
    this.enforceTotalUnreadLimit()
    this.connection.scheduleFlush()
  }

  /** If all clients together have too many unread bytes, the server closes the connections with the most. */
  private enforceTotalUnreadLimit(): void {
    if (this.shared.counts.queuedBytes > this.shared.limits.unreadBytesInAllMax) this.shared.closeLargestBacklogs()
  }

  /** Closes the connection because its unread responses use more than their share of memory. */
  closeForUnreadResponses(): void {
    this.connection.countLimitHit('unread_answers')
    this.connection.end(ErrorCode.enhanceYourCalm, 'too many responses are waiting for this client to read them')
  }

  /**
   * Whether the writer of a streamed HTTP response must wait before it writes more. Normally it may be ahead of the
   * client by `streamUnsentBytesMax`. On a congested connection, it waits until all of its bytes have been sent.
   */
  isBacklogged({ unsentBytes }: Call): boolean {
    const { streamUnsentBytesMax, unsentBytesMax } = this.shared.limits
    const isConnectionCongested = this.connection.sender.queuedBytes > unsentBytesMax
    return unsentBytes > (isConnectionCongested ? 0 : streamUnsentBytesMax)
  }

  private countOpenCallBytes(callBytes: number): void {
    this.openCallBytes += callBytes
    this.shared.openCallBytes += callBytes
  }

  private countPartialBytes(bytes: number): void {
    this.partialBytes += bytes
    this.shared.partialBytes += bytes
  }
}
