import type { Pipe } from '../os/pipe.ts'
import type { Process } from '../os/process.ts'

/** Node.js sends ten keepalive probes, one per second. */
const keepAliveProbesMs = 10_000
/** How long Linux retransmits data that is not acknowledged. */
const retransmissionsMs = 15 * 60_000

/**
 * Decides when a socket learns that its connection is dead: after a `half-open` fault, or after the peer's machine has
 * lost power. Nothing arrives on such a connection, so TCP notices only if it sends something itself, which is either
 * data or keepalive probes. An idle socket without keepalive stays open forever.
 */
export class DeadConnection {
  private readonly process: Process
  private readonly out: Pipe
  private readonly fail: (code: string) => void
  /** Counts the changes of the keepalive setting, so that the timer of an earlier setting is ignored. */
  private keepAliveVersion = 0
  private isRetransmitting = false

  /** `out` carries the socket's data to its peer. `fail` destroys the socket with an error. */
  constructor(process: Process, out: Pipe, fail: (code: string) => void) {
    this.process = process
    this.out = out
    this.fail = fail
  }

  /**
   * Starts the keepalive timer. `delay` is the idle time before the first probe, or undefined to turn keepalive off.
   */
  setKeepAlive(delay: number | undefined): void {
    const version = ++this.keepAliveVersion
    if (delay === undefined) return

    this.process.post(() => {
      // TCP sends no probes while it is retransmitting data.
      if (version !== this.keepAliveVersion || !this.out.isEmpty) return

      // A machine that has rebooted responds to a probe with a reset.
      this.fail(this.out.canDeliver ? 'ECONNRESET' : 'ETIMEDOUT')
    }, delay + keepAliveProbesMs)
  }

  /** Starts the retransmission timer, if the socket has sent its first segment that cannot be acknowledged. */
  checkUnacknowledged(): void {
    if (this.isRetransmitting || this.out.isEmpty) return

    this.isRetransmitting = true
    this.process.post(() => this.fail('ETIMEDOUT'), retransmissionsMs)
  }
}
