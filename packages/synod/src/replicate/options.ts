import type { EngineName } from '../assembly/names/index.ts'
import type { Logger } from '../core/index.ts'
import type { EffectOf, Machine, StorageMachine } from '../machine/index.ts'
import type { AddressOptions } from '../runtime/member-addresses.ts'
import type { ArchiveOptions } from './archive/options.ts'
import type { ClientsOptions } from './clients/options.ts'
import type { Perform } from './leader/effects.ts'

/** The Ed25519 keys with which PBFT members sign their messages, in PEM format. */
export interface ReplicateSigning {
  /** This member's private key. It must not be shared with any other member. */
  readonly key: string
  /** The public keys of all members, by name. They must be the same on every member. */
  readonly publicKeys: Readonly<Record<string, string>>
}

/** Options for `replicate`. The type parameters are inferred from `machine`. */
export interface ReplicateOptions<State, Command, Result, Piece, Effect = never> extends AddressOptions {
  /** This member's data directory. No other process may use it, and it must not be copied to another member. */
  readonly data: string
  /**
   * The address of every member by name, as `host:port`. When the cluster first starts, all members need the same list.
   * After that the members know each other, and an address may change.
   */
  readonly members: Readonly<Record<string, string>>
  /**
   * A random text of at least 32 characters that all members share, such as the output of `openssl rand -hex 32`. It
   * authenticates and encrypts their connections, instead of `tls`. For a rotation, pass several, as an array or
   * separated by commas. An undefined or empty value is an error. Not allowed with `pbft`.
   */
  readonly secret?: string | readonly string[] | undefined
  /** The state machine. If its commands run on every member, it must be deterministic, and the same on every member. */
  readonly machine: Machine<State, Command, Result, Piece> | StorageMachine<State, Command, Result, Effect>
  /**
   * Performs the effects that commands request. It runs on the leader, and is retried with backoff if
   * it throws. If the leader fails before it records an effect as done, the next leader performs it again. Each effect
   * is therefore performed at least once; use `id` to detect duplicates. Not allowed with `pbft`.
   */
  readonly perform?: Perform<EffectOf<Result> | NoInfer<Effect>>
  /** Maximum number of calls of `perform` that run at the same time. Default: 16. */
  readonly concurrentEffects?: number
  /** How long a call of `perform` may take before it is aborted and retried, in milliseconds. Default: 5 minutes. */
  readonly effectTimeout?: number
  /**
   * How long idempotency keys are remembered, in milliseconds. The longest setting among the members applies to all
   * keys, including the stored ones. Default: 24 hours.
   */
  readonly keyRetention?: number
  /** Serves the clients of `connect`, and the `synod` command, on a second port. By default there is none. */
  readonly clients?: ClientsOptions
  /**
   * Continuously uploads the cluster's history, so that its state at any time can be restored. It needs a machine whose
   * commands run on the leader. By default there is no archive.
   */
  readonly archive?: ArchiveOptions
  /** The consensus engine. Default: `raft`. It cannot be changed for an existing data directory. */
  readonly engine?: EngineName
  /** The signing keys. Required with `pbft`, and not allowed with other engines. */
  readonly signing?: ReplicateSigning
  /**
   * How a member starts if its directory is empty.
   *
   * - `'auto'`: it asks the listed members. It joins their cluster, in place of its former self if there was one, or
   *   founds a cluster if they are all empty. `replicate` waits for that, without a time limit. Not with `pbft`.
   * - `true`: it was added with `addMember`.
   * - `false`: it is an initial member of a new cluster.
   *
   * Default: `false`, or `'auto'` with `archive`.
   */
  readonly join?: boolean | 'auto'
  /**
   * The consent to begin a new, empty cluster: the date of the first start, as `YYYY-MM-DD`. It counts only within a day
   * of that date, so it may stay set. Members that later start without their volumes then serve no empty state. It is
   * not needed without a secret, certificates, a token, an archive or an address beyond loopback.
   */
  readonly create?: string | undefined
  /** Receives log messages, for example `console`. By default, warnings and errors go to standard error. */
  readonly log?: Logger
  /** Aborting this signal closes the member. */
  readonly signal?: AbortSignal
  /**
   * How long a call waits for its outcome, in milliseconds. Default: 30,000, or three times `commandTimeLimit` if that
   * is more.
   */
  readonly timeout?: number
  /**
   * How long a command may take on the leader, in milliseconds. A slower one fails with the code
   * `too-slow`. A command that never ends can stall the cluster for this long. Default: 10,000.
   */
  readonly commandTimeLimit?: number
  /** Number of log entries between snapshots. Default: 100,000. */
  readonly snapshotEntries?: number
  /**
   * Minimum time that members wait without hearing from the leader before they elect a new one, in milliseconds.
   * Default: 1,000, which covers round trips of up to 300 ms between members.
   */
  readonly electionTimeout?: number
  /**
   * This member's leader priority, an integer from 0 to 1,000. Leadership moves to the voter with the highest priority
   * that has caught up and stayed healthy. Any voter can still be elected. Not allowed with `pbft`. Default: 0.
   */
  readonly leaderPriority?: number
  /**
   * After the volumes were restored from snapshots, give every voter the same new name here, such as '2027-01-01'. They
   * wait for each other, continue from the best log that is left, and lose any later commands, even acknowledged ones.
   * A name works only once. `true` accepts every such loss that the members notice, but waits only ten election
   * timeouts for a missing voter. Not allowed with `pbft`. Default: false.
   */
  readonly acceptRevertedMajority?: boolean | string
  /**
   * Keeps an upgrade of Synod reversible until `finalizeUpgrade` is called. Until then, the cluster stays at level 3,
   * which release 0.5.0 supports, and lacks what later levels add. Default: false, which finalizes the upgrade once all
   * members run this release.
   */
  readonly holdUpgrade?: boolean
}

const nothing = (): void => undefined
/** Discards all messages. */
export const silent: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing }
