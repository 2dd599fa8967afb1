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
 * The leases, oldest first, and the locks that they hold. `search` selects those whose ID or one of whose keys contains
 * it. Locks and elections are recognized by their keys, which all etcd clients name `NAME/LEASE`.
 */
export function leaseReport({ member: { store }, lessor }: Needs<'member' | 'lessor'>, search: string): object {
  // The store's key texts have one character for each byte.
  const wanted = Buffer.from(search).toString('latin1')
  const leases: object[] = []
  const queues = new Map<string, string[]>()
  const matchingKeys = new Set<string>()
  let [budget, matches, scanned] = [scanLimit, 0, 0]
  for (const lease of store.leases.values()) {
    if (--budget < 0) break
    const { id, ttlSeconds, attached } = lease
    const fits = attached.size <= budget
    const keys = fits ? lease.sortedKeys().map(({ text }) => text) : []
    budget -= keys.length
    if (fits) scanned++
    const isNamed = hexadecimal(id).includes(wanted)
    const suffix = `/${id.toString(16)}`
    for (const key of keys.filter((one) => one.endsWith(suffix))) {
      const name = key.slice(0, -suffix.length)
      const queue = queues.get(name) ?? []
      queues.set(name, queue)
      queue.push(key)
      if (isNamed || key.includes(wanted)) matchingKeys.add(key)
    }
    const found = isNamed ? keys : keys.filter((key) => key.includes(wanted))
    if ((!isNamed && found.length === 0) || ++matches > shownLeases) continue
    leases.push({
      id: hexadecimal(id),
      ttlSeconds,
      remainingSeconds: lessor.remaining(id),
      keyCount: attached.size,
      keys: found.slice(0, shownKeys).map((key) => base64(keyBytes(key))),
    })
  }
  const isComplete = scanned === store.leases.count
  const named = [...queues].filter(([, keys]) => keys.some((key) => matchingKeys.has(key)))
  const locks = named
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .slice(0, shownLocks)
    .map(([name, keys]) => lockOf(store, name, keys))
  return { leaseCount: store.leases.count, matches, leases, isComplete, lockCount: named.length, locks }
}

/** The key that was created first holds the lock. */
function lockOf(store: Store, name: string, keys: readonly string[]): object {
  const [holder] = keys.flatMap((key) => contender(store, key)).toSorted((a, b) => a.revision - b.revision)
  return { name: base64(keyBytes(name)), holder, waiting: keys.length - 1 }
}

function contender(store: Store, text: string): Contender[] {
  const found = store.range(rangeOf(keyBytes(text)))
  return (found.type === 'range' ? found.kvs : []).map(({ key, lease, value, createRevision }) => ({
    key: base64(key),
    lease: hexadecimal(lease),
    value: base64(value.subarray(0, shownValueBytes)),
    revision: createRevision,
  }))
}
