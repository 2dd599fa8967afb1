import { byzantineFaults, type MembershipChange, type Milliseconds, type NodeId } from '../../core/index.ts'

/**
 * Options for a PBFT replica. Start from `defaultPbftOptions`. `instance`, `checkpointInterval`, `window`,
 * `snapshotInterval` and `snapshotBytes` must be the same on all replicas.
 */
export interface PbftOptions {
  /**
   * The cluster's name, which is included in every signed message. Clusters that share keys must have different names,
   * or votes from one could be replayed in the other. Default: the empty string.
   */
  readonly instance: string
  /**
   * Number of requests between checkpoints (K in the paper). At a checkpoint, each replica signs the digest of its
   * state, and the checkpoint is "stable" once a quorum has. A smaller value costs more signatures. A larger value
   * makes view changes slower, because they order everything after the last stable checkpoint again. Default: 32.
   */
  readonly checkpointInterval: number
  /**
   * How many sequence numbers above the stable checkpoint may be in use (L in the paper). Must be at least twice
   * `checkpointInterval`, or ordering would pause at each checkpoint until it is stable. Default: 256.
   */
  readonly window: number
  /**
   * How long a backup waits for a request to be executed before it requests a view change, in milliseconds (T in the
   * paper). The timeout doubles with each view change that makes no progress. Allow for several message delays and disk
   * syncs, or backups will replace healthy primaries. Default: 1,000.
   */
  readonly viewChangeTimeout: Milliseconds
  /**
   * Upper limit for the doubled view-change timeout, in milliseconds. If it is too low for the network's worst delays,
   * no view lasts long enough to decide anything. Default: 30,000.
   */
  readonly viewChangeTimeoutMax: Milliseconds
  /**
   * How often a replica reports its progress and resends messages that appear lost, in milliseconds. Must be at most a
   * fifth of `viewChangeTimeout`. Default: 100.
   */
  readonly statusInterval: Milliseconds
  /**
   * Normally backups replace the primary only while a request is waiting. If true, they also do so in two other cases:
   *
   * - A quorum has not heard from the primary for the view-change timeout.
   * - A quorum has restarted. Those replicas may have forgotten votes, so they cannot vote in the current view.
   *
   * Default: false.
   */
  readonly fastFailover?: boolean
  /**
   * How long a replica may delay its commit to replicas that are not waiting for the decision, in milliseconds. If
   * another message goes to such a replica sooner, the commit is sent in the same frame. Default: 0, which sends all
   * commits immediately.
   */
  readonly commitDelay: Milliseconds
  /**
   * Maximum total size of the requests in one response to a lagging replica, in bytes. A response always includes at
   * least one request. Default: 1 MiB.
   */
  readonly maxMessageBytes: number
  /**
   * Number of requests between snapshots. All replicas take a snapshot at the first checkpoint after this many
   * requests, or after `snapshotBytes` bytes of requests. A replica that lags further behind installs a peer's
   * snapshot, once more replicas attest to it than may be faulty. Default: 12,800.
   */
  readonly snapshotInterval: number
  /** Total size of the requests between snapshots, in bytes. See `snapshotInterval`. Default: 256 MiB. */
  readonly snapshotBytes: number
  /**
   * Each member publishes metadata about itself, such as its address, which is called its "contact". This function
   * validates new metadata (`text`) that is to replace the member's current metadata (`known`). Return true if the rest
   * of the replica can parse it and it changes nothing that other members have consented to. Rejected metadata is
   * ignored. By default, any text is accepted.
   */
  readonly isContact?: (text: string, known: string | undefined) => boolean
  /**
   * Returns the membership change that a member consents to in its metadata, if any. A change is made once a quorum
   * consents to it. Without this option, the membership never changes.
   */
  readonly consentIn?: (contact: string) => MembershipChange | undefined
  /** The current voters, for a replica that is joining a running cluster. They are stored at bootstrap. */
  readonly introduced?: readonly NodeId[]
  /**
   * @internal Makes backups blame the primary even for requests that they have not forwarded to it, which lets a faulty
   * member depose honest primaries. Old versions did that. Only the simulator sets this, to replay the runs that those
   * versions recorded (replay files of format versions 2 and 3).
   */
  readonly blamesUnforwarded?: boolean
}

/** Default options, suitable for replicas in one data center. */
export const defaultPbftOptions: PbftOptions = {
  instance: '',
  checkpointInterval: 32,
  window: 256,
  viewChangeTimeout: 1000,
  viewChangeTimeoutMax: 30_000,
  statusInterval: 100,
  commitDelay: 0,
  maxMessageBytes: 1024 * 1024,
  snapshotInterval: 12_800,
  snapshotBytes: 256 * 1024 * 1024,
}

/** Throws a `RangeError` that explains the problem if no cluster could work with these options. */
export function checkOptions(options: PbftOptions): void {
  const { checkpointInterval, window, viewChangeTimeout, viewChangeTimeoutMax, statusInterval } = options
  const { commitDelay, maxMessageBytes, snapshotInterval, snapshotBytes } = options

  const times = { viewChangeTimeout, viewChangeTimeoutMax, statusInterval }
  const sizes = { checkpointInterval, window, maxMessageBytes, snapshotInterval, snapshotBytes }
  for (const [name, value] of Object.entries({ ...sizes, ...times }))
    if (!(Number.isFinite(value) && value > 0)) throw new RangeError(`PBFT: ${name} must be positive, not ${value}`)
  if (!(Number.isFinite(commitDelay) && commitDelay >= 0))
    throw new RangeError(`PBFT: commitDelay must be zero or positive, not ${commitDelay}`)

  if (!Number.isInteger(checkpointInterval) || !Number.isInteger(window) || window < 2 * checkpointInterval)
    throw new RangeError(
      `PBFT: window (${window}) must be an integer and at least twice checkpointInterval (${checkpointInterval}), ` +
        'or ordering would pause until each checkpoint is stable',
    )
  if (viewChangeTimeoutMax < viewChangeTimeout)
    throw new RangeError(
      `PBFT: viewChangeTimeoutMax (${viewChangeTimeoutMax} ms) must not be below viewChangeTimeout (${viewChangeTimeout} ms)`,
    )
  if (statusInterval * 5 > viewChangeTimeout)
    throw new RangeError(
      `PBFT: statusInterval (${statusInterval} ms) must be at most a fifth of viewChangeTimeout (${viewChangeTimeout} ms), ` +
        'or a single lost message could replace a healthy primary',
    )
}

/** The fewest replicas of a new cluster: four, which tolerate one fault. */
export const replicasMin: number = byzantineFaults.initialMembers.min
/** The most replicas: thirteen. Each request takes about n² messages, which becomes too expensive above that. */
export const replicasMax: number = byzantineFaults.initialMembers.max

/** Throws a `RangeError` unless there are from `minimum` to `replicasMax` replicas, all with different names. */
export function checkReplicas(replicas: readonly string[], minimum: number = replicasMin): void {
  if (replicas.length < minimum || replicas.length > replicasMax)
    throw new RangeError(`PBFT: needs ${minimum} to ${replicasMax} replicas, not ${replicas.length}`)
  if (new Set(replicas).size !== replicas.length) throw new RangeError('PBFT: the replicas must have different names')
}
