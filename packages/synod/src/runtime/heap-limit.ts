import { getHeapStatistics } from 'node:v8'

const mebibyte = 2 ** 20

/** By default, V8's young generation is at most this large, and at most half of the heap. */
const youngGenerationBytesMax = 192 * mebibyte

/**
 * Estimates how many bytes of long-lived data the JavaScript heap can hold.
 *
 * V8 divides the heap into a young generation, for new objects, and an old generation, for objects that survive garbage
 * collections. Long-lived data must fit into the old generation, but V8 reports only the limit of both together.
 */
export function oldGenerationBytes(): number {
  const heapLimit = getHeapStatistics().heap_size_limit

  const configuredMebibytes = maxOldSpaceSizeFlag()
  if (configuredMebibytes > 0) return Math.min(heapLimit, configuredMebibytes * mebibyte)

  const youngGenerationBytes = Math.min(heapLimit / 2, youngGenerationBytesMax)
  return heapLimit - youngGenerationBytes
}

/** Returns the value of Node's `--max-old-space-size` flag, which is in MiB, or 0 if the flag is not set. */
function maxOldSpaceSizeFlag(): number {
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ')
  // Node accepts underscores in place of the dashes. If the flag is given several times, the last value counts.
  const matches = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)]
  const lastValue = matches.at(-1)?.[1]
  return Number(lastValue ?? 0)
}
