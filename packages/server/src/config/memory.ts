import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { size } from './size.ts'

const mebibyte = 1024 * 1024

/** The memory that a process may use, in bytes. */
export interface Memory {
  /** The limit of V8's heap: beyond it, V8 ends the process. */
  readonly heapBytes: number
  /** The whole memory of the machine, or of the container. */
  readonly machineBytes: number
}

export function memoryHere(): Memory {
  // Without a limit this is 0, or more than there is.
  const constrained = process.constrainedMemory() || Infinity
  return { heapBytes: getHeapStatistics().heap_size_limit, machineBytes: Math.min(totalmem(), constrained) }
}

/**
 * What a member needs of the heap beside its store: V8's young generation, the newest entries of the log, connections,
 * requests.
 */
const heapBesideStore = 160 * mebibyte

/**
 * How much of the heap the store may take: half of what is available, because a member that receives a snapshot holds
 * its old store and the new one. A member that starts needs it once.
 */
export function storeHeapMax({ heapBytes }: Memory): number {
  return Math.floor(Math.max(heapBytes / 8, (heapBytes - heapBesideStore) / 2))
}

const quotaMost = 2 * 1024 * mebibyte

/**
 * The largest quota for which the machine has memory: the process takes up to three times as much while it receives a
 * snapshot.
 */
export function quotaMax({ machineBytes }: Memory): number {
  return Math.floor(machineBytes / 3)
}

export function defaultQuota(memory: Memory): number {
  return Math.min(quotaMost, quotaMax(memory))
}

/** undefined: the machine has enough memory for the quota. */
export function quotaWarning(quotaBytes: number, memory: Memory): string | undefined {
  if (quotaBytes <= quotaMax(memory)) return undefined
  return (
    `--quota-backend-bytes ${quotaBytes}: a store of ${size(quotaBytes)} may need ${size(3 * quotaBytes)} of memory, and this machine, or ` +
    `container, has ${size(memory.machineBytes)}: the system may end this member. ${size(quotaMax(memory))} fit`
  )
}
