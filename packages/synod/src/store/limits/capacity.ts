import type { KeyTable } from '../mvcc/key-table.ts'
import type { Leases } from '../leases/leases.ts'
import { changeOverhead } from '../mvcc/revisions.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'

// How much one member can hold: the limits on the number of items, and estimates of their use of V8's heap. The server
// compares the store with these to decide when it is full.

/** The parts of the store that are counted. */
interface Contents {
  readonly table: KeyTable
  readonly log: RevisionLog
  readonly leases: Leases
}

/** The maximum number of keys, including deleted keys that are not yet reclaimed. Each needs a 32-bit ID. */
export const keysMax: number = 2 ** 25

/**
 * The limit for each of these: leases, keys with a lease, and long keys (of more than 1 KiB). In V8, a `Map` or `Set`
 * with more than 2²³ entries may throw when it grows. The margin below that number is for writes in flight.
 */
export const entriesMax: number = 6_000_000

/** The current count and the limit for each kind of item whose number is limited. */
export function countsOf({
  table,
  leases,
}: Contents): readonly (readonly [what: string, count: number, most: number])[] {
  return [
    ['keys, deleted ones included', table.size, keysMax],
    ['keys of more than 1 KiB, deleted ones included', table.longCount, entriesMax],
    ['keys with a lease', leases.keyCount, entriesMax],
    ['leases', leases.count, entriesMax],
  ]
}

/** The bytes that each item uses on V8's heap, measured and rounded up. */
const heapBytesOf = { key: 8, change: 4, lease: 512, longKey: 64, leasedKey: 96 } as const

/**
 * Estimates the bytes that the store uses on V8's heap. Values, revision metadata and short keys are off the heap. The
 * bytes of a key with a lease count even if it is short, because it is sorted as a string when the lease ends.
 */
export function heapBytesFor({ table, log, leases }: Contents): number {
  const { key, change, lease, longKey, leasedKey } = heapBytesOf
  const longKeyBytes = longKey * table.longCount + table.longBytes
  const leasedKeyBytes = leasedKey * leases.keyCount + leases.keyBytes
  return key * table.size + change * log.count + lease * leases.count + longKeyBytes + leasedKeyBytes
}

/**
 * The largest fraction of the data's size that the key index can put on the heap. The index is a tree that holds the
 * first key of each leaf as a string, and in the worst case the data consists entirely of keys.
 */
export const indexShare: number = 1 / 32

/**
 * How many keys fit into `dataBytes` of data, and how many into `heapBytes` of V8's heap. Each key is assumed to have
 * one revision and no lease, and to take `keyValueBytes` together with its value.
 */
export function keysThatFit(
  keyValueBytes: number,
  dataBytes: number,
  heapBytes: number,
): { readonly inData: number; readonly inHeap: number } {
  const bytesPerKey = changeOverhead + keyValueBytes
  return {
    inData: Math.floor(dataBytes / bytesPerKey),
    inHeap: Math.floor(heapBytes / (heapBytesOf.key + heapBytesOf.change + bytesPerKey * indexShare)),
  }
}
