import { checkElectionTimeouts, type Milliseconds } from '../../core/index.ts'

/** Options for a Multi-Paxos member. `alpha` must be the same on all members. The others may differ temporarily. */
export interface MultiPaxosOptions {
  /**
   * Minimum election timeout, in milliseconds. A follower that hears from no leader starts an election after a random
   * time between this and the maximum. Use at least three times the sum of the round trip and the disk sync time, or
   * healthy leaders will be deposed. A much higher value only slows failover. Default: 1,000.
   */
  readonly electionTimeoutMin: Milliseconds
  /**
   * Maximum election timeout, in milliseconds. A narrow range makes split votes likelier. Default: twice the minimum.
   */
  readonly electionTimeoutMax?: Milliseconds
  /**
   * Time between the leader's heartbeats, in milliseconds. Must be at most half of `electionTimeoutMin`, or one lost
   * message could depose the leader. A very low value wastes CPU time. Default: 100.
   */
  readonly heartbeatInterval: Milliseconds
  /**
   * Maximum number of slots that may be proposed but not yet decided (α in "Paxos Made Simple"). It is also the number
   * of slots after which a new membership takes effect. Never change it in an existing cluster: members with different
   * values would use different quorums for the same slot. Default: 32.
   */
  readonly alpha: number
  /**
   * Maximum total size of the values in one message or record, in bytes. At least one value is always included. A high
   * limit makes lost messages expensive, and a low one slows catching up. Default: 1 MiB.
   */
  readonly maxMessageBytes: number
  /**
   * Maximum total size of the undecided commands that a leader accepts, in bytes. This keeps large commands from
   * exhausting its memory. Default: 64 MiB.
   */
  readonly maxUncommittedBytes: number
}

/** Default options, suitable for members in one data center. */
export const defaultMultiPaxosOptions: MultiPaxosOptions = {
  electionTimeoutMin: 1000,
  heartbeatInterval: 100,
  alpha: 32,
  maxMessageBytes: 1024 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
}

/** Throws a `RangeError` that explains the problem if no cluster could work with these options. */
export function checkOptions(options: MultiPaxosOptions): void {
  const { electionTimeoutMin, heartbeatInterval, alpha } = options
  const names = ['electionTimeoutMin', 'heartbeatInterval', 'alpha', 'maxMessageBytes', 'maxUncommittedBytes'] as const
  for (const name of names) {
    const value = options[name]
    if (!(Number.isFinite(value) && value > 0))
      throw new RangeError(`Multi-Paxos: ${name} must be positive, not ${value}`)
  }

  if (!Number.isInteger(alpha)) throw new RangeError(`Multi-Paxos: alpha must be an integer, not ${alpha}`)
  checkElectionTimeouts('Multi-Paxos', options)
  if (heartbeatInterval * 2 > electionTimeoutMin) {
    throw new RangeError(
      `Multi-Paxos: heartbeatInterval (${heartbeatInterval} ms) must be at most half of electionTimeoutMin ` +
        `(${electionTimeoutMin} ms), or one late heartbeat deposes a healthy leader; a tenth is usual`,
    )
  }
}
