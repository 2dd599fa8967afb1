import fs from 'node:fs'
import { dirname, resolve } from 'node:path'
import { StartFailed } from '../start-failed.ts'
import { syncDirectory } from './sync-directory.ts'
import { systemFailure } from '../system-error.ts'

/** Creates a directory that only its owner can use, and makes its name and those of its parents durable. */
export function createDirectory(directory: string): void {
  const path = resolve(directory)
  try {
    // Find the missing levels, outermost first, to create them one by one. `mkdir` with `recursive` is avoided, because
    // it never returns if the system refuses a name with ENOENT, as it does below /proc.
    const missing: string[] = []
    for (let level = path; !fs.existsSync(level); level = dirname(level)) {
      // On Windows even the root may be missing.
      if (level === dirname(level)) throw new Error(`${level} does not exist`)
      missing.unshift(level)
    }

    if (missing.length === 0 && !fs.statSync(path).isDirectory()) throw new Error('it is not a directory')
    for (const level of missing) createLevel(level)
  } catch (error) {
    throw unusableDirectory(path, error)
  }
}

function createLevel(path: string): void {
  try {
    fs.mkdirSync(path, { mode: 0o700 })
  } catch (error) {
    // Another process that starts at the same time may have created the same parent.
    if (systemFailure(error).code !== 'EEXIST' || !fs.statSync(path).isDirectory()) throw error
  }
  syncDirectory(dirname(path))
}

/** Returns the error for a data directory that cannot be created or opened. */
export function unusableDirectory(directory: string, cause: unknown): StartFailed {
  const message = `the directory ${directory} cannot be used: ${systemFailure(cause).message}`
  return new StartFailed(message, { code: 'directory', directory }, cause)
}
