import type { DatabaseSync } from 'node:sqlite'
import { StorageFailure } from '../machine/index.ts'

/** Synod's own row in the database. It is committed in the same transaction as the data that it describes. */
export interface Bookmark {
  /** The index of the last applied log entry. It is 0 in a simulation. */
  readonly index: number
  /** The running checksum of the data. */
  readonly sum: number
  /** The fingerprints of the migrations that have run. */
  readonly migrations: readonly number[]
}

const format = 1

/** Returns undefined if the database is empty. */
export function readBookmark(db: DatabaseSync): Bookmark | undefined {
  const tables = db.prepare('SELECT name FROM sqlite_master').all()
  if (tables.length === 0) return undefined
  const row = tables.some(({ name }) => name === 'synod_state')
    ? db.prepare('SELECT * FROM synod_state').get()
    : undefined
  if (row === undefined) throw incompatible('was not created by Synod; load existing data with commands instead')
  const { applied, sum, migrations } = row
  if (row['format'] !== format)
    throw incompatible(`has format version ${String(row['format'])}, but this release supports version ${format}`)
  return {
    index: Number(applied),
    sum: Number(sum),
    migrations: String(migrations).split(' ').filter(Boolean).map(Number),
  }
}

/**
 * Tells whether the release that has written the bookmark keeps the checksum of the pages up to date. Such a release ends
 * `migrations` with a space, which earlier ones ignore, and remove with their first commit.
 */
export function lastWriterOf(db: DatabaseSync): 'keeps-checksum' | 'earlier-release' | 'unknown' {
  if (db.prepare(`SELECT 1 FROM sqlite_master WHERE name = 'synod_state'`).get() === undefined) return 'unknown'
  const migrations = String(db.prepare('SELECT * FROM synod_state').get()?.['migrations'])
  if (migrations.endsWith(' ')) return 'keeps-checksum'
  return /^[\d ]*$/.test(migrations) ? 'earlier-release' : 'unknown'
}

function incompatible(problem: string): StorageFailure {
  return new StorageFailure(`the SQLite database ${problem}`, { code: 'incompatible' })
}

export function writeBookmark(db: DatabaseSync, { index, sum, migrations }: Bookmark): void {
  db.exec(
    `CREATE TABLE IF NOT EXISTS synod_state (format INTEGER PRIMARY KEY, applied INTEGER, sum INTEGER, migrations TEXT);
     CREATE TABLE IF NOT EXISTS synod_records (key TEXT PRIMARY KEY, value TEXT)`,
  )
  db.prepare('REPLACE INTO synod_state VALUES (?, ?, ?, ?)').run(format, index, sum, `${migrations.join(' ')} `)
}

/** Returns the records of `StorageProgress`. The database must have a bookmark. */
export function readRecords(db: DatabaseSync): Map<string, string> {
  const rows = db.prepare('SELECT key, value FROM synod_records').all()
  return new Map(rows.map(({ key, value }) => [String(key), String(value)]))
}

/** An undefined value deletes its record. The database must have a bookmark. */
export function writeRecords(db: DatabaseSync, changes: ReadonlyMap<string, string | undefined>): void {
  const put = db.prepare('REPLACE INTO synod_records VALUES (?, ?)')
  const remove = db.prepare('DELETE FROM synod_records WHERE key = ?')
  for (const [key, value] of changes) {
    if (value === undefined) remove.run(key)
    else put.run(key, value)
  }
}

export function replaceRecords(db: DatabaseSync, records: ReadonlyMap<string, string>): void {
  db.exec('DELETE FROM synod_records')
  writeRecords(db, records)
}
