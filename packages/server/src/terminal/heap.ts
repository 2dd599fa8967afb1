import { getHeapStatistics } from 'node:v8'
import { oldGenerationBytes } from 'synod/internal/runtime'

/** The rest of the heap is left to the garbage collector. */
const usableHeapShare = 0.8
const mebibyte = 2 ** 20

/**
 * How many more bytes a command can keep on the heap. V8 aborts a process that exceeds its limit, so a command checks
 * this first. The limit that counts is that of the "old generation", where long-lived objects are kept.
 */
export function freeHeapBytes(): number {
  return Math.max(0, Math.floor(usableHeapShare * oldGenerationBytes()) - getHeapStatistics().used_heap_size)
}

/** Returns advice on how to enlarge the heap by `missingBytes`. */
export function largerHeapAdvice(missingBytes: number): string {
  // Add a margin of one half, and round up to a multiple of 128 MiB.
  const neededBytes = oldGenerationBytes() + 1.5 * missingBytes
  const megabytes = Math.ceil(neededBytes / mebibyte / 128) * 128
  return `raise the heap limit with NODE_OPTIONS=--max-old-space-size=${megabytes}`
}
