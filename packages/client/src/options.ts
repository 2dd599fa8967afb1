import type { ChannelTls } from 'synod/internal/grpc'
import type { Changes } from './watches/changes.ts'
import type { Lease } from './leases/lease.ts'
import type { Credentials } from './cluster/login.ts'

/** Options for `connect`. */
export interface ConnectOptions {
  /**
   * The time limit for each request in milliseconds, including failover to other endpoints. It does not limit the wait
   * for a lock: use the call's `signal` for that. Defaults to 10,000.
   */
  readonly timeout?: number
  /**
   * TLS settings in PEM format: the CA that signed the cluster's certificates and, for mutual TLS, a client certificate
   * and key. If set, every endpoint must use TLS.
   */
  readonly tls?: ChannelTls
  /**
   * The user to log in as, if the cluster has authentication enabled. The client logs in again when its token expires.
   */
  readonly user?: Credentials
  /**
   * A prefix such as `'billing/'`, which the client adds to every key, lock name and election name, and removes from
   * every result. No call can reach a key outside it. The cluster does not enforce this: use permissions for that.
   */
  readonly namespace?: string
}

/** Options that most calls accept. */
export interface CallOptions {
  /**
   * Cancels the call immediately. A canceled write rejects with `Unknown` if it may already have been sent. Any other
   * canceled call rejects with `Rejected`.
   */
  readonly signal?: AbortSignal
}

/** The option of long-running calls to wait for an unavailable cluster. */
export interface RetryOptions {
  /**
   * If true, the call keeps retrying while no member responds, instead of failing with `Rejected`. It then also waits
   * forever for a wrong address, unless its `signal` is aborted. Other errors, such as a denied permission, are still
   * thrown.
   */
  readonly retry?: boolean
}

/** Options for `Client.delete`. */
export interface DeleteOptions extends CallOptions {
  /** If true, the result's `previous` holds the deleted entries. */
  readonly previous?: boolean
}

/** Options for `Client.put`. */
export interface PutOptions extends CallOptions {
  /** A lease, or its ID, to attach the key to. The key is deleted when the lease expires or is released. */
  readonly lease?: Lease | bigint
  /** If true, the result's `previous` holds the entry that was replaced. */
  readonly previous?: boolean
}

/** Options for `Client.get`, `Client.list` and `Client.count`. */
export interface GetOptions extends CallOptions {
  /** Reads the keys as they were at this revision. Defaults to the current revision. */
  readonly revision?: number
  /** The maximum number of entries to return. By default there is no limit. */
  readonly limit?: number
  /**
   * If true, one member serves the read from its own data. This works without a leader, but the result may be stale. By
   * default, reads are linearizable.
   */
  readonly serializable?: boolean
  /** If true, values are not transferred, and every entry's value is empty. */
  readonly keysOnly?: boolean
}

/** Options for `Client.pages`. */
export interface PagesOptions extends Pick<GetOptions, 'revision' | 'keysOnly' | 'signal'> {
  /** The maximum number of entries in a page. Defaults to 1,000. */
  readonly size?: number
}

/** Options for `Client.watch`. */
export interface WatchOptions extends RetryOptions {
  /** The first revision to report. By default, the watch reports the changes made after it has started. */
  readonly from?: number
  /** If true, each change's `previous` holds the entry that it replaced or deleted. */
  readonly previous?: boolean
  /** Stops the watch. The iteration then ends without an error. */
  readonly signal?: AbortSignal
}

/** Options for `Client.leaders`. */
export interface LeadersOptions extends RetryOptions {
  /** If true, the iteration yields undefined whenever it finds that there is no leader, also at its start. */
  readonly vacancies?: boolean
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal
}

/** Options for `Client.mirror`. */
export interface MirrorOptions extends RetryOptions {
  /**
   * Called after the mirror has applied a batch of changes, but not for its initial contents. After a compaction or
   * a recovery, one batch holds the net difference. The callback is not awaited. If it throws, the mirror stops.
   */
  readonly onChange?: (changes: Changes) => void
  /** Stops waiting for the initial contents. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal
}

/** Options for `Client.lock`, `Client.campaign` and `Client.lead`. */
export interface LockOptions extends RetryOptions {
  /**
   * The TTL in seconds of the lease behind the lock. If this client stops renewing the lease for that long, another
   * client can acquire the lock. Defaults to 10.
   */
  readonly ttl?: number
  /** Stops waiting immediately. The call then rejects with the signal's reason, except that `lead` resolves. */
  readonly signal?: AbortSignal
}

/** Options for `Client.tryLock`. */
export interface TryLockOptions extends Omit<LockOptions, 'retry'> {
  /** How long to wait for a lock that another client holds, in milliseconds from the start of the call. Defaults to 0. */
  readonly wait?: number
}

/** Options for `Client.register`. */
export interface RegisterOptions extends RetryOptions {
  /** The key is deleted this many seconds after the client last reached the cluster. Defaults to 10. */
  readonly ttl?: number
  /** Stops waiting for the first write. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal
}
