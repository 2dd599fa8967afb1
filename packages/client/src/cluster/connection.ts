import { Code, GrpcError, startTimeout, withResolvers } from 'synod/internal/grpc'
import type { CallOptions, ClientStream, ClientStreamHandler, GrpcChannel, UnaryOptions } from 'synod/internal/grpc'
import { unresponsiveReason } from './member-errors.ts'

/** A member that has been silent for longer than this must pass a health check before it gets another call. */
const trustedMs = 1000
/** How long a member may take to respond to a health check. */
export const healthCheckMs = 5000

/**
 * The connection to one member. A frozen or unreachable member leaves its connections open, and a write that is sent to
 * it would have an unknown outcome. So callers first use `ready` to find out whether the member still responds.
 *
 * The socket is unreferenced, so an idle client does not keep the process from exiting. While a call or stream is open,
 * a timer keeps the process alive instead.
 */
export class Connection implements GrpcChannel {
  private readonly channel: GrpcChannel
  /** How long the handshake may take. */
  private readonly connectMs: number
  /** When the member last responded; undefined until the handshake is complete. */
  private heardAt: number | undefined
  /** The handshake or health check in progress, which concurrent calls share. */
  private checkInProgress: Promise<void> | undefined
  private openCalls = 0
  /** Set once the handshake or a health check has failed. The connection then takes no new calls. */
  private isRetired = false

  /** `channel` must have been opened with `unref`. `timeout` is the time limit for a call, in milliseconds. */
  constructor(channel: GrpcChannel, timeout: number) {
    this.channel = channel
    // The handshake can outlive the call that began it, so even with a short timeout it gets as long as a health check.
    this.connectMs = Math.max(timeout, healthCheckMs)
  }

  get closed(): boolean {
    return this.isRetired || this.channel.closed
  }

  /** Whether the member has ever responded on this connection. */
  get wasEstablished(): boolean {
    return this.heardAt !== undefined
  }

  get isIdle(): boolean {
    return this.openCalls === 0
  }

  /**
   * Resolves when the member is known to respond. Otherwise rejects with a `GrpcError`, and the connection is `closed`.
   */
  async ready(): Promise<void> {
    const wasHeardRecently = this.heardAt !== undefined && performance.now() - this.heardAt < trustedMs
    // `channel.ready` waits only for the handshake, and sends no health check.
    if (wasHeardRecently) return this.channel.ready()

    this.checkInProgress ??= this.awaitResponse()
    return this.checkInProgress
  }

  /** Waits for the handshake of a new connection, or checks the health of an established one. Retires it on failure. */
  private async awaitResponse(): Promise<void> {
    const { promise: silence, reject } = withResolvers<never>()
    const limit = this.wasEstablished ? healthCheckMs : this.connectMs
    const mayHaveBeenSent = false
    const timer = startTimeout(
      () => reject(new GrpcError(Code.unavailable, unresponsiveReason, mayHaveBeenSent)),
      limit,
    ).unref()

    try {
      const response = this.wasEstablished ? this.healthCheck() : this.channel.ready()
      await Promise.race([response, silence])
      this.heardAt = performance.now()
    } catch (error) {
      this.isRetired = true
      this.closeIfRetired()
      throw error
    } finally {
      clearTimeout(timer)
      this.checkInProgress = undefined
    }
  }

  /** Resolves if the member responds at all. Even an error status, such as a refusal, proves that it is running. */
  private async healthCheck(): Promise<void> {
    try {
      await this.channel.unary('/grpc.health.v1.Health/Check', new Uint8Array(0))
    } catch (error) {
      if (!(error instanceof GrpcError) || this.channel.closed) throw error
    }
  }

  /** Closes a retired connection after its last call. Those calls may still succeed if the member was only paused. */
  private closeIfRetired(): void {
    if (this.isRetired && this.isIdle) this.channel.close()
  }

  async unary(path: string, message: Uint8Array, options: UnaryOptions = {}): Promise<Uint8Array> {
    // A call with a timeout has its own timer, which keeps the process alive.
    const processHold = options.timeout === undefined ? holdProcess() : undefined
    this.openCalls++
    try {
      const response = await this.channel.unary(path, message, options)
      this.heardAt = performance.now()
      return response
    } finally {
      this.callEnded(processHold)
    }
  }

  /** Opens a stream, whose messages count as signs of life. */
  stream(path: string, handler: ClientStreamHandler, options?: CallOptions): ClientStream {
    const observer: ClientStreamHandler = {
      message: (message) => {
        this.heardAt = performance.now()
        handler.message(message)
      },
      writable: () => handler.writable?.(),
      ended: (error, trailers) => {
        handler.ended(error, trailers)
        this.callEnded(processHold)
      },
    }

    // The process is held only once the stream is open, so that an exception here leaves no timer behind.
    const stream = this.channel.stream(path, observer, options)
    const processHold = holdProcess()
    this.openCalls++
    return stream
  }

  private callEnded(processHold: NodeJS.Timeout | undefined): void {
    clearTimeout(processHold)
    this.openCalls--
    this.closeIfRetired()
  }

  close(): void {
    this.channel.close()
  }
}

/** A timer that never fires, and keeps the process alive until it is cleared. */
function holdProcess(): NodeJS.Timeout {
  return startTimeout(() => undefined, Infinity)
}
