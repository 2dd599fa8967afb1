import type { Sender } from '../http2/flow.ts'
import { framed } from '../http2/stream.ts'
import { Flag, FrameType } from '../http2/frames.ts'
import { MessageStream } from '../message-stream.ts'
import type { MessageFault } from '../messages.ts'
import { GrpcError } from './outgoing.ts'
import { Code } from '../status.ts'

/** The unsent bytes per stream above which the caller should wait. */
const unsentBytesMax = 256 * 1024

/** The client's side of a streaming call. Its methods have no effect once the call has ended. */
export interface ClientStream {
  /** Sends a copy of the message. Returns false if the caller should wait for `writable` before sending more. */
  send(message: Uint8Array): boolean
  /** Tells the server that no more messages follow. The server's messages are still received. */
  end(): void
  /** Cancels the call. The handler's `ended` is called immediately, with `Code.cancelled`. */
  cancel(): void
  /** Stops delivering messages until `resume` is called. The server stops sending once its window is used up. */
  pause(): void
  resume(): void
  /** The number of message bytes that are waiting for flow control or for the socket. */
  readonly unsentBytes: number
}

/** Receives the events of a client's streaming call. */
export interface ClientStreamHandler {
  /** Called for each message from the server. The bytes are valid only until this method returns. */
  message(message: Uint8Array): void
  /** Called when more can be sent, after `send` has returned false. */
  writable?(): void
  /** Called once, when the call ends. `error` is undefined if the server's status is OK. */
  ended(error: GrpcError | undefined, trailers: ReadonlyMap<string, string>): void
}

/** What a stream needs from its connection. */
export interface OutgoingStreamOwner {
  /** Writes the streams' messages to the connection, as far as flow control allows. */
  readonly sender: Sender
  /** Schedules a flush after a write. */
  scheduleFlush(): void
  /** Fails a stream that the caller or the server has aborted. */
  abortCall(stream: OutgoingStream, code: number, message: string): void
  /** The handler has consumed bytes that were held back, so the server may send more. */
  bytesConsumed(stream: OutgoingStream): void
  /** The stream can send again. The connection calls `notifyWritable` later, not from within this call. */
  becameWritable(stream: OutgoingStream): void
  /** Logs an exception that the stream's handler threw. */
  handlerFailed(error: unknown): void
}

/** The ID and the send window of a stream until `begin` assigns the real ones. */
const notOpenedId = 0
const noWindow = 0

/** This client never accepts compressed messages. */
const noCompression = 'identity'
const noTrailers: ReadonlyMap<string, string> = new Map()

/**
 * The client's side of a streaming call, which `GrpcChannel.stream` creates. It sends the caller's messages through the
 * connection (its `owner`), and passes the server's messages to the caller's `handler`.
 *
 * The stream may have to wait until the connection can open it and calls `begin`. The caller's messages are queued
 * until then. After that, each direction closes separately:
 *
 * - Sending closes when the caller calls `end`. Queued messages are still written, and then `isSent` is set.
 * - Receiving closes when the connection calls `conclude` with the server's status, or `fail`. Both lead to
 *   `notifyEnded`, which ends the whole call and tells the handler.
 *
 * The base classes provide the queue: `enqueue` adds to it, and `queued` is undefined while it is empty.
 */
export class OutgoingStream extends MessageStream implements ClientStream {
  private readonly owner: OutgoingStreamOwner
  private readonly handler: ClientStreamHandler
  /** Whether `send` has returned false, and the handler's `writable` has not been scheduled since. */
  private awaitsWritable = false
  /** Whether the caller has called `end`. */
  private isSendingClosed = false
  /**
   * Whether the handler's `ended` has been called. The inherited `isOver` cannot tell that, because the connection sets
   * it just before it calls `fail`.
   */
  private hasCallEnded = false
  /** The error for the handler's `ended`, or undefined for the status OK. It is reported after all earlier messages. */
  private outcome: GrpcError | undefined = undefined
  private trailers: ReadonlyMap<string, string> = noTrailers
  /** Fails the call when its timeout expires. */
  timer: NodeJS.Timeout | undefined = undefined
  /** Whether the whole request has been written, up to the frame with the flag END_STREAM. */
  isSent = false
  /** The response's HTTP status, which the connection sets when the headers arrive. */
  httpStatus: number | undefined = undefined

  constructor(owner: OutgoingStreamOwner, handler: ClientStreamHandler, messageBytesMax: number) {
    super(notOpenedId, noWindow, messageBytesMax, noCompression)
    this.owner = owner
    this.handler = handler
  }

  /** Whether the stream was opened, so that the server may have seen some of this call. */
  get mayHaveBeenSent(): boolean {
    return this.id !== notOpenedId
  }

  /** Called when the connection has opened the stream. Sends whatever the caller has requested in the meantime. */
  begin(id: number, sendWindow: number): void {
    this.id = id
    this.sendWindow = sendWindow

    // The connection's sender takes over the queued messages.
    if (this.queued !== undefined) this.owner.sender.begin(this)
    else if (this.isSendingClosed) this.writeEnd()
  }

  send(message: Uint8Array): boolean {
    if (this.hasCallEnded || this.isSendingClosed) return false

    // Before the stream is open, queue a copy of the message with gRPC's length prefix (`framed`).
    if (this.id === notOpenedId) this.enqueue(framed(message))
    else this.owner.sender.message(this, message)
    this.owner.scheduleFlush()

    this.awaitsWritable = this.unsentBytes > unsentBytesMax
    return !this.awaitsWritable
  }

  end(): void {
    if (this.hasCallEnded || this.isSendingClosed) return

    this.isSendingClosed = true
    // Some frame must carry the flag END_STREAM. If messages are queued, that is the frame that empties the queue,
    // which gets `lastFlags`. Otherwise an empty frame is written: now if the stream is open, or else by `begin`.
    this.lastFlags = Flag.endStream
    if (this.id !== notOpenedId && this.queued === undefined) this.writeEnd()
  }

  /** Ends this side of the stream with an empty DATA frame. */
  private writeEnd(): void {
    this.isSent = true
    this.owner.sender.output.frame(FrameType.data, Flag.endStream, this.id, 0)
    this.owner.scheduleFlush()
  }

  cancel(): void {
    if (!this.hasCallEnded) this.owner.abortCall(this, Code.cancelled, 'the call was cancelled')
  }

  /**
   * Called after each frame of this stream is written. If the caller has called `end`, this may have been the last one.
   * Otherwise, a caller that waits for `writable` is woken once the unsent bytes have fallen to half of the limit.
   */
  override sent(): void {
    if (this.isSendingClosed) {
      const wasLastFrame = this.queued === undefined
      if (wasLastFrame) this.isSent = true
    } else if (this.awaitsWritable && this.unsentBytes * 2 <= unsentBytesMax) {
      this.awaitsWritable = false
      this.owner.becameWritable(this)
    }
  }

  notifyWritable(): void {
    if (!this.hasCallEnded) this.callHandler(() => this.handler.writable?.())
  }

  /** Records the server's status, which is reported after the pending messages. */
  conclude(outcome: GrpcError | undefined, trailers: ReadonlyMap<string, string>): void {
    this.outcome = outcome
    this.trailers = trailers
    this.remoteClosed = true
    // The inherited `arrive` takes received bytes, of which there are none here. It delivers the pending messages, and
    // then sees `remoteClosed` (the server has finished sending) and calls `onEnd`.
    this.arrive(Buffer.alloc(0), 0, 0)
  }

  /** Ends the call at once. Unlike `conclude`, it drops the messages that have not been delivered. */
  fail(code: number, message: string, mayHaveBeenSent: boolean): void {
    this.outcome = new GrpcError(code, message, mayHaveBeenSent)
    this.notifyEnded()
  }

  private notifyEnded(): void {
    if (this.hasCallEnded) return

    this.hasCallEnded = true
    // This stops the base class from delivering further messages.
    this.isOver = true
    clearTimeout(this.timer)

    try {
      this.handler.ended(this.outcome, this.trailers)
    } catch (error) {
      this.owner.handlerFailed(error)
    }
  }

  // The base class splits the received bytes into messages, and calls the next four methods: for each message, after
  // the last one, for a message that must be rejected, and when `resume` has delivered bytes that were held back.

  protected override onMessage(message: Uint8Array): void {
    this.callHandler(() => this.handler.message(message))
  }

  protected override onEnd(): void {
    this.notifyEnded()
  }

  protected override onFault({ code, message }: MessageFault): void {
    this.owner.abortCall(this, code, message)
  }

  protected override onConsumed(): void {
    if (!this.isOver) this.owner.bytesConsumed(this)
  }

  /** Runs a method of the handler. If it throws, the call fails. */
  private callHandler(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.owner.handlerFailed(error)
      this.owner.abortCall(this, Code.internal, 'the handler of a stream failed')
    }
  }
}
