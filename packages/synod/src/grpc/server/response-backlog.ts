import { ErrorCode } from '../http2/frames.ts'
import { Code } from '../status.ts'
import type { AnyCall, CallAborter, CallConnection } from './back-pressure.ts'
import type { Call } from './call.ts'
import { needsReservation, type MemoryAccount, type MemoryClaim } from './memory-budget.ts'
import type { ServerContext } from './server-context.ts'

/**
 * Bounds the memory of one connection's _queued_ responses, which cannot be sent because the client is not reading fast
 * enough. A slow client is at first only delayed:
 *
 * | Queued bytes exceed | What happens |
 * |---|---|
 * | `unsentBytesMax` | Complete requests are _deferred_ instead of run. |
 * | `unreadBytesMax`, which is far higher | The stream or the connection is ended. |
 * | `unreadBytesInAllMax`, on all connections together | The connections with the most are closed. |
 *
 * In addition, a large response must reserve its memory in the server's `MemoryBudget`, and waits if there is none. A
 * call does that through a _claim_, which also lets the budget see whether the call has stalled, and abort it.
 *
 * The connection's `sender` counts the queued bytes in `queuedBytes`, except for responses with a reservation. Its
 * `unaryResponseBytes` is the part that belongs to complete responses of _unary_ (not streaming) calls.
 *
 * For the metrics, `countLimitHit` counts a delay as 'unsent_answers', and an ended call or connection as
 * 'unread_answers'.
 */
export class ResponseBacklog {
  private readonly connection: CallConnection
  private readonly shared: ServerContext
  private readonly calls: CallAborter
  private readonly account: MemoryAccount
  /** Requests that wait until the client has read responses, the oldest first. */
  private deferredCalls: Call[] = []

  constructor(connection: CallConnection, shared: ServerContext, calls: CallAborter, account: MemoryAccount) {
    this.connection = connection
    this.shared = shared
    this.calls = calls
    this.account = account
  }

  // Deferred requests

  /** Whether another request may run now. If not, the client must first read some of its responses. */
  get mayRunRequest(): boolean {
    const { output, sender } = this.connection
    // `tickBytes` is what the connection has written since its last flush.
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
   * Creates the claim on the memory budget for a call's response or outgoing messages. The budget reads the two getters
   * to see whether the client makes progress. It calls `delayed` if the claim has to wait for memory, and `abort` to
   * take the memory back from a client that has stopped reading.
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
    // Only a large response needs a reservation. The budget then limits it, so `pacedBy` tells the sender to leave it
    // out of the queued bytes.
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
}
