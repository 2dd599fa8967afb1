import type { Connection } from '../http2/connection.ts'
import { Code } from '../status.ts'
import type { Call } from './call.ts'
import type { MemoryAccount, MemoryClaim } from './memory-budget.ts'
import type { Head, RequestHead } from './request.ts'
import type { ServerContext } from './server-context.ts'
import type { StreamCall } from './stream-call.ts'

/** A unary call or a stream. */
export type AnyCall = Call | StreamCall

/** The HTTP/2 connection that carries a client's calls. */
export type CallConnection = Connection<AnyCall, Head>

/** Ends the calls that exceed a limit. */
export interface CallAborter {
  abort(call: StreamCall, code: number, message: string): void
  resetCall(call: AnyCall, code: number): void
}

/** The fraction of the memory for open calls that streams may use, so that they cannot lock out unary calls. */
const streamsShare = 7 / 8

/**
 * Bounds the memory that one connection's incoming calls can occupy. (`ResponseBacklog` does that for its responses.)
 * Two things take memory. Each is counted both for this connection and, in `shared`, for the whole server.
 *
 * | Memory | Limit | What happens above the limit |
 * |---|---|---|
 * | Open calls | `openCallBytesMax` | New calls are refused. |
 * | Partial requests | `partialBytesMax` | The call that has just grown is ended. |
 *
 * A request is _partial_ until it has arrived completely and is handled. A limit with `InAll` in its name is for all
 * connections together.
 *
 * In addition, a large request must reserve its memory in the server's `MemoryBudget`, and waits if there is none. A
 * call does that through a _claim_, which also lets the budget see whether the call has stalled, and abort it.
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

  constructor(connection: CallConnection, shared: ServerContext, calls: CallAborter, account: MemoryAccount) {
    this.connection = connection
    this.shared = shared
    this.calls = calls
    this.account = account
  }

  // Open calls

  /**
   * Counts the memory that a new call is charged while it is open (`callBytes`). Returns false if the call must be
   * refused. In both cases, `release` must follow.
   */
  admit({ callBytes, route }: RequestHead): boolean {
    this.countOpenCallBytes(callBytes)

    // Only the route of a streaming method has `stream`.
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
    // Nothing needs reserving if the request fits into its window, is complete (`remoteClosed`), or has a claim.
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
      // The budget detects a stall by watching the number of bytes that have arrived.
      get movedBytes() {
        return call.dataLength
      },
      waitsForClient: true,
      // Despite its name, this label of the metrics also counts requests that have to wait for memory.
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

  private countOpenCallBytes(callBytes: number): void {
    this.openCallBytes += callBytes
    this.shared.openCallBytes += callBytes
  }

  private countPartialBytes(bytes: number): void {
    this.partialBytes += bytes
    this.shared.partialBytes += bytes
  }
}
