import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Runs a full garbage collection, unless the heap is so large that the pause would be too long. */
export function collectGarbage(heapBytesMax: number): void {
  if (getHeapStatistics().used_heap_size > heapBytesMax) return

  // Only contexts that are created after the flag is set have the function.
  setFlagsFromString('--expose-gc')
  runInNewContext('gc()')
}
