import { closeSync, openSync } from 'node:fs'
import { isStillAt } from './io.ts'
import { afterSyncs } from './syncs.ts'

/** The path of each descriptor that nobody uses, and that stays open only until a sync has ended. */
const lingering = new Map<number, string>()

/**
 * Returns a descriptor of a database file. Closing any descriptor of that file drops all of the process's locks on it,
 * including SQLite's. So if an earlier one is about to be closed, this takes it over.
 */
export function openDatabaseDescriptor(path: string): number {
  for (const [file, earlierPath] of lingering) {
    if (earlierPath !== path || !isStillAt(file, path)) continue

    lingering.delete(file)
    return file
  }
  return openSync(path, 'r+')
}

export function closeDatabaseDescriptor(file: number, path: string): void {
  lingering.set(file, path)

  afterSyncs(file, () => {
    if (lingering.delete(file)) closeSync(file)
  })
}
