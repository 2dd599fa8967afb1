/**
 * What both kinds of import do with the file that they are given.
 *
 * @module
 */
import { statSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import type { Head } from '../../machine/index.ts'

/** Copies the file at `path`, which `db` has open. */
export function copyWhole(db: DatabaseSync, path: string, copy: string): void {
  const pageSize = Number(firstValueOf(db, 'PRAGMA page_size'))
  const pageCount = Number(firstValueOf(db, 'PRAGMA page_count'))
  const { size } = statSync(path)

  // SQLite notices a missing page, but fills a partial one with zeros, and those may pass its integrity check.
  const endsWithinPage = size % pageSize !== 0 && size < pageSize * pageCount
  if (endsWithinPage) throw new Error('it is cut off in the middle of a page: copy or download it again')

  db.prepare('VACUUM INTO ?').run(copy)
}

export function checkIntegrity(db: DatabaseSync): void {
  if (firstValueOf(db, 'PRAGMA encoding') !== 'UTF-8')
    throw new Error('its encoding is not UTF-8: convert it with `sqlite3 OLD .dump | sqlite3 NEW`')

  // The argument 1 stops the check at the first problem.
  const integrity = firstValueOf(db, 'PRAGMA integrity_check(1)')
  if (integrity !== 'ok') throw new Error(`it fails the integrity check: ${String(integrity)}`)
}

/** Returns the head of the backup's snapshot: the bookkeeping that Synod stores in front of the application's data. */
export function snapshotHead(kind: string, appliedMigrations: number): Head {
  return {
    // No client has connected yet, and no command has requested a side effect or read the time.
    lastSession: 0,
    sessions: [],
    lastEffect: 0,
    effects: [],
    clock: 0,
    // A cluster that has applied no command assumes that its state is empty, so the import counts as command 1.
    commands: 1,
    // Members compare checksums (digests) of their states from time to time. The first is due after the next command.
    digests: { next: 2, reports: [] },
    // A SQLite machine's version is the number of its migrations.
    version: appliedMigrations,
    kind,
    // The cluster level selects which of Synod's formats and features are in use. The new cluster can raise it later.
    level: 1,
  }
}

export function hasTable(db: DatabaseSync, name: string): boolean {
  return db.prepare('SELECT 1 FROM sqlite_master WHERE name = ?').get(name) !== undefined
}

/** Runs a query, and returns the first column of its first row. Returns undefined if there are no rows. */
export function firstValueOf(db: DatabaseSync, sql: string): unknown {
  return Object.values(db.prepare(sql).get() ?? {})[0]
}
