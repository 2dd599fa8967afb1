import type { Socket } from 'node:net'
import { secondsSince } from '../counters.ts'
import { Connection } from '../http2/connection.ts'
import { FrameKind } from '../http2/frame-rate-limit.ts'
import { ConnectionError, ErrorCode, maxStreamId, Setting } from '../http2/frames.ts'
import type { HeaderList } from '../http2/hpack-decoder.ts'
import { Code } from '../status.ts'
import type { AnyCall } from './back-pressure.ts'
import { ConnectionTimeouts, type ExpiredTimeout } from './connection-timeouts.ts'
import { OpenCalls } from './open-calls.ts'
import { RequestReceiver } from './request-receiver.ts'
import { HeadReader, type Head } from './request.ts'
import type { ServerContext } from './server-context.ts'

/**
 * A client may cancel a call that has been open for this long without that counting toward its limit on resets. The
 * limit is for clients that open and reset streams at once, in a "rapid reset" attack (CVE-2023-44487).
 */
const longLivedSeconds = 1

/**
 * The server's side of an HTTP/2 connection: accepts streams, and handles timeouts and shutdown.
 *
 * The base class parses frames and applies flow control, and reports what has arrived through the `on…` methods. This
 * class passes requests on to a `RequestReceiver`. Responses are written by `OpenCalls`.
 *
 * A connection ends in one of these ways, from the gentlest to the hardest:
 *
 * - `drain` lets the open calls finish.
 * - `end`, of the base class, sends a GOAWAY with an error, and gives up the open calls.
 * - `dismiss` gives up the open calls when a shutdown can wait no longer.
 * - `destroy` closes the socket at once.
 *
 * The base class's `hangUp` sends the remaining output and ends the socket. `onLost` cancels the calls that are left.
 */
export class ServerConnection extends Connection<AnyCall, Head> {
  readonly calls: OpenCalls
  private readonly requests: RequestReceiver
  private readonly shared: ServerContext
  private readonly headReader: HeadReader
  private readonly timeouts: ConnectionTimeouts
  /**
   * The stage of a graceful shutdown: 'announced' after its first GOAWAY, and 'final' after its second. See `drain`.
   */
  private draining: 'no' | 'announced' | 'final' = 'no'
  private highestStreamId = 0

  constructor(socket: Socket, shared: ServerContext) {
    super(socket, shared.limits, shared.counts, shared.writeScheduler, shared.log)
    this.shared = shared
    this.calls = new OpenCalls(this, shared, () => this.onLastCallEnded())
    this.requests = new RequestReceiver(this, shared, this.calls)
    this.timeouts = new ConnectionTimeouts(shared.limits, this.lastReceivedAt)
    this.headReader = new HeadReader(shared.limits.headerListBytesMax, (path, isCall) =>
      shared.routes.find(path, isCall),
    )

    this.sendSettings([
      [Setting.maxConcurrentStreams, Math.min(shared.limits.concurrentStreamsMax, maxStreamId)],
      [Setting.maxHeaderListSize, shared.limits.headerListBytesMax],
    ])
  }

  override receive(chunk: Buffer): void {
    if (this.ended) return
    super.receive(chunk)

    // Add the time that this took to the server's reading time. `super.receive` set `lastReceivedAt` when it began.
    const { reading } = this.shared
    reading.total += performance.now() - this.lastReceivedAt

    // Once the server has spent a whole time slice on reading from clients, this socket waits for the next tick of the
    // event loop, so that timers and other sockets can run.
    if (this.ended || !reading.isSliceOver) return

    this.socket.pause()
    reading.onNextSlice(() => this.resumeUnlessCongested())
  }

  protected override onHeaders(streamId: number, list: HeaderList<Head>, endStream: boolean): void {
    // A second header list on an open stream holds its trailers.
    const openCall = this.streams.get(streamId)
    if (openCall !== undefined) {
      if (openCall.remoteClosed) this.failStream(openCall, ErrorCode.streamClosed)
      else this.requests.trailers(openCall, this.parseHead(list), endStream)
      return
    }

    // A client's stream IDs are odd, and increase.
    if ((streamId & 1) === 0) {
      throw new ConnectionError(ErrorCode.protocolError, `a client cannot open stream ${streamId}`)
    }
    if (streamId <= this.highestStreamId) {
      throw new ConnectionError(ErrorCode.streamClosed, `HEADERS on stream ${streamId}, which is closed`)
    }
    this.highestStreamId = streamId

    const head = this.parseHead(list)
    if (head.kind !== 'request') {
      // The headers are malformed, or are trailers without a request. A client could use that to make the server reset
      // streams rapidly, so it counts toward the limit on the client's own resets.
      this.countFrame(FrameKind.reset)
      this.refuseStream(streamId, ErrorCode.protocolError, endStream)
    } else if (this.draining === 'final') {
      this.refuseStream(streamId, ErrorCode.refusedStream, endStream)
    } else if (this.streams.size >= this.shared.limits.concurrentStreamsMax) {
      this.countLimitHit('streams')
      this.refuseStream(streamId, ErrorCode.refusedStream, endStream)
    } else {
      this.requests.openCall(streamId, head, endStream)
    }
  }

  /**
   * Parses a header list into a `Head`: a request, trailers, or something malformed. The decoder returns the same list
   * for a repeated header block, so the result is cached on the list, as its `meaning`.
   */
  private parseHead(list: HeaderList<Head>): Head {
    list.meaning ??= this.headReader.read(list)
    return list.meaning
  }

  /** Refuses a stream before it becomes a call. */
  private refuseStream(streamId: number, code: number, endStream: boolean): void {
    // A refusal causes work without being a call, so it counts toward the client's rate limit for control frames.
    this.countFrame(FrameKind.control)
    this.sendRstStream(streamId, code)
    // If the request is incomplete, more of its frames may be on their way. Remember the stream, so as to ignore them.
    if (!endStream) this.rememberClosed(streamId)
  }

  protected override onData(call: AnyCall, bytes: Buffer, from: number, to: number, endStream: boolean): void {
    this.requests.data(call, bytes, from, to, endStream)
  }

  protected override onSendProgress(): void {
    this.calls.notifyWritableCalls()
    this.requests.runDeferred()
  }

  protected override flush(): void {
    super.flush()
    // Requests are deferred while the client has too many unread responses, and a flush runs them once there is room.
    // This flush may have just made that room. No event of the socket would then cause another flush, so schedule one.
    if (this.calls.backlog.canRunDeferred) this.scheduleFlush()
  }

  protected override isLongLived(call: AnyCall): boolean {
    return secondsSince(call.began) >= longLivedSeconds
  }

  protected override onReset(call: AnyCall): void {
    call.remoteClosed = true
    this.calls.close(call, Code.cancelled)
    if (call.isStreaming) call.notifyCancelled()
  }

  protected override onLost(): void {
    this.calls.cancelAll()
    this.shared.closed(this.socket)
  }

  private onLastCallEnded(): void {
    this.timeouts.idleSince = this.lastReceivedAt
    if (this.draining === 'final') this.hangUp()
  }

  protected override onGoaway(): void {
    // The client opens no more streams. The open ones get their responses, and the client closes the connection.
  }

  /** Whether the stream has not been opened yet, which RFC 9113 §5.1 calls idle. A client opens no even IDs. */
  protected override isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || streamId > this.highestStreamId
  }

  protected override onSetting(): void {
    // MAX_CONCURRENT_STREAMS concerns server pushes, which Synod never sends. MAX_HEADER_LIST_SIZE is advisory, and
    // response headers are short.
  }

  protected override onSettingsApplied(): void {
    // Nothing on the server waits for the client's settings.
  }

  protected override get lastStreamId(): number {
    return this.highestStreamId
  }

  /**
   * Shuts the connection down without losing a request, in two steps (RFC 9113 §6.8).
   *
   * A GOAWAY names the last stream that the server will process, but requests may still be on their way. So the first
   * GOAWAY names the highest possible stream, and a PING follows it. When the client acknowledges the PING, it has read
   * the GOAWAY and all its requests have arrived. `onPingAck` then sends a second GOAWAY, with the real last stream.
   */
  drain(why = 'the server is stopping'): void {
    if (this.ended || this.draining !== 'no') return

    this.draining = 'announced'
    this.timeouts.drainingSince = performance.now()
    this.sendGoaway(maxStreamId, ErrorCode.noError, why)
    this.sendPing()
    this.scheduleFlush()
  }

  protected override onPingAck(): void {
    this.timeouts.pingAnswered()

    if (this.draining !== 'announced') return
    this.draining = 'final'
    this.timeouts.drainingSince = undefined
    this.sendGoaway(this.highestStreamId, ErrorCode.noError, 'no later stream was processed')
    if (this.streams.size === 0) this.hangUp()
  }

  /**
   * Closes the connection when the grace period of a shutdown is over. Streaming calls get a status, and unary calls
   * are cut off. If there is output to send, such as those statuses, it is flushed first.
   */
  dismiss(): void {
    if (this.ended) return
    for (const call of this.streams.values())
      if (call.isStreaming) this.calls.abort(call, Code.unavailable, 'the server is stopping')

    if (this.output.length > 0) {
      this.hangUp()
      this.onLost()
    } else {
      this.destroy()
    }
  }

  destroy(): void {
    this.ended = true
    this.socket.destroy()
    this.onLost()
  }

  /** Called several times a second: ends calls whose deadline has passed, and connections whose client is silent. */
  tick(now: number): void {
    if (this.ended) return

    this.calls.expireOverdue(now)
    this.checkProgress(now)

    const due = this.timeouts.check(now, this.lastReceivedAt, this.hasPeerSettings, this.streams.size)
    if (due !== undefined) this.handleTimeout(due)
  }

  private handleTimeout(timeout: ExpiredTimeout): void {
    switch (timeout) {
      case 'ping_due':
        this.sendPing()
        this.scheduleFlush()
        break
      case 'handshake_timeout':
        this.countLimitHit(timeout)
        this.end(ErrorCode.settingsTimeout, 'no SETTINGS arrived')
        break
      case 'idle_timeout':
        this.countLimitHit(timeout)
        this.drain('the connection was idle for too long')
        break
      case 'keepalive_timeout':
        this.countLimitHit(timeout)
        this.destroy()
        break
      case 'shutdown_timeout':
        this.destroy()
        break
    }
  }
}
