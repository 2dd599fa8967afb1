import type { Limits } from '../limits.ts'

export type ExpiredTimeout =
  /** The client has not sent its first SETTINGS in time. */
  | 'handshake_timeout'
  /** The connection has had no calls for too long. */
  | 'idle_timeout'
  /** The client has been silent for a while, so a keepalive PING is due. */
  | 'ping_due'
  /** The client has not acknowledged the keepalive PING. */
  | 'keepalive_timeout'
  /** The client has not acknowledged the PING of a graceful shutdown. */
  | 'shutdown_timeout'

/** The timeouts of a client's connection. All times come from `performance.now()`. */
export class ConnectionTimeouts {
  private readonly limits: Limits
  private readonly openedAt: number
  /** When the last call ended. */
  idleSince: number
  /** When a graceful shutdown began. It is set only until the client acknowledges the shutdown's PING. */
  drainingSince: number | undefined = undefined
  /** When the keepalive PING was sent, while it is unacknowledged. */
  private pingedAt: number | undefined = undefined

  constructor(limits: Limits, now: number) {
    this.limits = limits
    this.openedAt = now
    this.idleSince = now
  }

  /** Called when the client has acknowledged a PING. */
  pingAnswered(): void {
    this.pingedAt = undefined
  }

  /** Returns the timeout that has expired, if any. After 'ping_due', the caller must send a PING at once. */
  check(now: number, lastReceivedAt: number, hasPeerSettings: boolean, openCalls: number): ExpiredTimeout | undefined {
    const { handshakeTimeoutMs, keepaliveIntervalMs, keepaliveTimeoutMs, idleTimeoutMs } = this.limits

    // Until the client has sent its SETTINGS, and during a shutdown, only one timeout applies.
    if (!hasPeerSettings) return now - this.openedAt >= handshakeTimeoutMs ? 'handshake_timeout' : undefined
    if (this.drainingSince !== undefined)
      return now - this.drainingSince >= keepaliveTimeoutMs ? 'shutdown_timeout' : undefined

    if (openCalls === 0 && now - this.idleSince >= idleTimeoutMs) return 'idle_timeout'

    // Keepalive: a client that has been silent for too long gets one PING, which it must acknowledge in time.
    if (now - lastReceivedAt < keepaliveIntervalMs) {
      this.pingedAt = undefined
      return undefined
    }
    if (this.pingedAt !== undefined) return now - this.pingedAt >= keepaliveTimeoutMs ? 'keepalive_timeout' : undefined
    this.pingedAt = now
    return 'ping_due'
  }
}
