import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** The name of a file in the data directory. It exists from a failed corruption check until one passes. */
export const markerFile = 'diverged'

/**
 * Returns a predicate that is true while the member in this data directory is marked as corrupt: it has failed a
 * comparison of its data with the other members' (corruption-check.ts), and has not passed one since.
 */
export function failedCheckIn(directory: string): () => boolean {
  let isMarked = true
  return () => {
    // Once the file is gone, it cannot come back in this process, because a new failure halts the member.
    if (isMarked) isMarked = existsSync(join(directory, markerFile))
    return isMarked
  }
}
