/**
 * Synod's own two tables in a member's SQLite database. `synod_state` has the _bookmark_: how much of the log the
 * database contains, and its checksums. `synod_records` has sessions, effects, timers and the like, as texts by key.
 * `SqliteStorage` writes both with each save, and reads them when it opens a database.
 *
 * @module
 */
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
  /**
   * The checksum of the rows that the latest migration has written. It is null, for unknown, if a release that does not
   * keep it has written the database since.
   */
  readonly migrationSum: number | null
  /** The running checksum of what `sum` omits. It is null after such a release too, until all members reset it. */
  readonly extraSum: number | null
  /** Added to `sum`, it makes that the same on all Node.js versions. It is known and reset together with `extraSum`. */
  readonly correction: number
}

export const emptyBookmark: Bookmark = { index: 0, sum: 0, migrations: [], migrationSum: 0, extraSum: 0, correction: 0 }

/** The format's version, which is also the key of the first row. */
const format = 1

// Each further checksum has a row of its own, with one of these keys in the column `format`. Releases from before these
// checksums use only the first row, and leave the others out of date.
const migrationSumKey = 101
const extraSumKey = 102
const correctionKey = 103

/** Returns undefined if the database is empty. */
export function readBookmark(db: DatabaseSync): Bookmark | undefined {
  const tables = db.prepare('SELECT name FROM sqlite_master').all()
  if (tables.length === 0) return undefined

  const hasStateTable = tables.some(({ name }) => name === 'synod_state')
  const row = hasStateTable ? db.prepare('SELECT * FROM synod_state').get() : undefined
  if (row === undefined) throw incompatible('was not created by Synod; import it with `backupFromDatabase` instead')

  const { applied, sum, migrations } = row
  if (row['format'] !== format)
    throw incompatible(`has format version ${String(row['format'])}, but this release supports version ${format}`)

  const sumAt = (key: number): number | null => {
    const found = db.prepare('SELECT sum FROM synod_state WHERE format = ?').get(key)?.['sum']
    return typeof found === 'number' && lastWriterOf(db) === 'keeps-checksum' ? found : null
  }

  return {
    migrationSum: sumAt(migrationSumKey),
    extraSum: sumAt(extraSumKey),
    correction: sumAt(correctionKey) ?? 0,
    index: Number(applied),
    sum: Number(sum),
    migrations: String(migrations).split(' ').filter(Boolean).map(Number),
  }
}

/**
 * Tells whether the release that has written the bookmark keeps the checksum of the pages up to date. Such a release ends
 * `migrations` with a space, which earlier ones ignore, and remove with their first commit. The writer is `unknown` if
 * the bookmark is missing or damaged.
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

export function writeBookmark(db: DatabaseSync, bookmark: Bookmark): void {
  const { index, sum, migrations, migrationSum, extraSum, correction } = bookmark
  db.exec(
    `CREATE TABLE IF NOT EXISTS synod_state (format INTEGER PRIMARY KEY, applied INTEGER, sum INTEGER, migrations TEXT);
     CREATE TABLE IF NOT EXISTS synod_records (key TEXT PRIMARY KEY, value TEXT)`,
  )

  const put = db.prepare('REPLACE INTO synod_state VALUES (?, ?, ?, ?)')
  // The space after the fingerprints is the mark that `lastWriterOf` looks for.
  put.run(format, index, sum, `${migrations.join(' ')} `)
  put.run(migrationSumKey, null, migrationSum, null)
  put.run(extraSumKey, null, extraSum, null)
  put.run(correctionKey, null, correction, null)
}

/** Returns the records of `StorageProgress`. The database must have a bookmark. */
export function readRecords(db: DatabaseSync): Map<string, string> {
  const rows = db.prepare('SELECT key, value FROM synod_records').all()
  return new Map(rows.map(({ key, value }) => [String(key), String(value)]))
}

/** An undefined value deletes its record. The database must have a bookmark. */
export function writeRecords(db: DatabaseSync, changes: ReadonlyMap<string, string | undefined>): void {
  // REPLACE would give the row a new rowid, and thus write to the table's index too.
  const put = db.prepare('INSERT INTO synod_records VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value')
  const remove = db.prepare('DELETE FROM synod_records WHERE key = ?')

  for (const [key, value] of changes) {
    if (value === undefined) remove.run(key)
    else put.run(key, value)
  }
}

const recordsPerStep = 500

/**
 * Makes the stored records equal to `records`. It works in steps, because there may be many. A peer's copy has nearly
 * all of them already.
 */
export function* replaceRecords(db: DatabaseSync, records: ReadonlyMap<string, string>): Generator<void> {
  const page = db.prepare(`SELECT rowid, key FROM synod_records WHERE rowid > ? ORDER BY rowid LIMIT ${recordsPerStep}`)
  const remove = db.prepare('DELETE FROM synod_records WHERE key = ?')

  // First delete the records that should not exist, a batch at a time. Then write those that differ.
  for (let rows = page.all(0); rows.length > 0; rows = page.all(Number(rows.at(-1)?.['rowid']))) {
    for (const { key } of rows) if (!records.has(String(key))) remove.run(String(key))
    if (rows.length === recordsPerStep) yield
  }

  const put = db.prepare(
    'INSERT INTO synod_records VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value WHERE value <> excluded.value',
  )
  let count = 0
  for (const [key, value] of records) {
    put.run(key, value)
    count++
    if (count % recordsPerStep === 0) yield
  }
}
