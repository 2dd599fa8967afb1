import { constants, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

// Makes full garbage collections less frequent.
//
// V8 begins a full collection when memory has grown by a certain percentage of the live heap. A member keeps its store,
// its log and its socket buffers outside the heap, so its heap is small. But memory outside the heap counts as growth
// too. With V8's default percentage, a few values of 1 MiB thus cause a collection, which has to mark the whole heap.

/** Lets the heap reach three times its live size. V8 by itself allows at most four times, but usually far less. */
const usualPercent = 200
/** Full collections count as frequent if they are less than this far apart. Avoiding them is then worth more memory. */
const frequentIntervalMs = 2000
/**
 * The growth that is allowed while collections are frequent. More would not help: V8 also begins a full collection
 * whenever array buffers have grown by 64 MiB.
 */
const headroomBytes = 96 * 2 ** 20

/**
 * Returns by how many percent the heap may grow after a full collection that came `intervalMs` after the one before.
 */
export function growthPercent(intervalMs: number, liveBytes: number): number {
  if (intervalMs >= frequentIntervalMs) return usualPercent

  const headroomPercent = Math.round((100 * headroomBytes) / liveBytes)
  return Math.max(usualPercent, headroomPercent)
}

/** Sets the allowed growth now, and adjusts it after every full collection. */
export function adaptHeapGrowth(): void {
  allowGrowth(usualPercent)

  let lastCollectionAt = -Infinity
  const observer = new PerformanceObserver((entries) => {
    for (const { startTime } of entries.getEntries().filter(isFullCollection)) {
      allowGrowth(growthPercent(startTime - lastCollectionAt, getHeapStatistics().used_heap_size))
      lastCollectionAt = startTime
    }
  })
  observer.observe({ entryTypes: ['gc'] })
}

function allowGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`)
}

function isFullCollection(entry: PerformanceEntry): boolean {
  const { detail } = entry as { readonly detail?: { readonly kind?: number } }
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR
}
