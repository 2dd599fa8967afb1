import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** The name of a file in the data directory. It exists from a failed corruption check until one passes. */
export const markerFile = 'diverged'

/**
 * Returns a predicate that is true while the member in this data directory is marked as corrupt: it has failed a
 * comparison of its data with the other members' (corruption-check.ts), and has not passed one since.
 */
export function failedCheckIn(directory: string): () => boolean {
  // Once the file is gone, there is no need to look again. Only a failed check creates it, and that halts the member.
  let isKnownAbsent = false
  return () => {
    if (isKnownAbsent) return false

    const isMarked = existsSync(join(directory, markerFile))
    isKnownAbsent = !isMarked
    return isMarked
  }
}
