/**
 * Reads and writes the _bookmark_ of a member's SQLite database, in Synod's own table `synod_state`. It says how much
 * of the replicated log the database contains, and has its checksums.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { StorageFailure } from '../../machine/index.ts'

/**
 * The bookmark is committed in the same transaction as the data that it describes. Members compare its checksums to
 * find out whether their databases have diverged.
 */
export interface Bookmark {
  /** The index of the last applied log entry. It is 0 in a simulation. */
  readonly index: number
  /** The main checksum of the user's rows, which is updated with each change. */
  readonly sum: number
  /** A hash of each migration that has run. */
  readonly migrations: readonly number[]

  // The three checksums below were added later, and earlier releases do not maintain them. Once such a release has
  // written the database, they are unknown.

  /** The checksum of the rows that the latest migration has written, or null if it is unknown. */
  readonly migrationSum: number | null
  /**
   * The checksum of the data that `sum` misses, such as virtual tables. Once it is unknown, it stays null until all
   * members reset it to 0, which they do at the same point in the log.
   */
  readonly runningSum: number | null
  /**
   * Makes `sum` comparable across Node.js versions, which differ in how they hash a row with an empty blob.
   * `sum + correction` is the same on all of them. The correction is valid only while `runningSum` is not null.
   */
  readonly correction: number
}

export const emptyBookmark: Bookmark = {
  index: 0,
  sum: 0,
  migrations: [],
  migrationSum: 0,
  runningSum: 0,
  correction: 0,
}

// The table `synod_state` has four rows. Its columns are named after the main row, whose key is the version of the
// format. Each of the later checksums has a row of its own, with a fixed number as its key:
//
//   format   applied   sum            migrations
//   1        index     sum            the hashes, separated by spaces   (the main row)
//   101      NULL      migrationSum   NULL
//   102      NULL      runningSum     NULL
//   103      NULL      correction     NULL
//
// Earlier releases read and write only the main row, which comes first. They leave the other rows out of date.
const formatVersion = 1
const migrationSumKey = 101
const runningSumKey = 102
const correctionKey = 103

/** Returns undefined if the database is empty. */
export function readBookmark(db: DatabaseSync): Bookmark | undefined {
  const tables = db.prepare('SELECT name FROM sqlite_master').all()
  if (tables.length === 0) return undefined

  const hasStateTable = tables.some(({ name }) => name === 'synod_state')
  const row = hasStateTable ? db.prepare('SELECT * FROM synod_state').get() : undefined
  if (row === undefined) throw incompatible('was not created by Synod; import it with `backupFromDatabase` instead')

  const { applied, sum, migrations } = row
  if (row['format'] !== formatVersion)
    throw incompatible(
      `has format version ${String(row['format'])}, but this release supports version ${formatVersion}`,
    )

  const laterChecksum = (key: number): number | null => {
    // The row cannot be trusted if an earlier release has written the database since.
    const found = db.prepare('SELECT sum FROM synod_state WHERE format = ?').get(key)?.['sum']
    return typeof found === 'number' && lastWriterOf(db) === 'keeps-checksum' ? found : null
  }

  return {
    migrationSum: laterChecksum(migrationSumKey),
    runningSum: laterChecksum(runningSumKey),
    correction: laterChecksum(correctionKey) ?? 0,
    index: Number(applied),
    sum: Number(sum),
    migrations: String(migrations).split(' ').filter(Boolean).map(Number),
  }
}

/**
 * Tells whether the release that last wrote the bookmark keeps all checksums up to date, or is an earlier one.
 *
 * The mark of a newer release is a space at the end of the column `migrations`. Earlier releases ignore that space when
 * they read, and drop it with their first commit. The result is `unknown` if the bookmark is missing or damaged.
 */
export function lastWriterOf(db: DatabaseSync): 'keeps-checksum' | 'earlier-release' | 'unknown' {
  if (db.prepare(`SELECT 1 FROM sqlite_master WHERE name = 'synod_state'`).get() === undefined) return 'unknown'

  const migrations = String(db.prepare('SELECT * FROM synod_state').get()?.['migrations'])
  if (migrations.endsWith(' ')) return 'keeps-checksum'

  const isListOfNumbers = /^[\d ]*$/.test(migrations)
  return isListOfNumbers ? 'earlier-release' : 'unknown'
}

function incompatible(problem: string): StorageFailure {
  return new StorageFailure(`the SQLite database ${problem}`, { code: 'incompatible' })
}

/** Creates the bookmark's table, and Synod's second table, `synod_records`, which records.ts uses. */
export function createOwnTables(db: DatabaseSync): void {
  db.exec(
    `CREATE TABLE IF NOT EXISTS synod_state (format INTEGER PRIMARY KEY, applied INTEGER, sum INTEGER, migrations TEXT);
     CREATE TABLE IF NOT EXISTS synod_records (key TEXT PRIMARY KEY, value TEXT)`,
  )
}

/** The first call creates Synod's tables. */
export function writeBookmark(db: DatabaseSync, bookmark: Bookmark): void {
  const { index, sum, migrations, migrationSum, runningSum, correction } = bookmark
  createOwnTables(db)

  const put = db.prepare('REPLACE INTO synod_state VALUES (?, ?, ?, ?)')
  // The trailing space is the mark that `lastWriterOf` looks for.
  put.run(formatVersion, index, sum, `${migrations.join(' ')} `)
  put.run(migrationSumKey, null, migrationSum, null)
  put.run(runningSumKey, null, runningSum, null)
  put.run(correctionKey, null, correction, null)
}
