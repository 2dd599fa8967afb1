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

/** The maximum number of keys. It includes deleted keys whose memory is not freed yet, because each still has an ID. */
export const keysMax: number = 2 ** 25

/**
 * The maximum number of entries in a `Map` or `Set`. The store has one for its leases, one for the keys with a lease,
 * and one for long keys (of more than 1 KiB). V8 may throw when such a collection grows beyond 2²³ (about 8.4 million)
 * entries. The margin is for the writes that are already in flight when the limit is reached.
 */
export const entriesMax: number = 6_000_000

/** How many items of one kind the store has, and how many it may have. */
type ItemCount = readonly [what: string, count: number, most: number]

/** Counts each kind of item whose number is limited. */
export function countsOf({ table, leases }: Contents): readonly ItemCount[] {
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
 * Estimates the bytes that the store uses on V8's heap. Most data is off the heap, in typed arrays, so most items cost
 * only the fixed amounts above. Two kinds of keys also count with their length: long keys, which are kept as strings,
 * and keys with a lease, which are turned into strings to be sorted when the lease ends.
 */
export function heapBytesFor({ table, log, leases }: Contents): number {
  const { key, change, lease, longKey, leasedKey } = heapBytesOf
  const longKeyBytes = longKey * table.longCount + table.longBytes
  const leasedKeyBytes = leasedKey * leases.keyCount + leases.keyBytes
  return key * table.size + change * log.count + lease * leases.count + longKeyBytes + leasedKeyBytes
}

/**
 * The heap memory that the index of keys can need, as a fraction of the size of the data. The index is a tree, and only
 * the first key of each of its leaves is on the heap. The fraction is for the worst case, in which all values are
 * empty.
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
  const dataBytesPerKey = changeOverhead + keyValueBytes
  const heapBytesPerKey = heapBytesOf.key + heapBytesOf.change + dataBytesPerKey * indexShare
  return {
    inData: Math.floor(dataBytes / dataBytesPerKey),
    inHeap: Math.floor(heapBytes / heapBytesPerKey),
  }
}
