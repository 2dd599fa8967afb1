import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** The name of a file in the data directory. It exists from a failed corruption check until one passes. */
export const markerFile = 'diverged'

/** Returns a test for whether the member has yet to pass a check after a failed one. A new failure halts the member. */
export function failedCheckIn(directory: string): () => boolean {
  let isMarked = true
  return () => {
    // Once the file is gone, it cannot come back in this process.
    if (isMarked) isMarked = existsSync(join(directory, markerFile))
    return isMarked
  }
}
