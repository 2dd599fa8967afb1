import { constants, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/** Growth by 200 % lets the heap reach three times its live size. V8 allows at most four, but usually far less. */
const usualPercent = 200
/** Full collections that follow each other more closely than this are worth some memory to avoid. */
const frequentMs = 2000
/**
 * The growth that is allowed while collections are frequent. More would not help: V8 also begins a full collection
 * whenever array buffers have grown by 64 MiB.
 */
const headroomBytes = 96 * 2 ** 20

/** Returns by how much the heap may grow after a full collection that came `intervalMs` after the one before. */
export function growthPercent(intervalMs: number, liveBytes: number): number {
  if (intervalMs >= frequentMs) return usualPercent
  return Math.max(usualPercent, Math.round((100 * headroomBytes) / liveBytes))
}

/**
 * Sets how far V8's heap may grow between full garbage collections, from now on.
 *
 * The store, the log and the buffers of sockets are outside that heap, but their growth counts toward its limit. A
 * member's heap is so small that a few values of 1 MiB reach the limit, and each collection marks the whole heap.
 */
export function adaptHeapGrowth(): void {
  const allow = (percent: number): void => setFlagsFromString(`--heap-growing-percent=${percent}`)
  allow(usualPercent)

  let lastCollectionAt = -Infinity
  const observer = new PerformanceObserver((entries) => {
    for (const { startTime } of entries.getEntries().filter(isFullCollection)) {
      allow(growthPercent(startTime - lastCollectionAt, getHeapStatistics().used_heap_size))
      lastCollectionAt = startTime
    }
  })
  observer.observe({ entryTypes: ['gc'] })
}

function isFullCollection(entry: PerformanceEntry): boolean {
  const { detail } = entry as { readonly detail?: { readonly kind?: number } }
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR
}
