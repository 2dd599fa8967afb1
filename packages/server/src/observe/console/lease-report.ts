import { keyBytes, rangeOf } from 'synod/internal/store'
import type { Store } from 'synod/internal/store'
import { hexadecimal } from '../../base/identity.ts'
import type { Needs } from '../../etcd/parts.ts'

const shownLeases = 100
const shownLocks = 100
const shownKeys = 3
const shownValueBytes = 100
/** The report is built in one tick, so it looks at no more than this many leases and keys together. */
const scanLimit = 20_000

/** A key in the queue of a lock or an election. */
interface Contender {
  readonly key: string
  readonly lease: string
  readonly value: string
  readonly revision: number
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}

/**
 * Builds the data of the console's lease page: the leases, oldest first, and the locks that they hold. `search` selects
 * those whose ID or one of whose keys contains it. Locks and elections are recognized by their keys, which all etcd
 * clients name `NAME/LEASE`.
 */
export function leaseReport({ member: { store }, lessor }: Needs<'member' | 'lessor'>, search: string): object {
  // The store's key texts have one character for each byte.
  const wanted = Buffer.from(search).toString('latin1')
  const leases: object[] = []
  // By the name of a lock, the keys of its holder and of those that wait.
  const queues = new Map<string, string[]>()
  // The keys in those queues that the search selects.
  const matchingKeys = new Set<string>()
  // How many more leases and keys may be looked at.
  let budget = scanLimit
  let matches = 0
  // The number of leases whose keys were all looked at.
  let scanned = 0

  for (const lease of store.leases.values()) {
    budget--
    if (budget < 0) break
    const { id, ttlSeconds, attached } = lease
    const fits = attached.size <= budget
    const keys = fits ? lease.sortedKeys().map(({ text }) => text) : []
    budget -= keys.length
    if (fits) scanned++

    // A key that ends with its own lease's ID is in the queue of a lock.
    const matchesId = hexadecimal(id).includes(wanted)
    const suffix = `/${id.toString(16)}`
    for (const key of keys.filter((candidate) => candidate.endsWith(suffix))) {
      const name = key.slice(0, -suffix.length)
      const queue = queues.get(name) ?? []
      queues.set(name, queue)
      queue.push(key)
      if (matchesId || key.includes(wanted)) matchingKeys.add(key)
    }

    // Count the lease if the search selects it, and list the first ones.
    const found = matchesId ? keys : keys.filter((key) => key.includes(wanted))
    if (!matchesId && found.length === 0) continue
    matches++
    if (matches > shownLeases) continue
    leases.push({
      id: hexadecimal(id),
      ttlSeconds,
      remainingSeconds: lessor.remaining(id),
      keyCount: attached.size,
      keys: found.slice(0, shownKeys).map((key) => base64(keyBytes(key))),
    })
  }

  const isComplete = scanned === store.leases.count
  const matchingLocks = [...queues].filter(([, keys]) => keys.some((key) => matchingKeys.has(key)))
  const locks = matchingLocks
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .slice(0, shownLocks)
    .map(([name, keys]) => lockOf(store, name, keys))
  return { leaseCount: store.leases.count, matches, leases, isComplete, lockCount: matchingLocks.length, locks }
}

/** The key that was created first holds the lock. */
function lockOf(store: Store, name: string, keys: readonly string[]): object {
  const [holder] = keys.flatMap((key) => contender(store, key)).toSorted((a, b) => a.revision - b.revision)
  return { name: base64(keyBytes(name)), holder, waiting: keys.length - 1 }
}

/** Reads a key of a lock's queue. The result has one element, or none if the key does not exist. */
function contender(store: Store, text: string): Contender[] {
  const found = store.range(rangeOf(keyBytes(text)))
  return (found.type === 'range' ? found.kvs : []).map(({ key, lease, value, createRevision }) => ({
    key: base64(key),
    lease: hexadecimal(lease),
    value: base64(value.subarray(0, shownValueBytes)),
    revision: createRevision,
  }))
}
