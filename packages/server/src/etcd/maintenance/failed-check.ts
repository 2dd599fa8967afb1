import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** Exists from a failed corruption check until one passes. */
export const markerFile = 'diverged'

/** Returns a test for whether the member has yet to pass a check after a failed one. A new failure halts the member. */
export function failedCheckIn(directory: string): () => boolean {
  let isMarked = true
  return () => (isMarked &&= existsSync(join(directory, markerFile)))
}
