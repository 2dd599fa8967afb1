import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { size } from './size.ts'

// A member keeps its whole store in memory, so the store's limits are derived from the memory that the process has.

const mebibyte = 1024 * 1024

/** The memory that a process may use, in bytes. */
export interface Memory {
  /** V8's heap limit. V8 aborts the process above it. */
  readonly heapBytes: number
  /** The whole memory of the machine, or of the container. */
  readonly machineBytes: number
}

export function memoryHere(): Memory {
  // The container's memory limit. If there is none, Node.js reports 0, or more than the machine has.
  const constrained = process.constrainedMemory() || Infinity
  return { heapBytes: getHeapStatistics().heap_size_limit, machineBytes: Math.min(totalmem(), constrained) }
}

/**
 * The heap that a member needs besides its store: V8's young generation, recent log entries, connections and requests.
 */
const heapBesideStore = 160 * mebibyte

/**
 * The most heap that the store may use, in bytes. That is half of what remains beside `heapBesideStore`, because a
 * member that receives a snapshot holds both the old store and the new one. On a very small heap, it is an eighth of
 * the total.
 */
export function storeHeapMax({ heapBytes }: Memory): number {
  return Math.floor(Math.max(heapBytes / 8, (heapBytes - heapBesideStore) / 2))
}

const defaultQuotaMax = 2 * 1024 * mebibyte

/** The largest quota that fits in memory. The process uses up to three times the quota while it receives a snapshot. */
export function quotaMax({ machineBytes }: Memory): number {
  return Math.floor(machineBytes / 3)
}

export function defaultQuota(memory: Memory): number {
  return Math.min(defaultQuotaMax, quotaMax(memory))
}

/**
 * The quota for a value of `--quota-backend-bytes`, where 0 selects the default. In etcd, -1 turns the quota off, but
 * Synod's data must fit in memory.
 */
export function quotaOf(setting: number, memory: Memory): number {
  if (setting < 0) return quotaMax(memory)
  return setting || defaultQuota(memory)
}

/** Returns undefined if the machine has enough memory for the quota. */
export function quotaWarning(quotaBytes: number, memory: Memory): string | undefined {
  if (quotaBytes <= quotaMax(memory)) return undefined
  return (
    `--quota-backend-bytes ${quotaBytes}: a store of ${size(quotaBytes)} may need ${size(3 * quotaBytes)} of memory, but this machine or ` +
    `container has ${size(memory.machineBytes)}, so the system may kill this member. The largest safe quota is ${size(quotaMax(memory))}`
  )
}
