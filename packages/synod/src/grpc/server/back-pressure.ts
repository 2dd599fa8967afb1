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
interface Aborting {
  abort(call: StreamCall, code: number, message: string): void
  breakOff(call: AnyCall, code: number): void
}

/** The fraction of the memory for open calls that streams may use, so that they cannot lock out unary calls. */
const streamsShare = 7 / 8

/**
 * Bounds the memory that one client can occupy with open calls, partly received requests and unread responses. Work is
 * delayed while the client keeps up; a call is ended only if it does not.
 */
export class BackPressure {
  private readonly connection: CallConnection
  private readonly shared: ServerContext
  private readonly calls: Aborting
  private readonly account: MemoryAccount
  private partialBytes = 0
  private openCallBytes = 0
  /** Requests that wait until the client has read responses, the oldest first. */
  private deferred: Call[] = []

  constructor(connection: CallConnection, shared: ServerContext, calls: Aborting) {
    this.connection = connection
    this.shared = shared
    this.calls = calls
    this.account = shared.budget.account()
  }

  /** Charges a new call until `release`. Returns false if the call must be refused. */
  admit({ callBytes, route }: RequestHead): boolean {
    this.charge(callBytes)
    const allowed = this.shared.limits.openCallBytesMax * (route?.stream === undefined ? 1 : streamsShare)
    return this.openCallBytes + this.shared.openCallBytes <= allowed
  }

  release(call: AnyCall): void {
    this.charge(-call.head.callBytes)
    this.reserve(call.isStreaming ? -call.countedBytes : -(call.body?.length ?? 0))
  }

  /** Buffers part of a request's body. Returns false if that exceeded a limit, which ends the call. */
  collect(call: Call, bytes: Buffer, from: number, to: number): boolean {
    this.reserve(call.collect(bytes, from, to))
    return !this.holdsTooMuch(call)
  }

  get canResume(): boolean {
    return this.deferred.length > 0 && this.hasCapacity
  }

  /** Returns the oldest deferred request that is still open, if it may run. */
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
   * A request that does not fit into the initial window gets no larger one until its memory is reserved. The reservation
   * lasts until the call ends, so large requests arrive no faster than they are handled.
   */
  paceRequest(call: Call, expectedBytes: number): void {
    if (expectedBytes <= call.receiveWindow || call.remoteClosed || call.requestClaim !== undefined) return
    call.requestClaim = this.account.claim({
      get movedBytes() {
        return call.dataLength
      },
      waitsForClient: true,
      delayed: () => this.connection.hit('unsent_answers'),
      abort: () => {
        // A complete request, such as one that waits for a lock, only loses its reservation.
        if (call.remoteClosed) return
        this.connection.hit('partial_requests')
        call.fail(Code.resourceExhausted, 'the request has stalled, and other requests need its memory')
      },
    })
    const granted = (): void => {
      call.held = 0
      this.connection.renew(call)
      this.connection.wake()
    }
    if (!call.requestClaim.reserveRequest(expectedBytes, granted)) call.held = Number.POSITIVE_INFINITY
  }

  /** Called after a stream has received bytes or its handler has consumed some. */
  recount(call: StreamCall): void {
    if (call.isOver) return
    this.reserve(call.reservedBytes - call.countedBytes)
    call.countedBytes = call.reservedBytes
  }

  holdsTooMuch(call: AnyCall): boolean {
    const { partialBytesMax, partialBytesInAllMax } = this.shared.limits
    if (this.partialBytes <= partialBytesMax && this.shared.partialBytes <= partialBytesInAllMax) return false
    this.connection.hit('partial_requests')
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
    if (this.deferred.length === 0) this.connection.hit('unsent_answers')
    this.deferred.push(call)
  }

  claimResponse(call: AnyCall): MemoryClaim {
    return this.account.claim({
      get movedBytes() {
        return call.sentBytes
      },
      get waitsForClient() {
        return call.unsentBytes > 0
      },
      delayed: () => this.connection.hit('unsent_answers'),
      abort: () => this.dropUnread(call),
    })
  }

  /** Ends one call whose client does not read. The other calls of the connection continue. */
  private dropUnread(call: AnyCall): void {
    if (call.isOver) return
    this.connection.hit('unread_answers')
    if (call.isStreaming)
      this.calls.abort(call, Code.resourceExhausted, 'too many messages are waiting for this client to read them')
    else this.calls.breakOff(call, Code.resourceExhausted)
  }

  /** Charges a whole response to the memory budget, if its handler uses that. Returns false if the call has ended. */
  holdResponse(call: Call, bytes: number): boolean {
    if (call.responseClaim === undefined) return true
    if (needsReservation(bytes)) call.pacedBy = 'budget'
    return call.responseClaim.holdResponse(bytes)
  }

  answersGrew(): void {
    if (this.connection.sender.answerBytes > this.shared.limits.unreadBytesMax) {
      this.cutOff()
      return
    }
    this.relieve()
    this.connection.wake()
  }

  messagesGrew(call: AnyCall): void {
    if (this.connection.sender.queuedBytes > this.shared.limits.unreadBytesMax) this.dropUnread(call)
    this.relieve()
    this.connection.wake()
  }

  private relieve(): void {
    if (this.shared.counts.queuedBytes > this.shared.limits.unreadBytesInAllMax) this.shared.relieve()
  }

  /** Closes the connection because its unread responses use more than their share of memory. */
  cutOff(): void {
    this.connection.hit('unread_answers')
    this.connection.end(ErrorCode.enhanceYourCalm, 'too many responses are waiting for this client to read them')
  }

  isBacklogged({ unsentBytes }: Call): boolean {
    const { streamUnsentBytesMax, unsentBytesMax } = this.shared.limits
    return unsentBytes > (this.connection.sender.queuedBytes > unsentBytesMax ? 0 : streamUnsentBytesMax)
  }

  private charge(callBytes: number): void {
    this.openCallBytes += callBytes
    this.shared.openCallBytes += callBytes
  }

  private reserve(bytes: number): void {
    this.partialBytes += bytes
    this.shared.partialBytes += bytes
  }
}
