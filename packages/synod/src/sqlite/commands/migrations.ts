/**
 * Runs the SQL migrations of a `sqlite` machine. The database stores a _fingerprint_ of each one that it has run, so
 * that a member notices if one was edited later.
 *
 * @module
 */
import { crc32 } from 'node:zlib'
import { isError } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import { emptyBookmark, writeBookmark } from './bookmark.ts'
import { Connection } from './connection.ts'
import type { Inputs } from './statements/functions.ts'
import { openDatabase } from '../node-sqlite.ts'
import { tokensOf, withoutByteOrderMark } from '../statements/sql-tokens.ts'

/** Returns a hash of a migration's tokens, so that editing its comments or white space does not change the result. */
export function fingerprintOf(migration: string): number {
  return crc32(tokensOf(withoutByteOrderMark(migration)).join(' '))
}

/**
 * Whether a stored fingerprint belongs to this migration. Line ends inside a quoted text affect the fingerprint, and
 * the database may have been created from a checkout of the code with other line ends. So both LF and CRLF are tried.
 */
function hasFingerprint(migration: string, fingerprint: number): boolean {
  const withLf = migration.replaceAll('\r\n', '\n')
  const withCrlf = withLf.replaceAll('\n', '\r\n')
  return [migration, withLf, withCrlf].some((text) => fingerprintOf(text) === fingerprint)
}

/** Throws if a migration that a database has run was edited since. `stored` has the database's fingerprints. */
export function checkNotEdited(migrations: readonly string[], stored: readonly number[]): void {
  const edited = stored.findIndex((fingerprint, at) => {
    const sql = migrations[at]
    return sql !== undefined && !hasFingerprint(sql, fingerprint)
  })

  if (edited >= 0)
    throw new StorageFailure(
      `migration ${edited + 1} differs from the one that the database has run: restore it, and append a new migration`,
      { code: 'incompatible' },
    )
}

/**
 * Runs the migrations, except the first `doneCount`. `inputs` has the time and the random numbers that their SQL sees.
 * Returns a checksum of the rows that they have written. Members compare it to detect that a migration had different
 * results on them.
 */
export function runMigrations(
  connection: Connection,
  migrations: readonly string[],
  doneCount: number,
  inputs: Inputs,
): number {
  let rowsSum = 0
  for (const [at, sql] of migrations.entries()) {
    if (at < doneCount) continue

    try {
      rowsSum += connection.migrate(sql, inputs)
    } catch (error) {
      if (error instanceof StorageFailure || !isError(error)) throw error
      throw new Error(`migration ${at + 1} failed: ${error.message}`, { cause: error })
    }
    // Members also compare `connection.checksum`, which is not limited to the migrations' rows. Add the fingerprint,
    // so that it differs between members that have run different migrations, even if all their rows are equal.
    connection.checksum.add(fingerprintOf(sql))
  }
  return rowsSum
}

/**
 * Returns an empty in-memory database that has the schema of one version, which is the number of migrations to keep.
 * The later migrations are run too, and then undone, so that a mistake in one of them shows as soon as the member
 * starts.
 */
export function previewOf(migrations: readonly string[], version: number): Connection {
  const connection = new Connection(openDatabase(':memory:'))
  // Create Synod's own tables, as in a real database, so that a migration cannot take their names.
  writeBookmark(connection.db, emptyBookmark)

  // Runs the migrations with the indexes from `from` to before `to`. Each has its own inputs, so each needs its own
  // call. For index 2, that call gets the first three migrations, and is told that two of them are done. As in a new
  // cluster, the number of migrations that are done is also the seed of the next one's random numbers.
  const runRange = (from: number, to: number): void => {
    try {
      for (let doneCount = from; doneCount < to; doneCount++)
        runMigrations(connection, migrations.slice(0, doneCount + 1), doneCount, initialInputs(doneCount))
    } catch (error) {
      throw withAdvice(error)
    }
  }

  connection.begin()
  runRange(0, version)
  connection.keep()

  connection.begin()
  runRange(version, migrations.length)
  connection.undo()
  return connection
}

/** SQLite's errors for a migration that creates one of SQLite's own tables, or one of a full-text or R*Tree index. */
const createsInternalTable =
  /reserved for internal use|_(?:data|idx|content|docsize|config|segments|segdir|stat|node|parent|rowid)['"]? already exists/

/** Explains the error of a migration that was copied from the output of `.schema`. */
function withAdvice(error: unknown): unknown {
  if (!isError(error) || !createsInternalTable.test(error.message)) return error

  const advice =
    'If the migration is the output of `.schema`, remove the tables that SQLite creates by itself: `sqlite_sequence`, ' +
    '`sqlite_stat1`, and those that belong to a virtual table'
  return new Error(`${error.message}. ${advice}`, { cause: error.cause })
}

/**
 * Returns the time and the random numbers for a new cluster's migration. That runs before the first command, when the
 * log has neither a time nor a random seed yet. So all members use the time 0, and numbers that depend only on `seed`.
 * Members no longer propose a migration that draws those numbers, but the logs of earlier releases may have one.
 */
export function initialInputs(seed: number): Inputs {
  let draws = 0
  return { now: 0, random: () => crc32(`${seed} ${draws++}`) / 2 ** 32, isInitial: true }
}
