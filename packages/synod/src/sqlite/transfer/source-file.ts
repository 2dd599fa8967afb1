/**
 * What both kinds of import do with the file that they are given.
 *
 * @module
 */
import { chmodSync, copyFileSync, existsSync, realpathSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import type { Head } from '../../machine/index.ts'
import { withExtensions, type Extensions } from '../extensions.ts'
import { needsWriteAccess, withDatabase } from '../node-sqlite.ts'
import { withDefinitionsNamed } from './usable-schema.ts'

const readOnly = { readOnly: true }
/** VACUUM runs the schema's definitions again, and SQLite's shell accepts text in double quotes there. */
const forVacuum = { ...readOnly, timeout: 5000, defensive: true, enableDoubleQuotedStringLiterals: true }

/**
 * A program that does not close its database leaves its last writes in the WAL, and a copy of the main file lacks them.
 * Such a copy looks exactly like a file that was closed, so the import cannot refuse it.
 */
const missingWalWarning =
  'the database to import is in WAL mode, but its `-wal` file is missing or empty. If it was copied without that file, ' +
  'its last writes are missing: save the original whole with `sqlite3 ORIGINAL "VACUUM INTO \'whole.db\'"`, and ' +
  'import whole.db into empty directories'

export interface CopyOptions {
  /** Those that the schema needs. */
  readonly extensions: Extensions
  /** Is told if the file may lack its last writes. */
  readonly warn: (message: string) => void
}

/** Copies a database, with the writes in its WAL, into the directory `scratch`. Returns the path of the copy. */
export function copyWhole(database: string, scratch: string, { extensions, warn }: CopyOptions): string {
  // SQLite keeps a WAL beside the target of a symbolic link. Any reader, even an earlier import, may leave an empty one.
  const original = realpathSync(database)
  const walBytes = statSync(`${original}-wal`, { throwIfNoEntry: false })?.size ?? 0

  const copy = join(scratch, 'copy.sqlite')
  const readable = readablePathOf(original, scratch)
  withExtensions(readable, forVacuum, extensions, (db) => {
    checkLength(db, readable)
    if (walBytes === 0 && firstValueOf(db, 'PRAGMA journal_mode') === 'wal') warn(missingWalWarning)

    try {
      db.prepare('VACUUM INTO ?').run(copy)
    } catch (error) {
      throw withDefinitionsNamed(db, error)
    }
  })
  return copy
}

/**
 * SQLite may have to write in order to read: it rolls back the journal of a crashed writer, and creates an index beside
 * a WAL. If it may not do that to the original, this returns the path of a recovered copy.
 */
function readablePathOf(database: string, scratch: string): string {
  const readSchema = (db: DatabaseSync): unknown => firstValueOf(db, 'SELECT count(*) FROM sqlite_master')
  try {
    withDatabase(database, readSchema, readOnly)
    return database
  } catch (error) {
    if (!needsWriteAccess(error)) throw error
  }

  const recovered = join(scratch, 'recovered.sqlite')
  const suffixes = ['', '-wal', '-journal'].filter((suffix) => existsSync(database + suffix))
  for (const suffix of suffixes) {
    copyFileSync(database + suffix, recovered + suffix)
    chmodSync(recovered + suffix, 0o600)
  }

  withDatabase(recovered, readSchema)
  return recovered
}

/** `db` has the file at `path` open. */
function checkLength(db: DatabaseSync, path: string): void {
  const pageSize = Number(firstValueOf(db, 'PRAGMA page_size'))
  const pageCount = Number(firstValueOf(db, 'PRAGMA page_count'))
  const { size } = statSync(path)

  // SQLite notices a missing page, but fills a partial one with zeros, and those may pass its integrity check.
  const endsWithinPage = size % pageSize !== 0 && size < pageSize * pageCount
  if (endsWithinPage) throw new Error('it is cut off in the middle of a page: copy or download it again')
}

export function checkIntegrity(db: DatabaseSync): void {
  if (firstValueOf(db, 'PRAGMA encoding') !== 'UTF-8')
    throw new Error(
      'its encoding is not UTF-8: save a dump with `sqlite3 FILE ".dump --preserve-rowids"`, and import that',
    )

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
