import { getHeapStatistics } from 'node:v8'
import { machineMemory } from 'synod/internal/runtime'
import { size } from './size.ts'

// A member keeps its whole store in memory, so the store's two limits are derived from the memory that the process has.
// One limits the store's use of V8's heap. The other, the quota, limits the size of its data.

const mebibyte = 1024 * 1024

/** The memory that a process may use, in bytes. */
export interface Memory {
  /** V8's heap limit. V8 aborts the process above it. */
  readonly heapBytes: number
  /** The whole memory of the machine, or of the container. */
  readonly machineBytes: number
}

/** The memory that this process may use. */
export function memoryHere(): Memory {
  return { heapBytes: getHeapStatistics().heap_size_limit, machineBytes: machineMemory() }
}

/**
 * The heap that a member needs besides its store: V8's young generation, recent log entries, connections and requests.
 */
const heapBesideStore = 160 * mebibyte

/**
 * The most heap that the store may use, in bytes. It gets half of what remains after `heapBesideStore`, because a
 * member that receives a snapshot holds the old store and the new one at once. On a very small heap, little or nothing
 * would remain, so the store always gets at least an eighth of the total.
 */
export function storeHeapMax({ heapBytes }: Memory): number {
  return Math.floor(Math.max(heapBytes / 8, (heapBytes - heapBesideStore) / 2))
}

const defaultQuotaMax = 2 * 1024 * mebibyte

/** While a member receives a snapshot, the process uses up to this many times the quota. */
const peakPerQuota = 3

/** The largest quota that fits in memory. */
export function quotaMax({ machineBytes }: Memory): number {
  return Math.floor(machineBytes / peakPerQuota)
}

export function defaultQuota(memory: Memory): number {
  return Math.min(defaultQuotaMax, quotaMax(memory))
}

/**
 * The quota for a value of `--quota-backend-bytes`. 0 selects the default. -1 turns the quota off in etcd, but Synod's
 * data must fit in memory, so here it selects the largest quota that does.
 */
export function quotaOf(setting: number, memory: Memory): number {
  if (setting < 0) return quotaMax(memory)
  return setting || defaultQuota(memory)
}

/** Returns undefined if the machine has enough memory for the quota. */
export function quotaWarning(quotaBytes: number, memory: Memory): string | undefined {
  if (quotaBytes <= quotaMax(memory)) return undefined
  return (
    `--quota-backend-bytes ${quotaBytes}: a store of ${size(quotaBytes)} may need ${size(peakPerQuota * quotaBytes)} of memory, but this machine or ` +
    `container has ${size(memory.machineBytes)}, so the system may kill this member. The largest safe quota is ${size(quotaMax(memory))}`
  )
}
