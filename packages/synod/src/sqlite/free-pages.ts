/**
 * SQLite keeps the pages of deleted rows in its file. `FileMedium` returns them to the file system in small steps, once
 * there are too many.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'

/** Free pages are kept for later inserts, unless there are more than this many, and more than this share of the file. */
const spare = { pages: 1024, share: 0.25 }
/** The value of `PRAGMA auto_vacuum` for INCREMENTAL. */
const incremental = 2
const stepMs = 5

/**
 * Whether the file should shrink. One that an earlier release has created without auto-vacuum cannot.
 */
export function hasExcessPages(db: DatabaseSync): boolean {
  const pragma = (name: string): number => Number(db.prepare(`PRAGMA ${name}`).get()?.[name])
  const free = pragma('freelist_count')
  return free > spare.pages && free > spare.share * pragma('page_count') && pragma('auto_vacuum') === incremental
}

/** Frees the end of the file for a few milliseconds. This changes no row or rowid, so each member does it on its own. */
export function releaseExcessPages(db: DatabaseSync): void {
  const until = performance.now() + stepMs
  while (hasExcessPages(db)) {
    db.exec('PRAGMA incremental_vacuum(32)')
    if (performance.now() >= until) return
  }
}
