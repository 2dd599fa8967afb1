import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Runs a full garbage collection. Does nothing if more than `heapBytesMax` are in use, to avoid a long pause. */
export function collectGarbage(heapBytesMax: number): void {
  if (getHeapStatistics().used_heap_size > heapBytesMax) return

  // This flag adds the global function `gc`, but only to contexts that are created afterwards.
  setFlagsFromString('--expose-gc')
  runInNewContext('gc()')
}
