import type { Pipe } from '../../os/pipe.ts'
import type { Process } from '../../os/process.ts'

/** Node.js sends ten keepalive probes, one per second. */
const keepAliveProbesMs = 10_000
/** How long Linux retransmits data that is not acknowledged. */
const retransmissionsMs = 15 * 60_000

/**
 * Decides when a socket finds out that its connection is dead. The socket creates this object when the connection dies.
 *
 * A connection dies silently when the peer's machine loses power, or when the simulator injects a `half-open` fault.
 * Nothing arrives from then on, not even an error. TCP can only notice by sending something and getting no
 * acknowledgment, so there are three cases:
 *
 * - The socket has sent data. It fails when the retransmissions have timed out.
 * - The socket is idle, with keepalive on. It fails when the keepalive probes have timed out.
 * - The socket is idle, with keepalive off. It stays open forever.
 */
export class DeadConnection {
  private readonly process: Process
  /** Carries the socket's data towards its peer. Whatever is still in this pipe has not been acknowledged. */
  private readonly out: Pipe
  /** Destroys the socket with an error of this code. */
  private readonly fail: (code: string) => void
  /**
   * A posted timer cannot be canceled. Each change of the keepalive setting therefore increments this number, and a
   * timer that was posted under an older number does nothing.
   */
  private keepAliveVersion = 0
  private isRetransmitting = false

  constructor(process: Process, out: Pipe, fail: (code: string) => void) {
    this.process = process
    this.out = out
    this.fail = fail
  }

  /** Restarts the keepalive timer. `delay` is the idle time before the first probe. Undefined turns keepalive off. */
  setKeepAlive(delay: number | undefined): void {
    const version = ++this.keepAliveVersion
    if (delay === undefined) return

    this.process.post(() => {
      // Give up if the setting has changed, or if there is unacknowledged data: TCP then retransmits and does not
      // probe.
      if (version !== this.keepAliveVersion || !this.out.isEmpty) return

      // If the network would deliver a probe, the peer's machine gets it. That machine no longer knows the connection,
      // for example after a reboot, and answers with a reset. Otherwise the probes time out.
      this.fail(this.out.canDeliver ? 'ECONNRESET' : 'ETIMEDOUT')
    }, delay + keepAliveProbesMs)
  }

  /** Starts the retransmission timer if there is unacknowledged data. Further data does not restart the timer. */
  checkUnacknowledged(): void {
    if (this.isRetransmitting || this.out.isEmpty) return

    this.isRetransmitting = true
    this.process.post(() => this.fail('ETIMEDOUT'), retransmissionsMs)
  }
}
