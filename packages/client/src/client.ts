import { aFunction, aPositiveNumber, checkValue, interruptible } from 'synod/internal/core'
import {
  isReadOnly,
  isSerializable,
  readDeleteRangeResponse,
  readPutResponse,
  readTxnResponse,
  writeDeleteRange,
  writePut,
  writeTxn,
} from 'synod/internal/wire'
import type { ProtoWriter } from 'synod/internal/wire'
import { changeOf } from './watches/changes.ts'
import type { Changes } from './watches/changes.ts'
import type { Cluster } from './cluster/cluster.ts'
import type { Timeline } from './cluster/timeline.ts'
import type { Entry } from './entry.ts'
import { follow, followRead } from './watches/follow.ts'
import { bytesOf } from './keys.ts'
import type { Bytes, Keys } from './keys.ts'
import { Leases } from './leases/leases.ts'
import type { Lease } from './leases/lease.ts'
import type { Lock } from './locks/lock.ts'
import { Locks } from './locks/locks.ts'
import type { Claim } from './locks/locks.ts'
import { Mirror } from './watches/mirror.ts'
import type { MirrorSource } from './watches/mirror.ts'
import { Namespace } from './namespace.ts'
import { checkOptionsOf } from './option-checks.ts'
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  LeadersOptions,
  LockOptions,
  MirrorOptions,
  PagesOptions,
  PutOptions,
  RegisterOptions,
  TryLockOptions,
  WatchOptions,
} from './options.ts'
import { RangeReader } from './range-reader.ts'
import { Registration } from './leases/registration.ts'
import { deleteRequestOf, putRequestOf, requestOf } from './transaction-request.ts'
import { deletedOf, outcomeOf, storedOf } from './transaction-response.ts'
import type { Deleted, Found, Operation, Outcome, Stored, Transaction, Written } from './transaction.ts'
import { holdersAndVacancies } from './locks/holders.ts'

const defaultTtlSeconds = 10

/** As the `timeout` argument of `Cluster.ask`, undefined selects the timeout that was given to `connect`. */
const useClientTimeout = undefined

/** The holder of a plain lock publishes no value, unlike the leader of an election. */
const noValue = ''

/**
 * A client for a Synod or etcd cluster, created by `connect`.
 *
 * If a member does not respond, reads fail over to another member. A write is retried only if it was certainly not
 * applied. A failed call rejects with `Rejected` if it had no effect. A write rejects with `Unknown` if it may have
 * been applied.
 *
 * Every write increments the cluster's _revision_, and a read can ask for the keys as of an earlier revision until that
 * revision is _compacted_. If an operator _recovers_ the cluster from a backup or _replaces_ it with a new one, earlier
 * revision numbers lose their meaning. The client detects that, and reports it where it matters.
 */
export class Client implements AsyncDisposable {
  /**
   * Sends requests to the members. `cluster.ask` is for requests that are safe to repeat, and `cluster.change` is for
   * writes. Both take a gRPC path, a function that encodes the request, and a function that decodes the response.
   * `timelines.checking` wraps a decoder, so that it notices a response from a recovered or replaced cluster.
   */
  private readonly cluster: Cluster
  private readonly leases: Leases
  /**
   * Adds the prefix from the `namespace` option to the keys in requests, and removes it from the keys in responses.
   *
   * @internal
   */
  readonly namespace: Namespace
  private readonly locks: Locks
  private readonly ranges: RangeReader

  constructor(cluster: Cluster, namespace: string = '') {
    this.cluster = cluster
    this.leases = new Leases(cluster)
    this.namespace = new Namespace(namespace)
    this.locks = new Locks(cluster, this.leases, this.namespace)
    this.ranges = new RangeReader(cluster, this.namespace)
  }

  /** Reads one key. Returns undefined if the key does not exist. */
  async get(key: Bytes, options: Omit<GetOptions, 'limit'> = {}): Promise<Entry | undefined> {
    checkOptionsOf('get', options)
    const { entries } = await this.ranges.list(key, options)
    return entries[0]
  }

  /**
   * Reads a range of keys, sorted by key. All entries come from the same revision. The result has the `entries`,
   * the `count` of keys in the range, and the cluster's `revision`.
   *
   * If `keys` is a string, it selects only that one key. To list the keys under `a/`, pass `{ prefix: 'a/' }`.
   */
  async list(keys: Keys, options: GetOptions = {}): Promise<Found & Written> {
    checkOptionsOf('list', options)
    return this.ranges.list(keys, options)
  }

  /** Counts the keys in a range, without transferring them. */
  async count(keys: Keys, options: Omit<GetOptions, 'limit' | 'keysOnly'> = {}): Promise<number> {
    checkOptionsOf('count', options)
    return this.ranges.count(keys, options)
  }

  /**
   * Reads a range in pages, sorted by key. All pages come from one revision, and each has that `revision` and the
   * `count` of the whole range. An empty range yields one empty page.
   *
   * Throws `Rejected` if that revision is compacted, or the cluster is replaced, before the last page is read.
   */
  async *pages(keys: Keys, options: PagesOptions = {}): AsyncGenerator<Found & Written, void, void> {
    checkOptionsOf('pages', options)
    yield* this.ranges.pages(keys, options)
  }

  /** Sets the value of a key. Rejects with `Rejected` if it was not applied, and with `Unknown` if it may have been. */
  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<Stored> {
    checkOptionsOf('put', options)
    const { signal } = options

    const request = putRequestOf({ ...options, put: key, value }, this.namespace)
    const encode = (out: ProtoWriter): void => writePut(out, request)
    const decode = this.cluster.timelines.checking(readPutResponse)

    const response = await this.cluster.change('/etcdserverpb.KV/Put', encode, decode, { signal })
    return storedOf(response, this.namespace)
  }

  /**
   * Deletes a key or a range of keys, and reports how many were deleted. Rejects with `Rejected` if it was not applied,
   * and with `Unknown` if it may have been.
   */
  async delete(keys: Keys, options: DeleteOptions = {}): Promise<Deleted & Written> {
    checkOptionsOf('delete', options)
    const { signal } = options

    const request = deleteRequestOf({ ...options, delete: keys }, this.namespace)
    const encode = (out: ProtoWriter): void => writeDeleteRange(out, request)
    const decode = this.cluster.timelines.checking(readDeleteRangeResponse)

    const response = await this.cluster.change('/etcdserverpb.KV/DeleteRange', encode, decode, { signal })
    return { ...deletedOf(response, this.namespace), revision: response.header.revision }
  }

  /**
   * Runs a transaction atomically: the operations in `do` if every condition in `if` holds, and those in `else`
   * otherwise. Rejects with `Rejected` if it was not applied, and with `Unknown` if it may have been.
   */
  async transaction<const Do extends readonly Operation[] = [], const Else extends readonly Operation[] = []>(
    transaction: Transaction<Do, Else>,
    options: CallOptions = {},
  ): Promise<Outcome<Do, Else>> {
    checkOptionsOf('transaction', options)
    const { signal } = options

    const request = requestOf(transaction, this.namespace)
    const encode = (out: ProtoWriter): void => writeTxn(out, request)
    // A serializable read is not checked for a recovery, because its member may simply lag behind.
    const decode = isSerializable(request) ? readTxnResponse : this.cluster.timelines.checking(readTxnResponse)

    const path = '/etcdserverpb.KV/Txn'
    const response = isReadOnly(request)
      ? await this.cluster.ask(path, encode, decode, useClientTimeout, signal)
      : await this.cluster.change(path, encode, decode, { signal })
    return outcomeOf(response, this.namespace) as Outcome<Do, Else>
  }

  /**
   * Yields every change to the keys, in revision order. If the member fails, the watch resumes on another member
   * without missing a change.
   *
   * Throws `Compacted` if the changes that it needs have been compacted, or if the cluster was recovered or replaced.
   * Throws `Rejected` if the cluster refuses the watch. Also throws `Rejected` if no member responds within the
   * client's timeout, unless `retry` is set.
   */
  watch(keys: Keys, options: WatchOptions = {}): AsyncGenerator<Changes, void, void> {
    // A plain generator cannot be ended while it waits for the next change. `interruptible` runs the callback as soon
    // as the caller stops iterating, and the abort then ends that wait.
    const abandoned = new AbortController()
    return interruptible(this.watchUntil(abandoned.signal, keys, options), () => abandoned.abort())
  }

  /** Implements `watch`, until the signal `abandoned` is aborted. */
  private async *watchUntil(
    abandoned: AbortSignal,
    keys: Keys,
    options: WatchOptions,
  ): AsyncGenerator<Changes, void, void> {
    checkOptionsOf('watch', options)
    // A start revision of 0 means from now on. With `previous`, each change also has the key's entry before the change.
    const { from = 0, previous = false, retry = false } = options
    const signal = AbortSignal.any([abandoned, signalOrNever(options.signal)])

    const watchRequest = { ...this.namespace.range(keys), startRevision: from, prevKv: previous }
    for await (const { events, revision } of follow(this.cluster, watchRequest, this.failoverTimeout(retry), signal)) {
      // The cluster also reports revisions in which none of these keys changed.
      if (events.length === 0) continue
      yield { revision, changes: events.map((event) => changeOf(event, this.namespace)) }
    }
  }

  /**
   * Reads the keys into memory, and keeps that copy up to date through outages, compactions and recoveries until it is
   * closed.
   *
   * Rejects with `Rejected` if no member responds when the call starts, unless `retry` is set.
   */
  async mirror(keys: Keys, options: MirrorOptions = {}): Promise<Mirror> {
    checkOptionsOf('mirror', options)
    const { onChange, retry = false, signal } = options

    // The mirror reads all keys with `pages`, and then applies the changes from `watch`. If it cannot continue from
    // there, for example because a recovery has ended the _timeline_ (the history of revisions), it reads them again.
    const source: MirrorSource = {
      timeline: () => this.cluster.timelines.current,
      pages: (revision, stopSignal) => this.pages(keys, { revision, signal: stopSignal }),
      watch: (from, timeline, stopSignal) => this.mirroredChanges(keys, from, timeline, stopSignal),
    }

    const mirror = new Mirror(source, onChange)
    await mirror.start(retry, signalOrNever(signal))
    return mirror
  }

  /**
   * Yields the changes for a mirror, from the revision `from` on. Unlike `watch`, it waits through any outage, also
   * yields revisions without changes, and simply ends when the mirror must read the keys again.
   */
  private async *mirroredChanges(
    keys: Keys,
    from: number,
    timeline: Timeline,
    signal: AbortSignal,
  ): AsyncGenerator<Changes> {
    const watchRequest = { ...this.namespace.range(keys), startRevision: from, prevKv: false }
    const options = { timeline, failoverTimeout: Infinity, signal }
    for await (const { events, revision } of followRead(this.cluster, watchRequest, options))
      yield { revision, changes: events.map((event) => changeOf(event, this.namespace)) }
  }

  /**
   * Writes a key that is deleted when this process dies, for example to announce a service. The key is attached to a
   * lease, which expires unless the client renews it within its time to live (TTL). If the lease expires during an
   * outage, or someone deletes the key, the client writes the key again, until the registration is released. An
   * existing key is overwritten, so give each process its own key.
   *
   * Rejects with `Rejected` if no member responds when the call starts, unless `retry` is set. The key may then still
   * appear, but expires after its TTL.
   */
  async register(key: Bytes, value: Bytes, options: RegisterOptions = {}): Promise<Registration> {
    checkOptionsOf('register', options)
    const { ttl, retry = false, signal } = options

    const registered = { key: this.namespace.key(key), value: bytesOf(value), seconds: secondsOf(ttl) }
    const registration = new Registration(this.cluster, this.leases, registered)
    await registration.start(retry, signalOrNever(signal))
    return registration
  }

  /**
   * Creates a lease with a TTL of `ttl` seconds (10 by default, rounded up to an integer). The client renews the lease
   * in the background until the lease is released or the client is closed.
   */
  async lease(ttl: number = defaultTtlSeconds, options: CallOptions = {}): Promise<Lease> {
    checkValue('client.lease: `ttl`', ttl, aPositiveNumber)
    checkOptionsOf('lease', options)
    return this.leases.grant(secondsOf(ttl), options.signal)
  }

  /**
   * Waits until this client holds the lock called `name`. The lock is compatible with those of etcd's clients and
   * `synod lock`.
   *
   * Rejects with `Rejected` if no member responds when the call starts, unless `retry` is set. Once the client has
   * joined the lock's queue of waiters, it keeps waiting even while the cluster is unavailable. To limit the wait, pass
   * `signal: AbortSignal.timeout(ms)`.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    checkOptionsOf('lock', options)
    return this.locks.acquire(this.lockRequest(name, noValue, options), options.retry ?? false)
  }

  /**
   * Acquires the lock called `name` if it is free, or if it passes to this client within `wait` milliseconds.
   * Otherwise returns undefined, which always means that another client held the lock.
   *
   * Even if `wait` is 0, the call waits for the cluster's response to one attempt, and rejects with `Rejected` if no
   * member responds. To limit the whole call, pass `signal: AbortSignal.timeout(ms)`.
   */
  async tryLock(name: string, options: TryLockOptions = {}): Promise<Lock | undefined> {
    checkOptionsOf('tryLock', options)
    return this.locks.tryAcquire(this.lockRequest(name, noValue, options), options.wait ?? 0)
  }

  /**
   * Waits until this client wins the election called `name`. An election is a lock whose holder publishes a value, such
   * as its address. Until the returned lock is released or lost, the method `leaders` reports `value` to all observers.
   */
  async campaign(name: string, value: Bytes, options: LockOptions = {}): Promise<Lock> {
    checkOptionsOf('campaign', options)
    return this.locks.acquire(this.lockRequest(name, value, options), options.retry ?? false)
  }

  /**
   * Campaigns in the election called `name`, and calls `work` each time this client becomes the leader.
   *
   * If the client loses the leadership, `lock.signal` is aborted. `work` must then return, or throw the abort error.
   * The client then campaigns again, and keeps trying through any outage. Two calls of `work` never overlap in this
   * process.
   *
   * The client resigns for good in three cases. If `work` returns while the client is still the leader, or if
   * `options.signal` is aborted, the promise resolves. If `work` throws any other error, the promise rejects with it.
   */
  async lead(name: string, value: Bytes, work: (lock: Lock) => unknown, options: LockOptions = {}): Promise<void> {
    checkValue('client.lead: `work`', work, aFunction)
    checkOptionsOf('lead', options)
    return this.locks.lead(this.lockRequest(name, value, options), options.retry ?? false, work)
  }

  /**
   * Yields the value of the current leader of the election called `name`, and then the new value whenever the leader
   * changes. The iteration ends when `signal` is aborted. A slow consumer skips to the latest state.
   */
  leaders(name: string, signal?: AbortSignal): AsyncGenerator<string, void, void>
  /** The same, with options. */
  leaders(name: string, options: LeadersOptions & { readonly vacancies?: false }): AsyncGenerator<string, void, void>
  /** With `vacancies: true`, also yields undefined when there is no leader. */
  leaders(name: string, options: LeadersOptions): AsyncGenerator<string | undefined, void, void>
  leaders(
    name: string,
    signalOrOptions: AbortSignal | LeadersOptions = {},
  ): AsyncGenerator<string | undefined, void, void> {
    const abandoned = new AbortController()
    return interruptible(this.leadersUntil(abandoned.signal, name, signalOrOptions), () => abandoned.abort())
  }

  /** Implements `leaders`, until the signal `abandoned` is aborted because the caller has stopped iterating. */
  private async *leadersUntil(
    abandoned: AbortSignal,
    name: string,
    signalOrOptions: AbortSignal | LeadersOptions,
  ): AsyncGenerator<string | undefined, void, void> {
    const isSignal = 'aborted' in signalOrOptions
    const options: LeadersOptions = isSignal ? { signal: signalOrOptions } : signalOrOptions
    checkOptionsOf('leaders', options)
    const { vacancies = false, retry = false } = options
    const signal = AbortSignal.any([abandoned, signalOrNever(options.signal)])

    // Yields each holder of the election's lock, and undefined whenever nobody holds it.
    const holders = holdersAndVacancies(this.cluster, this.namespace.name(name), this.failoverTimeout(retry), signal)
    for await (const holder of holders) {
      if (holder !== undefined) yield new TextDecoder().decode(holder.value)
      else if (vacancies) yield undefined
    }
  }

  /** Describes a request for a lock or for leadership. */
  private lockRequest(name: string, value: Bytes, { ttl, signal }: LockOptions): Claim {
    return {
      name: this.namespace.name(name),
      value: bytesOf(value),
      seconds: secondsOf(ttl),
      stop: signalOrNever(signal),
    }
  }

  /** How long failover to another member may take, in milliseconds. The `retry` option removes the limit. */
  private failoverTimeout(retry: boolean): number {
    return retry ? Infinity : this.cluster.options.timeout
  }

  /**
   * Cancels all calls, watches and mirrors, and aborts the signals of all locks, leases and registrations. It does not
   * release them: they expire after their TTL.
   */
  close(): void {
    this.leases.close()
    this.cluster.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }
}

/** etcd's API takes a TTL in whole seconds. */
function secondsOf(ttl: number = defaultTtlSeconds): number {
  return Math.ceil(ttl)
}

/** Returns the signal, or one that is never aborted. */
function signalOrNever(signal: AbortSignal | undefined): AbortSignal {
  return signal ?? new AbortController().signal
}
