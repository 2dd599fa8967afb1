import { getHeapStatistics } from 'node:v8'
import { machineMemory } from '../../runtime/index.ts'

/** Returns the memory that this process may use, in bytes. Up to half of it will be in the heap. */
export function usableMemory(): number {
  return Math.min(machineMemory(), 2 * getHeapStatistics().heap_size_limit)
}
