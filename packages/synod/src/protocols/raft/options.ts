import { checkElectionTimeouts, type Milliseconds } from '../../core/index.ts'

/**
 * Options for a Raft member. All members should use the same values, but the cluster works if they differ. "§5.2" cites
 * the Raft paper, and "Ongaro §9.6" the dissertation.
 */
export interface RaftOptions {
  /**
   * Minimum election timeout, in milliseconds (§5.2). A follower that hears from no leader starts an election after a
   * random time between this and the maximum. Use at least three times the sum of the round trip and the disk sync
   * time, or healthy leaders will be deposed. A much higher value only slows failover. Default: 1,000.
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
   * Enables Pre-Vote: a member checks that it could win an election before it increases its term (Ongaro §9.6). Without
   * it, a member that was partitioned returns with a high term and deposes a healthy leader. Default: true.
   */
  readonly preVote: boolean
  /**
   * Enables CheckQuorum: a leader that does not hear from a quorum steps down, and followers of a live leader ignore
   * candidates (Ongaro §4.2.3, §6.2). Without it, a leader that can send but not receive stays in place forever and
   * commits nothing. Default: true.
   */
  readonly checkQuorum: boolean
  /**
   * Maximum total size of the entries in one append, in bytes. At least one entry is always included. A high limit
   * makes lost messages expensive, and a low one slows catching up. Default: 1 MiB.
   */
  readonly maxMessageBytes: number
  /**
   * Maximum number of appends in flight to one follower. With 1, the leader waits for each response. Thousands can
   * flood a slow follower. Default: 256.
   */
  readonly maxInflightMessages: number
  /**
   * Maximum total size of the entries in flight to one follower, in bytes. If it exceeds the link's queue, entries are
   * dropped and resent. Default: 8 MiB.
   */
  readonly maxInflightBytes: number
  /**
   * Maximum total size of the uncommitted entries that a leader accepts, in bytes. This keeps a leader that has lost
   * its quorum from filling its disk. Default: 64 MiB.
   */
  readonly maxUncommittedBytes: number
}

/** Default options, suitable for members in one data center. */
export const defaultRaftOptions: RaftOptions = {
  electionTimeoutMin: 1000,
  heartbeatInterval: 100,
  preVote: true,
  checkQuorum: true,
  maxMessageBytes: 1024 * 1024,
  maxInflightMessages: 256,
  maxInflightBytes: 8 * 1024 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
}

/** Throws a `RangeError` that explains the problem if no cluster could work with these options. */
export function checkOptions(options: RaftOptions): void {
  const { electionTimeoutMin, heartbeatInterval } = options
  const positiveOptions = [
    'electionTimeoutMin',
    'heartbeatInterval',
    'maxMessageBytes',
    'maxInflightMessages',
    'maxInflightBytes',
    'maxUncommittedBytes',
  ] as const
  for (const name of positiveOptions) {
    const value = options[name]
    if (!(Number.isFinite(value) && value > 0)) throw new RangeError(`Raft: ${name} must be positive, not ${value}`)
  }

  checkElectionTimeouts('Raft', options)

  if (heartbeatInterval * 2 > electionTimeoutMin) {
    throw new RangeError(
      `Raft: heartbeatInterval (${heartbeatInterval} ms) must be at most half of electionTimeoutMin ` +
        `(${electionTimeoutMin} ms), or one late heartbeat deposes a healthy leader; a tenth is usual`,
    )
  }
}
