import { getHeapStatistics } from 'node:v8'

const mebibyte = 2 ** 20

/**
 * Estimates how much long-lived data the heap can hold. V8 counts its young generation in the heap limit, but data that
 * is kept must fit into the old one.
 */
export function oldGenerationBytes(): number {
  const limit = getHeapStatistics().heap_size_limit

  // If the flag is given several times, the last one counts.
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ')
  const matches = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)]
  const configuredMebibytes = Number(matches.at(-1)?.[1] ?? 0)
  if (configuredMebibytes > 0) return Math.min(limit, configuredMebibytes * mebibyte)

  // Without the flag, the young generation takes at most half of a small heap, and 192 MiB of a large one.
  return Math.max(limit / 2, limit - 192 * mebibyte)
}
