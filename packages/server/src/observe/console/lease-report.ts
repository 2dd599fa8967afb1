import { keyBytes, rangeOf } from 'synod/internal/store'
import type { Store } from 'synod/internal/store'
import { hexadecimal } from '../../base/identity.ts'
import type { Needs } from '../../etcd/parts.ts'

// The data of the console's lease page: the leases, and the locks that they hold.
//
// All etcd clients take a lock, or stand in an election, by writing the key NAME/LEASE, where LEASE is the ID of the
// key's own lease. The keys with the same NAME form the lock's queue, and the oldest of them holds the lock.
//
// Keys are handled here in the store's text form, which has one character for each byte. The page gets them in Base64.

const shownLeases = 100
const shownLocks = 100
const shownKeysPerLease = 3
const shownValueBytes = 100
/** Building the report blocks the member, so it looks at no more than this many leases and keys together. */
const scanLimit = 20_000

/** A lease, with its keys. `keys` is empty if there were too many to look at. */
interface ScannedLease {
  readonly id: bigint
  readonly ttlSeconds: number
  readonly keyCount: number
  readonly keys: readonly string[]
}

/** A key in the queue of a lock. */
interface Contender {
  readonly key: string
  readonly lease: string
  readonly value: string
  readonly revision: number
}

/**
 * Reports the leases, oldest first, whose ID or one of whose keys contains `wanted`, and the locks that match it. Like
 * the store's keys, `wanted` has one character for each byte.
 */
export function leaseReport({ member: { store }, lessor }: Needs<'member' | 'lessor'>, wanted: string): object {
  const scanned = scanLeases(store)

  const matchingLeases = scanned.filter((lease) => matchesId(lease, wanted) || matchingKeys(lease, wanted).length > 0)
  const leases = matchingLeases.slice(0, shownLeases).map((lease) => ({
    id: hexadecimal(lease.id),
    ttlSeconds: lease.ttlSeconds,
    remainingSeconds: lessor.remaining(lease.id),
    keyCount: lease.keyCount,
    keys: matchingKeys(lease, wanted)
      .slice(0, shownKeysPerLease)
      .map((key) => base64(keyBytes(key))),
  }))

  // A lock matches if any key in its queue does.
  const selectedKeys = new Set(matchingLeases.flatMap((lease) => matchingKeys(lease, wanted)))
  const matchingLocks = [...queuesOf(scanned)].filter(([, keys]) => keys.some((key) => selectedKeys.has(key)))
  const locks = matchingLocks
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .slice(0, shownLocks)
    .map(([name, keys]) => lockOf(store, name, keys))

  const fullyScanned = scanned.filter(({ keys, keyCount }) => keys.length === keyCount)
  return {
    leaseCount: store.leases.count,
    matches: matchingLeases.length,
    leases,
    isComplete: fullyScanned.length === store.leases.count,
    lockCount: matchingLocks.length,
    locks,
  }
}

/** Lists leases and their keys until `scanLimit` is used up. Each lease and each key counts as one. */
function scanLeases(store: Store): ScannedLease[] {
  const scanned: ScannedLease[] = []
  let budget = scanLimit
  for (const lease of store.leases.values()) {
    budget--
    if (budget < 0) break

    const keyCount = lease.attached.size
    const keys = keyCount <= budget ? lease.sortedKeys().map(({ text }) => text) : []
    budget -= keys.length
    scanned.push({ id: lease.id, ttlSeconds: lease.ttlSeconds, keyCount, keys })
  }
  return scanned
}

function matchesId({ id }: ScannedLease, wanted: string): boolean {
  return hexadecimal(id).includes(wanted)
}

/** The keys of a lease that the search selects. If it matches the lease's ID, it selects all of them. */
function matchingKeys(lease: ScannedLease, wanted: string): readonly string[] {
  return matchesId(lease, wanted) ? lease.keys : lease.keys.filter((key) => key.includes(wanted))
}

/** The keys in the queue of each lock, by the lock's name. */
function queuesOf(leases: readonly ScannedLease[]): Map<string, string[]> {
  const queues = new Map<string, string[]>()
  for (const { id, keys } of leases) {
    const suffix = `/${id.toString(16)}`
    for (const key of keys.filter((candidate) => candidate.endsWith(suffix))) {
      const name = key.slice(0, -suffix.length)
      const queue = queues.get(name) ?? []
      queue.push(key)
      queues.set(name, queue)
    }
  }
  return queues
}

/** Describes a lock by its holder, which is the key that was created first, and the number of other keys. */
function lockOf(store: Store, name: string, keys: readonly string[]): object {
  const [holder] = keys.flatMap((key) => readContender(store, key)).toSorted((a, b) => a.revision - b.revision)
  return { name: base64(keyBytes(name)), holder, waiting: keys.length - 1 }
}

/** Reads a key of a lock's queue. The result has one element, or none if the key does not exist. */
function readContender(store: Store, keyText: string): Contender[] {
  const response = store.range(rangeOf(keyBytes(keyText)))
  const entries = response.type === 'range' ? response.kvs : []
  return entries.map(({ key, lease, value, createRevision }) => ({
    key: base64(key),
    lease: hexadecimal(lease),
    value: base64(value.subarray(0, shownValueBytes)),
    revision: createRevision,
  }))
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
