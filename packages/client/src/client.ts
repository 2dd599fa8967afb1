import { aFunction, aPositiveNumber, checkValue, interruptible } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import {
  isReadOnly,
  isSerializable,
  rangeOf,
  writeDeleteRange,
  writePut,
  writeRange,
  writeTxn,
  readDeleteRangeResponse,
  readPutResponse,
  readRangeResponse,
  readTxnResponse,
} from 'synod/internal/wire'
import type { PutRequest, RangeRequest, RangeResponse } from 'synod/internal/wire'
import { changeOf } from './watches/changes.ts'
import type { Changes } from './watches/changes.ts'
import { Cluster } from './cluster/cluster.ts'
import { endpointOf } from './cluster/endpoint.ts'
import type { Timeline } from './cluster/timeline.ts'
import type { Entry } from './entry.ts'
import { Rejected } from './errors.ts'
import { follow, followRead } from './watches/follow.ts'
import { bytesOf } from './keys.ts'
import type { Bytes, Keys } from './keys.ts'
import { Leases } from './leases/lease.ts'
import type { Lease } from './leases/lease.ts'
import type { Lock } from './locks/lock.ts'
import { Locks } from './locks/locks.ts'
import type { Claim } from './locks/locks.ts'
import { Mirror } from './watches/mirror.ts'
import type { MirrorSource } from './watches/mirror.ts'
import { Namespace } from './namespace.ts'
import { checkCall, checkConnect } from './option-checks.ts'
import type {
  CallOptions,
  ConnectOptions,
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
import { Registration } from './leases/registration.ts'
import { deletedOf, deleteRequestOf, outcomeOf, putRequestOf, requestOf, storedOf } from './transaction.ts'
import type { Deleted, Found, Operation, Outcome, Stored, Transaction, Written } from './transaction.ts'
import { holdersAndVacancies } from './locks/turn.ts'

type PutFlags = Pick<PutRequest, 'prevKv' | 'ignoreValue' | 'ignoreLease'>

/** In milliseconds. */
const defaultTimeout = 10_000
/** In seconds. */
const defaultTtl = 10
const defaultPageSize = 1000

/**
 * Creates a client for a Synod or etcd cluster. No connection is opened until the first call.
 *
 * `endpoints` is an array or a comma-separated string of members' addresses, each written as `host:port`,
 * `http://host:port` or `https://host:port`. Throws a `TypeError` if an endpoint or an option is invalid. An
 * unknown option causes a process warning.
 */
export function connect(endpoints: string | readonly string[], options: ConnectOptions = {}): Client {
  checkConnect(options)
  const { timeout = defaultTimeout, tls, user, namespace = '' } = options
  if (typeof endpoints !== 'string' && !Array.isArray(endpoints))
    throw new TypeError(`endpoints must be a "host:port" string or an array of them, but got ${String(endpoints)}`)

  const addresses = typeof endpoints === 'string' ? endpoints.split(',') : endpoints
  const defaultScheme = tls === undefined ? 'http' : 'https'
  const parsed = addresses.map((address) => endpointOf(address, defaultScheme))
  if (parsed.length === 0) throw new TypeError('at least one endpoint is required')

  const plain = tls === undefined ? undefined : parsed.find(({ secure }) => !secure)
  if (plain !== undefined)
    throw new TypeError(`${plain.url} is a plaintext endpoint, but the tls option is set: use https://`)

  return new Client(new Cluster({ endpoints: parsed, tls, user, timeout }), namespace)
}

/**
 * A client for a Synod or etcd cluster, created by `connect`.
 *
 * If a member does not respond, reads fail over to another member. A write is retried only if it was certainly not
 * applied. A failed call rejects with `Rejected` if it had no effect. A write rejects with `Unknown` if it may have
 * been applied.
 */
export class Client implements AsyncDisposable {
  private readonly cluster: Cluster
  private readonly leases: Leases
  /** @internal */
  readonly namespace: Namespace
  private readonly locks: Locks

  constructor(cluster: Cluster, namespace: string = '') {
    this.cluster = cluster
    this.leases = new Leases(cluster)
    this.namespace = new Namespace(namespace)
    this.locks = new Locks(cluster, this.leases, this.namespace)
  }

  /** Reads one key. Returns undefined if the key does not exist. */
  async get(key: Bytes, options: Omit<GetOptions, 'limit'> = {}): Promise<Entry | undefined> {
    checkCall('get', options)
    const { entries } = await this.find(key, options)
    return entries[0]
  }

  /**
   * Reads a range of keys, sorted by key. All entries come from the same revision. A string selects only that key: to
   * list the keys under `a/`, pass `{ prefix: 'a/' }`.
   */
  async list(keys: Keys, options: GetOptions = {}): Promise<Found & Written> {
    checkCall('list', options)
    return this.find(keys, options)
  }

  private async find(keys: Keys, options: GetOptions): Promise<Found & Written> {
    const { kvs, count, header } = await this.read(this.rangeRequest(keys, options), options.signal)
    return { entries: kvs.map((kv) => this.namespace.entry(kv)), count, revision: header.revision }
  }

  /** Counts the keys in a range, without transferring them. */
  async count(keys: Keys, options: Omit<GetOptions, 'limit' | 'keysOnly'> = {}): Promise<number> {
    checkCall('count', options)
    const request = { ...this.rangeRequest(keys, options), countOnly: true }
    const { count } = await this.read(request, options.signal)
    return count
  }

  /**
   * Reads a range in pages, sorted by key. All pages come from one revision, and each has that `revision` and the
   * `count` of the whole range. An empty range yields one empty page.
   *
   * Throws `Rejected` if that revision is compacted, or the cluster is replaced, before the last page is read.
   */
  async *pages(keys: Keys, options: PagesOptions = {}): AsyncGenerator<Found & Written, void, void> {
    checkCall('pages', options)
    const { size = defaultPageSize, signal } = options
    const request = this.rangeRequest(keys, { ...options, limit: size })

    let page = await this.read(request, signal)
    // A timeline is one history of the cluster. It ends if the cluster is recovered or replaced, and its revisions with
    // it.
    const timeline = this.cluster.timelines.current
    const { count } = page
    // Revision 0 asks for the newest one. All further pages are read at the revision of the first.
    const revision = request.revision > 0 ? request.revision : page.header.revision

    for (;;) {
      const last = page.more ? page.kvs.at(-1) : undefined
      // The smallest key after the last one is that key followed by a zero byte.
      const next = last && Buffer.concat([last.key, Uint8Array.of(0)])
      yield { entries: page.kvs.map((kv) => this.namespace.entry(kv)), count, revision }
      if (next === undefined) return

      page = await this.read({ ...request, key: next, revision }, signal)
      if (timeline.end !== undefined)
        throw new Rejected(`${timeline.end.message}. Read the keys again`, Code.unavailable)
    }
  }

  private rangeRequest(keys: Keys, options: GetOptions): RangeRequest {
    const { key, rangeEnd } = this.namespace.range(keys)
    const { revision = 0, limit = 0, serializable = false, keysOnly = false } = options
    return rangeOf(key, { rangeEnd, revision, limit, serializable, keysOnly })
  }

  /**
   * Sends a range request. `cluster.ask` is for requests that are safe to repeat, and `cluster.change` for writes.
   *
   * `timelines.checking` wraps the decoder of a response, to notice if the cluster was recovered or replaced. A
   * serializable read may come from a lagging member, so it proves nothing, and is not checked.
   */
  private async read(request: RangeRequest, signal: AbortSignal | undefined): Promise<RangeResponse> {
    const write = (out: Parameters<typeof writeRange>[0]): void => writeRange(out, request)
    const read = request.serializable ? readRangeResponse : this.cluster.timelines.checking(readRangeResponse)
    return this.cluster.ask('/etcdserverpb.KV/Range', write, read, undefined, signal)
  }

  /** Sets the value of a key. Rejects with `Rejected` if it was not applied, and with `Unknown` if it may have been. */
  async put(key: Bytes, value: Bytes, given: PutOptions = {}): Promise<Stored> {
    const { flags, options } = splitEtcdFlags(given)
    checkCall('put', options)
    const { signal } = given

    const request = { ...putRequestOf({ ...options, put: key, value }, this.namespace), ...flags }
    const write = (out: Parameters<typeof writePut>[0]): void => writePut(out, request)
    const read = this.cluster.timelines.checking(readPutResponse)

    const response = await this.cluster.change('/etcdserverpb.KV/Put', write, read, { signal })
    return storedOf(response, this.namespace)
  }

  /**
   * Deletes a key or a range of keys, and reports how many were deleted. Rejects with `Rejected` if it was not applied,
   * and with `Unknown` if it may have been.
   */
  async delete(keys: Keys, options: DeleteOptions = {}): Promise<Deleted & Written> {
    checkCall('delete', options)
    const { signal } = options

    const request = deleteRequestOf({ ...options, delete: keys }, this.namespace)
    const write = (out: Parameters<typeof writeDeleteRange>[0]): void => writeDeleteRange(out, request)
    const path = '/etcdserverpb.KV/DeleteRange'
    const read = this.cluster.timelines.checking(readDeleteRangeResponse)

    const response = await this.cluster.change(path, write, read, { signal })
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
    checkCall('transaction', options)
    const { signal } = options

    const request = requestOf(transaction, this.namespace)
    const write = (out: Parameters<typeof writeTxn>[0]): void => writeTxn(out, request)
    const path = '/etcdserverpb.KV/Txn'
    const read = isSerializable(request) ? readTxnResponse : this.cluster.timelines.checking(readTxnResponse)

    const response = isReadOnly(request)
      ? await this.cluster.ask(path, write, read, undefined, signal)
      : await this.cluster.change(path, write, read, { signal })
    return outcomeOf(response, this.namespace) as Outcome<Do, Else>
  }

  /**
   * Yields every change to the keys, in revision order. If the member fails, the watch resumes on another member
   * without missing a change.
   *
   * Throws `Compacted` if the changes that it needs have been compacted, or if the cluster was recovered or replaced.
   * Throws `Rejected` if the cluster refuses the watch and, unless `retry` is set, if no member responds within the
   * client's timeout.
   */
  watch(keys: Keys, options: WatchOptions = {}): AsyncGenerator<Changes, void, void> {
    const abandoned = new AbortController()
    return interruptible(this.watchUntil(abandoned.signal, keys, options), () => abandoned.abort())
  }

  /** `abandoned` is aborted when the consumer leaves the iteration, which ends a wait for the next change. */
  private async *watchUntil(
    abandoned: AbortSignal,
    keys: Keys,
    options: WatchOptions,
  ): AsyncGenerator<Changes, void, void> {
    checkCall('watch', options)
    const { from = 0, previous = false, retry = false } = options
    const signal = AbortSignal.any([abandoned, orNever(options.signal)])

    const followed = { ...this.namespace.range(keys), startRevision: from, prevKv: previous }
    for await (const { events, revision } of follow(this.cluster, followed, this.failoverTimeout(retry), signal)) {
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
    checkCall('mirror', options)
    const { onChange, retry = false, signal } = options

    const source: MirrorSource = {
      timeline: () => this.cluster.timelines.current,
      pages: (revision, stop) => this.pages(keys, { revision, signal: stop }),
      watch: (from, timeline, stop) => this.mirroredChanges(keys, from, timeline, stop),
    }

    const mirror = new Mirror(source, onChange)
    await mirror.start(retry, orNever(signal))
    return mirror
  }

  /** The watch behind a mirror. It outlasts any outage, and also yields revisions without changes. */
  private async *mirroredChanges(
    keys: Keys,
    from: number,
    timeline: Timeline,
    signal: AbortSignal,
  ): AsyncGenerator<Changes> {
    const followed = { ...this.namespace.range(keys), startRevision: from, prevKv: false }
    const options = { timeline, failoverTimeout: Infinity, signal }
    for await (const { events, revision } of followRead(this.cluster, followed, options))
      yield { revision, changes: events.map((event) => changeOf(event, this.namespace)) }
  }

  /**
   * Writes a key that is deleted when this process dies, for example to announce a service. If its lease expires
   * during an outage or the key is deleted, the client writes it again, until the registration is released. An
   * existing key is overwritten, so give each process its own.
   *
   * Rejects with `Rejected` if no member responds when the call starts, unless `retry` is set. The key may then still
   * appear, but expires after its TTL.
   */
  async register(key: Bytes, value: Bytes, options: RegisterOptions = {}): Promise<Registration> {
    checkCall('register', options)
    const { ttl, retry = false, signal } = options

    const registered = { key: this.namespace.key(key), value: bytesOf(value), seconds: secondsOf(ttl) }
    const registration = new Registration(this.cluster, this.leases, registered)
    await registration.start(retry, orNever(signal))
    return registration
  }

  /**
   * Creates a lease with a TTL of `ttl` seconds (10 by default, rounded up to an integer). The client renews the lease
   * in the background until the lease is released or the client is closed.
   */
  async lease(ttl: number = defaultTtl, options: CallOptions = {}): Promise<Lease> {
    checkValue('client.lease: `ttl`', ttl, aPositiveNumber)
    checkCall('lease', options)
    return this.leases.grant(secondsOf(ttl), options.signal)
  }

  /**
   * Waits until this client holds the lock called `name`. The lock is compatible with those of etcd's clients and
   * `synod lock`.
   *
   * Rejects with `Rejected` if no member responds when the call starts, unless `retry` is set. Once the client is in
   * the queue, it keeps waiting even while the cluster is unavailable. To limit the wait, pass
   * `signal: AbortSignal.timeout(ms)`.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    checkCall('lock', options)
    return this.locks.acquire(this.claim(name, '', options), options.retry ?? false)
  }

  /**
   * Acquires the lock called `name` if it is free, or if it passes to this client within `wait` milliseconds.
   * Otherwise returns undefined, which always means that another client held the lock.
   *
   * The first attempt is completed however short `wait` is, and rejects with `Rejected` if no member responds. To limit
   * the whole call, pass `signal: AbortSignal.timeout(ms)`.
   */
  async tryLock(name: string, options: TryLockOptions = {}): Promise<Lock | undefined> {
    checkCall('tryLock', options)
    return this.locks.tryAcquire(this.claim(name, '', options), options.wait ?? 0)
  }

  /**
   * Waits until this client wins the election called `name`. Until the returned lock is released or lost, `leaders`
   * reports `value` as the current leader.
   */
  async campaign(name: string, value: Bytes, options: LockOptions = {}): Promise<Lock> {
    checkCall('campaign', options)
    return this.locks.acquire(this.claim(name, value, options), options.retry ?? false)
  }

  /**
   * Campaigns in the election called `name`, and calls `work` each time this client becomes the leader. `work` must
   * end when `lock.signal` is aborted, by returning or by throwing the abort error. The client then campaigns again,
   * through any outage. Two calls of `work` never overlap in this process.
   *
   * The client resigns, and the promise resolves, when `work` returns while still the leader or when `signal` is
   * aborted. Any other error from `work` also resigns, and rejects the promise.
   */
  async lead(name: string, value: Bytes, work: (lock: Lock) => unknown, options: LockOptions = {}): Promise<void> {
    checkValue('client.lead: `work`', work, aFunction)
    checkCall('lead', options)
    return this.locks.lead(this.claim(name, value, options), options.retry ?? false, work)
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
  leaders(name: string, given: AbortSignal | LeadersOptions = {}): AsyncGenerator<string | undefined, void, void> {
    const abandoned = new AbortController()
    return interruptible(this.leadersUntil(abandoned.signal, name, given), () => abandoned.abort())
  }

  /** `abandoned` is aborted when the consumer leaves the iteration. */
  private async *leadersUntil(
    abandoned: AbortSignal,
    name: string,
    given: AbortSignal | LeadersOptions,
  ): AsyncGenerator<string | undefined, void, void> {
    const options: LeadersOptions = 'aborted' in given ? { signal: given } : given
    checkCall('leaders', options)
    const { vacancies = false, retry = false } = options
    const signal = AbortSignal.any([abandoned, orNever(options.signal)])

    const holders = holdersAndVacancies(this.cluster, this.namespace.name(name), this.failoverTimeout(retry), signal)
    for await (const holder of holders) {
      if (holder !== undefined) yield new TextDecoder().decode(holder.value)
      else if (vacancies) yield undefined
    }
  }

  /** Describes a request for a lock or for leadership. A plain lock has an empty value. */
  private claim(name: string, value: Bytes, { ttl, signal }: LockOptions): Claim {
    return { name: this.namespace.name(name), value: bytesOf(value), seconds: secondsOf(ttl), stop: orNever(signal) }
  }

  /** How long failover to another member may take, in milliseconds. */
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

/**
 * Separates three fields of etcd's put request from the options. `PutOptions` never had them, but earlier releases of
 * this client passed them through, so they must keep working.
 */
function splitEtcdFlags(given: PutOptions & Partial<PutFlags>): { flags: PutFlags; options: PutOptions } {
  const { prevKv = given.previous ?? false, ignoreValue = false, ignoreLease = false, ...options } = given
  return { flags: { prevKv, ignoreValue, ignoreLease }, options }
}

function secondsOf(ttl: number = defaultTtl): number {
  return Math.ceil(ttl)
}

/** Returns the signal, or one that is never aborted. */
function orNever(signal: AbortSignal | undefined): AbortSignal {
  return signal ?? new AbortController().signal
}
