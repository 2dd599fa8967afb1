/**
 * When rows are deleted, SQLite keeps their pages in the file, as free pages for later inserts. If there are too many,
 * this module returns them to the file system, in small steps.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'

/** The file shrinks only if its free pages exceed both this number, and this share of all pages. */
const spare = { pages: 1024, share: 0.25 }
/** The value of `PRAGMA auto_vacuum` for INCREMENTAL. */
const incrementalMode = 2
/** How long one call of `releaseExcessPages` may block the event loop. */
const stepMs = 5

/** Whether the file has too many free pages, and is able to shrink. */
export function hasExcessPages(db: DatabaseSync): boolean {
  const pragma = (name: string): number => Number(db.prepare(`PRAGMA ${name}`).get()?.[name])

  const freePages = pragma('freelist_count')
  const hasTooMany = freePages > spare.pages && freePages > spare.share * pragma('page_count')
  // A file that an earlier release has created without auto-vacuum cannot shrink.
  return hasTooMany && pragma('auto_vacuum') === incrementalMode
}

/**
 * Cuts free pages from the file, 32 at a time, for a few milliseconds. This changes no row and no rowid, so members
 * need not agree on when they do it.
 */
export function releaseExcessPages(db: DatabaseSync): void {
  const until = performance.now() + stepMs
  while (hasExcessPages(db)) {
    db.exec('PRAGMA incremental_vacuum(32)')
    if (performance.now() >= until) return
  }
}
