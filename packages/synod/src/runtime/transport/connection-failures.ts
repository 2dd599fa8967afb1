import type { Channel } from '../../core/index.ts'

// Failures are counted instead of time, so that a pause of this process does not count.

/** A peer that responds, but does not complete the handshake, causes a warning after this many such failures. */
const faultsBeforeWarning = 5
/** A peer that was never reached may still be starting. It causes a warning after about ten seconds. */
const failuresWhileStarting = 12
/** A peer that has said that it stops may be restarting. It causes a warning after about a minute. */
const failuresWhileRestarting = 45

/**
 * When a failure is logged as a warning.
 *
 * A member connects to each peer on three channels: `urgent`, `bulk` and `snapshot`. If the peer is down, all three
 * keep failing. So, except with `always`, only the urgent channel warns, and only once until it connects again.
 *
 * - `always`: each time, and on every channel.
 * - `at once`: already for the first failed attempt.
 * - `if it lasts`: after several such failures, or as for `absent`.
 * - `absent`: the peer does not run, or is not ready. That is normal while members start or stop, so it deserves a
 *   warning only after a while, or if the peer has vanished without notice.
 */
export type WarningPolicy = 'always' | 'at once' | 'if it lasts' | 'absent'

interface Failure {
  readonly policy: WarningPolicy
  /** Tells a lost connection from a failed attempt. */
  readonly wasOpen: boolean
  /** Whether the peer has said that it stops. */
  readonly hasPeerStopped: boolean
}

/** Counts the failures of one outgoing connection since its last successful handshake, and chooses their log level. */
export class ConnectionFailures {
  count = 0
  private readonly channel: Channel
  /** The number of counted failures with the policy `if it lasts`. */
  private faults = 0
  /** Whether the counted failures began with a lost connection. */
  private wasLost = false
  /** Whether one of the counted failures has already deserved a warning. */
  private hasDeservedWarning = false

  constructor(channel: Channel) {
    this.channel = channel
  }

  /** Counts a failure, and returns its log level. */
  record(failure: Failure): 'warn' | 'info' | 'debug' {
    const { policy, wasOpen } = failure
    this.count++
    if (policy === 'if it lasts') this.faults++
    if (wasOpen) this.wasLost = true

    const deservesWarning = this.deservesWarning(failure)
    const isFirstToDeserveIt = deservesWarning && !this.hasDeservedWarning
    if (deservesWarning) this.hasDeservedWarning = true

    if (policy === 'always') return 'warn'
    if (this.channel !== 'urgent') return 'debug'
    if (isFirstToDeserveIt) return 'warn'
    return wasOpen ? 'info' : 'debug'
  }

  private deservesWarning({ policy, wasOpen, hasPeerStopped }: Failure): boolean {
    if (policy === 'always' || policy === 'at once' || this.faults >= faultsBeforeWarning) return true
    if (hasPeerStopped) return this.count >= failuresWhileRestarting

    // The peer's notice comes on another connection, and may not have been read yet. So the next attempt decides.
    if (this.wasLost) return !wasOpen
    return this.count >= failuresWhileStarting
  }

  reset(): void {
    this.count = 0
    this.faults = 0
    this.wasLost = false
    this.hasDeservedWarning = false
  }
}
