import type { Channel } from '../../core/index.ts'

/** For a peer that was never reached, a warning is logged after this many failures in a row: about two seconds. */
const failuresBeforeWarning = 5

/**
 * When a failure is logged as a warning, instead of at the debug level.
 *
 * A member connects to each peer on three channels: `urgent`, `bulk` and `snapshot`. If the peer is down, all three
 * keep failing. So, except with `always`, only the urgent channel warns, and only once until it connects again.
 *
 * - `always`: each time, and on every channel.
 * - `at once`: already for the first failed attempt.
 * - `if it lasts`: only if an open connection was lost, or several attempts have failed. Members that start together
 *   cannot reach each other at first, and that deserves no warning.
 */
export type WarningPolicy = 'always' | 'at once' | 'if it lasts'

/** Counts the failures of one outgoing connection since its last successful handshake, and chooses their log level. */
export class ConnectionFailures {
  count = 0
  private readonly channel: Channel
  /** Whether one of the counted failures has already deserved a warning. */
  private hasDeservedWarning = false

  constructor(channel: Channel) {
    this.channel = channel
  }

  /** Counts a failure, and returns its log level. `wasOpen` tells a lost connection from a failed attempt. */
  record(policy: WarningPolicy, wasOpen: boolean): 'warn' | 'debug' {
    this.count++
    const deservesWarning = wasOpen || policy === 'at once' || this.count >= failuresBeforeWarning
    const isFirstToDeserveIt = deservesWarning && !this.hasDeservedWarning
    if (deservesWarning) this.hasDeservedWarning = true

    if (policy === 'always') return 'warn'
    return this.channel === 'urgent' && isFirstToDeserveIt ? 'warn' : 'debug'
  }

  reset(): void {
    this.count = 0
    this.hasDeservedWarning = false
  }
}
