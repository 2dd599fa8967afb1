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
 * Bounds the memory that one client can occupy with open calls, partly received requests and unread responses. A client
 * that reads and sends slowly is only delayed. Its calls are ended if it exceeds a hard limit, or stalls while other
 * calls need its memory.
 *
 * Each server connection has one, which `RequestReceiver` and `OpenCalls` inform whenever a call's memory changes. Most
 * counts exist twice, for this connection and in `shared` for the whole server. `Limits` describes their maxima. Large
 * messages also reserve memory in the server's `MemoryBudget`, and wait if there is none.
 */
export class BackPressure {
  private readonly connection: CallConnection
  private readonly shared: ServerContext
  private readonly calls: CallAborter
  private readonly account: MemoryAccount
  /** The buffered request bytes that are incomplete or waiting for a handler. */
  private partialBytes = 0
  /** The estimated memory of the open calls themselves. */
  private openCallBytes = 0
  /** Requests that wait until the client has read responses, the oldest first. */
  private deferred: Call[] = []

  constructor(connection: CallConnection, shared: ServerContext, calls: CallAborter) {
    this.connection = connection
    this.shared = shared
    this.calls = calls
    this.account = shared.budget.account()
  }

  /** Counts a new call's memory. Returns false if the call must be refused. In both cases, `release` must follow. */
  admit({ callBytes, route }: RequestHead): boolean {
    this.countOpenCallBytes(callBytes)

    // The shared count already includes this connection's bytes. Adding them again means that a connection may use only
    // half of what the other connections leave free.
    const share = route?.stream === undefined ? 1 : streamsShare
    const allowed = this.shared.limits.openCallBytesMax * share
    return this.openCallBytes + this.shared.openCallBytes <= allowed
  }

  /** Stops counting the memory of a call that has ended. */
  release(call: AnyCall): void {
    this.countOpenCallBytes(-call.head.callBytes)
    const bufferedBytes = call.isStreaming ? call.countedBytes : (call.body?.length ?? 0)
    this.countPartialBytes(-bufferedBytes)
  }

  /** Buffers part of a request's body. Returns false if that exceeded a limit, which ends the call. */
  collect(call: Call, bytes: Buffer, from: number, to: number): boolean {
    const growth = call.collect(bytes, from, to)
    this.countPartialBytes(growth)
    return !this.endIfOverPartialLimit(call)
  }

  /** Whether a deferred request could run now. */
  get canResume(): boolean {
    return this.deferred.length > 0 && this.hasCapacity
  }

  /** Takes the oldest deferred request that is still open. Returns undefined if there is none, or none may run yet. */
  resume(): Call | undefined {
    while (this.canResume) {
      const call = this.deferred.shift()
      if (call !== undefined && !call.isOver && !call.isAnswered) return call
    }
    return undefined
  }

  dropDeferred(): void {
    this.deferred = []
  }

  /**
   * A request that does not fit into the initial window gets no larger one until its memory is reserved. The
   * reservation lasts until the call ends, so large requests arrive no faster than they are handled.
   */
  paceRequest(call: Call, expectedBytes: number): void {
    // Nothing needs reserving if the request fits into its window, is complete, or already has a claim.
    if (expectedBytes <= call.receiveWindow || call.remoteClosed || call.requestClaim !== undefined) return

    call.requestClaim = this.account.claim({
      get movedBytes() {
        return call.dataLength
      },
      waitsForClient: true,
      delayed: () => this.connection.countLimitHit('unsent_answers'),
      abort: () => {
        // A complete request, such as one that waits for a lock, only loses its reservation.
        if (call.remoteClosed) return
        this.connection.countLimitHit('partial_requests')
        call.fail(Code.resourceExhausted, 'the request has stalled, and other requests need its memory')
      },
    })

    // The connection sends no window update for bytes that count as `held`. Setting that to infinity therefore stops
    // the client until the memory is granted.
    const granted = (): void => {
      call.held = 0
      this.connection.replenishWindow(call)
      this.connection.scheduleFlush()
    }
    const isReserved = call.requestClaim.reserveRequest(expectedBytes, granted)
    if (!isReserved) call.held = Number.POSITIVE_INFINITY
  }

  /** Counts the change in the size of a stream's receive buffer, after bytes have arrived or been consumed. */
  recount(call: StreamCall): void {
    if (call.isOver) return
    this.countPartialBytes(call.reservedBytes - call.countedBytes)
    call.countedBytes = call.reservedBytes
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

  /** Whether the unsent responses, from this tick and earlier ones, are small enough for another request to run. */
  get hasCapacity(): boolean {
    return this.connection.output.tickBytes + this.connection.sender.answerBytes < this.shared.limits.unsentBytesMax
  }

  /** Defers the request until the client has read its responses. */
  defer(call: Call): void {
    if (this.deferred.length === 0) this.connection.countLimitHit('unsent_answers')
    this.deferred.push(call)
  }

  /** Creates the claim on the memory budget for a call's response or outgoing messages. */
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
   * Charges a whole response to the memory budget, if its handler has made a claim for it. Returns true if the response
   * may be sent, and false if the budget has aborted the call.
   */
  holdResponse(call: Call, bytes: number): boolean {
    if (call.responseClaim === undefined) return true
    // The budget bounds this response, so the sender must not also count it as queued.
    if (needsReservation(bytes)) call.pacedBy = 'budget'
    return call.responseClaim.holdResponse(bytes)
  }

  /** Called after a unary response was sent or queued. */
  answersGrew(): void {
    if (this.connection.sender.answerBytes > this.shared.limits.unreadBytesMax) {
      this.closeForUnreadResponses()
      return
    }
    this.enforceTotalUnreadLimit()
    this.connection.scheduleFlush()
  }

  /** Called after a stream's message, or a part of a streamed page, was sent or queued. */
  messagesGrew(call: AnyCall): void {
    if (this.connection.sender.queuedBytes > this.shared.limits.unreadBytesMax) this.dropUnread(call)
    this.enforceTotalUnreadLimit()
    this.connection.scheduleFlush()
  }

  /** If all clients together have too many unread bytes, the server closes the connections with the most. */
  private enforceTotalUnreadLimit(): void {
    if (this.shared.counts.queuedBytes > this.shared.limits.unreadBytesInAllMax) this.shared.relieve()
  }

  /** Closes the connection because its unread responses use more than their share of memory. */
  closeForUnreadResponses(): void {
    this.connection.countLimitHit('unread_answers')
    this.connection.end(ErrorCode.enhanceYourCalm, 'too many responses are waiting for this client to read them')
  }

  /**
   * Whether the writer of a streamed plain HTTP response (a "page") must wait. On a congested connection, it waits
   * until all of its bytes have been sent.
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
