import { assert, finish, type Steps } from '../../core/index.ts'
import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import { KeyRanges } from '../auth/key-ranges.ts'
import { sortKeys } from '../mvcc/key-sort.ts'
import { KeyTable } from '../mvcc/key-table.ts'
import type { Interval, KeyText } from '../mvcc/key-text.ts'
import type { KeyId } from '../key.ts'
import type { LeaseCheckpointOperation } from '../operations/operation-types.ts'

// Leases are described by two counters, which are unrelated:
//
// - _Event numbers_ count the grants and ends of leases, in order. Despite their names, `Leases.clock`,
//   `Lease.grantedAt` and `Lease.endedAt` are event numbers, and not times.
// - _Lease time_ is in milliseconds. The leader advances it through log entries called _checkpoints_, so that the next
//   leader knows how long each lease has been idle. `Leases.time` and `Lease.renewedBy` are lease times.
//
// For example, this is the life of a store's first lease, with lease times in seconds:
//
//     operation                                   clock   time   the lease
//     grant                                       1       0      grantedAt is 1, and renewedBy is undefined
//     checkpoint at 10                            1       10     renewedBy is 10
//     checkpoint at 20, renewable until 80        1       20     renewedBy is 80, so it is not idle
//     checkpoint at 95                            1       95     it has been idle for 15 s
//     end                                         2       95     endedAt is 2

/**
 * A lease with at most this many keys keeps no bounds for them (`keyBounds`). Checking so few keys one by one is fast,
 * and saves memory, since there may be a million such leases.
 */
const fewKeys = 16

/** A granted lease and the keys attached to it. Only the leader knows its remaining TTL. */
export class Lease {
  readonly id: bigint
  /** The TTL as granted. Only the leader counts it down. */
  readonly ttlSeconds: number
  /** The event number of this grant. It tells the lease apart from a later one with the same ID. */
  readonly grantedAt: number
  /** The event number of the lease's end, or undefined while the lease is active. */
  endedAt: number | undefined
  /**
   * The lease was last renewed at this lease time or earlier, so a new leader counts it as idle from then on. The
   * leader may set it to a time in the future, and can then renew the lease until that time without writing to the log.
   * It is undefined until the first checkpoint after the grant.
   */
  renewedBy: number | undefined = undefined
  /** The keys that are deleted when the lease ends. */
  readonly attached: Set<KeyId>
  /** The total length of the attached keys. */
  keyBytes: number
  /**
   * Intervals that contain all attached keys, so that `isWithin` need not visit each key. It is a cache, which is not
   * replicated, and is undefined until there are more than `fewKeys` keys.
   */
  private keyBounds: KeyRanges | undefined
  private readonly table: KeyTable

  /** `table` holds the store's keys. If this grant replaces a `former` one, it takes over that lease's keys. */
  constructor(id: bigint, ttlSeconds: number, grantedAt: number, table: KeyTable = new KeyTable(), former?: Lease) {
    this.table = table
    this.attached = former?.attached ?? new Set()
    this.keyBytes = former?.keyBytes ?? 0
    this.keyBounds = former?.keyBounds
    this.id = id
    this.ttlSeconds = ttlSeconds
    this.grantedAt = grantedAt
    this.endedAt = undefined
  }

  /** The text of each attached key, in key order. Each call builds a new set. */
  get keys(): ReadonlySet<{ readonly text: KeyText }> {
    return new Set(this.sortedKeys())
  }

  attach(key: KeyId): void {
    this.attached.add(key)
    // `reaching` returns intervals that are widened to include the key.
    if (this.keyBounds !== undefined) this.keyBounds = this.keyBounds.reaching(this.table.text(key))
    else if (this.attached.size > fewKeys) this.keyBounds = this.spanOfKeys()
  }

  /** The smallest interval that contains all attached keys. */
  private spanOfKeys(): KeyRanges {
    let span = new KeyRanges([])
    for (const key of this.attached) span = span.reaching(this.table.text(key))
    return span
  }

  /**
   * Whether all attached keys are in `ranges`, such as the keys that a user may write. It is called for every put that
   * names this lease, so it first tries `keyBounds`. If those reach beyond the ranges, it checks each key. After a
   * success, the ranges that held the keys become the new bounds, so that the next check for this user is fast.
   */
  isWithin(ranges: KeyRanges): boolean {
    if (this.keyBounds !== undefined && ranges.hasAll(this.keyBounds)) return true

    const used = new Set<Interval>()
    for (const key of this.attached) {
      // Find the interval of `ranges` that contains the key.
      const found = ranges.around(this.table.text(key))
      if (found === undefined) return false
      used.add(found)
    }

    if (this.attached.size > fewKeys) this.keyBounds = new KeyRanges([...used])
    return true
  }

  /** In key order. */
  sortedKeys(): { readonly key: KeyId; readonly text: KeyText }[] {
    return Array.from(finish(this.keysInOrder()), (key) => ({ key, text: this.table.text(key) }))
  }

  /**
   * Sorts, in steps, the keys that are attached at the first step. The store must not reclaim revisions until the
   * caller has read those keys, because the ID of a removed key is reused.
   */
  *keysInOrder(): Steps<Uint32Array> {
    const keys = new Uint32Array(this.attached.size)
    let count = 0
    for (const key of this.attached) keys[count++] = key
    yield* sortKeys(this.table, keys)
    return keys
  }
}

/**
 * The active leases, as part of the store's replicated state. The `Store` calls these methods when it applies lease
 * operations. They never read the real time: the leader's `Lessor` times the leases, and proposes their expiration.
 */
export class Leases {
  private readonly table: KeyTable
  private readonly active = new Map<bigint, Lease>()
  /**
   * The leases in grant order, including some that have ended. A `LeaseReader` may still be reading this array, so
   * nothing is ever removed from it. Once most of its leases have ended, it is replaced with a filtered copy.
   */
  private inGrantOrder: Lease[] = []
  /** The last event number: the count of lease grants and ends so far. */
  clock = 0
  /** Only the leader of this term or a later one may expire leases. */
  term = 0
  /**
   * Lease time as of the last checkpoint: the milliseconds that all leaders together have counted. It never runs faster
   * than real time, and stops while there is no leader.
   */
  time = 0
  /** The term of the last checkpoint, or undefined if no checkpoint is in effect. */
  checkpointTerm: number | undefined = undefined
  /** The number of keys that are attached to active leases. */
  keyCount = 0
  /** The total length of those keys. */
  keyBytes = 0

  constructor(table: KeyTable = new KeyTable()) {
    this.table = table
  }

  get count(): number {
    return this.active.size
  }

  /** The event number of the last lease in `inGrantOrder`, which may have ended, or 0 if there is none. */
  get lastGrantedAt(): number {
    return this.inGrantOrder.at(-1)?.grantedAt ?? 0
  }

  get(id: bigint): Lease | undefined {
    return this.active.get(id)
  }

  /** The active leases in grant order. */
  values(): Iterable<Lease> {
    return this.active.values()
  }

  grant(id: bigint, ttlSeconds: number): Lease | StoreError {
    if (this.active.has(id)) return errors.leaseExists

    this.clock++
    return this.restore(id, ttlSeconds, this.clock)
  }

  /** Replaces a lease with a new grant that has the same ID, TTL and keys. This is a renewal in Byzantine mode. */
  regrant(id: bigint): Lease | StoreError {
    const lease = this.active.get(id)
    if (lease === undefined) return errors.leaseNotFound

    this.remove(lease)
    this.clock++
    return this.restore(id, lease.ttlSeconds, this.clock, lease)
  }

  /** The leader of `term` takes over. Its predecessors can no longer renew leases. */
  lead(term: number): void {
    if (term <= this.term) return

    this.discardStaleCheckpoints()
    this.term = term
    if (this.checkpointTerm === undefined) return

    // Suppose that lease time is 20 s, and the predecessor was allowed to renew a lease until 80 s. It can no longer
    // do that, and the new leader resumes lease time at 20 s, so the lease counts as renewed at 20 s. A lease without a
    // renewal time gets 20 s too.
    for (const lease of this.active.values()) lease.renewedBy = Math.min(lease.renewedBy ?? Infinity, this.time)
  }

  /**
   * Forgets all checkpoints if the leader of `this.term` has written none. Such a leader may run an earlier release,
   * which renews leases without recording it. Judged by the checkpoints of the leaders before it, those leases would
   * seem idle, and would expire too early.
   */
  discardStaleCheckpoints(): void {
    if (this.checkpointTerm === undefined || this.checkpointTerm === this.term) return

    this.checkpointTerm = undefined
    this.time = 0
    for (const lease of this.active.values()) lease.renewedBy = undefined
  }

  /**
   * Applies a checkpoint, in which the leader of `term` states three things:
   *
   * - Lease time has reached `time`.
   * - The leases up to the event number `grantedThrough` were granted before that time.
   * - It may renew the leases in `renewed` until the lease time `renewableUntil`, without a further log entry.
   *
   * Checkpoints of one term may be applied in any order, or not at all, without shortening a lease.
   */
  checkpoint({ term, time, grantedThrough, renewed, renewableUntil }: LeaseCheckpointOperation): void {
    if (term !== this.term) return

    this.checkpointTerm = term
    this.time = Math.max(this.time, time)

    this.setFirstRenewalTimes(time, grantedThrough)

    for (const id of renewed) {
      const lease = this.active.get(id)
      if (lease?.renewedBy !== undefined) lease.renewedBy = Math.max(lease.renewedBy, renewableUntil)
    }
  }

  /** Sets `renewedBy` to `time` for the leases up to the grant `grantedThrough` that have no such time yet. */
  private setFirstRenewalTimes(time: number, grantedThrough: number): void {
    // The leases without a time are the newest ones. So go backward, and stop at the first that has one.
    for (let at = this.inGrantOrder.length - 1; at >= 0; at--) {
      const lease = this.inGrantOrder[at]
      if (lease === undefined || lease.endedAt !== undefined || lease.grantedAt > grantedThrough) continue
      if (lease.renewedBy !== undefined) break
      lease.renewedBy = time
    }
  }

  /** The milliseconds for which the lease has certainly gone without a renewal, according to the checkpoints. */
  idleTime({ renewedBy }: Lease): number {
    if (renewedBy === undefined) return 0
    return Math.max(0, this.time - renewedBy)
  }

  /**
   * Adds a lease, for a grant or from a snapshot. Leases must be added in grant order. It gets the keys of `former`.
   */
  restore(id: bigint, ttlSeconds: number, grantedAt: number, former?: Lease): Lease {
    assert(!this.active.has(id), 'active leases have distinct IDs')

    const lease = new Lease(id, ttlSeconds, grantedAt, this.table, former)
    this.active.set(id, lease)
    this.keyCount += lease.attached.size
    this.keyBytes += lease.keyBytes
    this.inGrantOrder.push(lease)
    return lease
  }

  /** Removes all leases, before a later state is loaded, and returns them. */
  clear(): ReadonlyMap<bigint, Lease> {
    const before = new Map(this.active)
    this.active.clear()
    this.inGrantOrder = []
    this.keyCount = 0
    this.keyBytes = 0
    return before
  }

  /** Ends a lease whose keys have been deleted. */
  end(lease: Lease): void {
    assert(this.active.get(lease.id) === lease && lease.attached.size === 0, 'a lease ends once, after its keys')
    this.remove(lease)
  }

  private remove(lease: Lease): void {
    this.active.delete(lease.id)
    this.keyCount -= lease.attached.size
    this.keyBytes -= lease.keyBytes
    this.clock++
    lease.endedAt = this.clock

    // The 64 keeps a short array from being copied again and again.
    const haveMostEnded = this.inGrantOrder.length > 2 * this.active.size + 64
    if (haveMostEnded) {
      this.inGrantOrder = this.inGrantOrder.filter((candidate) => candidate.endedAt === undefined)
    }
  }

  /** Moves a key between leases after a change. An ID of 0 means no lease, which is also the case after a deletion. */
  move(key: KeyId, from: bigint, to: bigint): void {
    if (from === to) return

    const oldLease = this.active.get(from)
    const wasAttached = oldLease !== undefined && oldLease.attached.delete(key)
    if (wasAttached) this.countKey(oldLease, key, -1)

    const newLease = this.active.get(to)
    if (newLease === undefined || newLease.attached.has(key)) return
    newLease.attach(key)
    this.countKey(newLease, key, 1)
  }

  private countKey(lease: Lease, key: KeyId, by: 1 | -1): void {
    const bytes = by * this.table.length(key)
    lease.keyBytes += bytes
    this.keyBytes += bytes
    this.keyCount += by
  }

  /** Returns a reader for the leases that are active now, in grant order. Later changes do not affect it. */
  read(): LeaseReader {
    return new LeaseReader(this.inGrantOrder, this.clock)
  }
}

/** Iterates over the leases that were active at one instant, which `clock` gives as an event number. */
export class LeaseReader {
  private readonly inGrantOrder: readonly Lease[]
  private readonly clock: number
  private index = 0

  constructor(inGrantOrder: readonly Lease[], clock: number) {
    this.inGrantOrder = inGrantOrder
    this.clock = clock
  }

  next(): Lease | undefined {
    for (let lease = this.inGrantOrder[this.index]; lease !== undefined; lease = this.inGrantOrder[this.index]) {
      if (lease.grantedAt > this.clock) return undefined

      this.index++
      const wasActive = lease.endedAt === undefined || lease.endedAt > this.clock
      if (wasActive) return lease
    }
    return undefined
  }
}
