import { statfsSync } from 'node:fs'

/** The space on a file system. Both are infinite if it reports no size, as some network file systems do. */
export interface Volume {
  readonly totalBytes: number
  readonly freeBytes: number
}

/** A member's logs have their usual limits on a volume of at least this size. */
const usualVolumeBytes = 4 * 2 ** 30
const logBytesMin = 2 ** 20

export function volumeOf(path: string): Volume {
  const { blocks, bavail: freeBlocks, bsize: blockBytes } = statfsSync(path)
  if (blocks === 0) return { totalBytes: Infinity, freeBytes: Infinity }

  return { totalBytes: blocks * blockBytes, freeBytes: freeBlocks * blockBytes }
}

/** Lowers a limit for the size of a log, in proportion, so that the logs cannot fill a small volume by themselves. */
export function limitOn({ totalBytes }: Volume, usualBytes: number): number {
  const share = Math.min(1, totalBytes / usualVolumeBytes)
  return Math.max(1, Math.round((share * usualBytes) / logBytesMin)) * logBytesMin
}
