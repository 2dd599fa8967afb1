import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'

/** Returns the memory that this process may use, in bytes. Up to half of it will be in the heap. */
export function usableMemory(): number {
  const containerBytes = process.constrainedMemory() || Infinity
  return Math.min(containerBytes, totalmem(), 2 * getHeapStatistics().heap_size_limit)
}
