/**
 * Runs the SQL migrations of a `sqlite` machine. The database stores a _fingerprint_ of each one that it has run, so
 * that a member notices if one was edited later.
 *
 * @module
 */
import { crc32 } from 'node:zlib'
import { isError } from '../core/index.ts'
import { StorageFailure } from '../machine/index.ts'
import { emptyBookmark, writeBookmark } from './bookmark.ts'
import { Connection } from './connection.ts'
import type { Inputs } from './functions.ts'
import { openDatabase } from './node-sqlite.ts'
import { tokensOf, withoutByteOrderMark } from './sql-rules.ts'

/** Identifies a migration, whatever its comments and white space. */
export function fingerprintOf(migration: string): number {
  return crc32(tokensOf(withoutByteOrderMark(migration)).join(' '))
}

/**
 * Whether a stored fingerprint is that of this migration, with either LF or CRLF. Line ends affect a fingerprint inside
 * quotes, and the database may have been created from a checkout of the code with the other kind.
 */
export function hasFingerprint(migration: string, fingerprint: number): boolean {
  const withLf = migration.replaceAll('\r\n', '\n')
  const withCrlf = withLf.replaceAll('\n', '\r\n')
  return [migration, withLf, withCrlf].some((text) => fingerprintOf(text) === fingerprint)
}

/** Runs the migrations after the first `done`, and returns a checksum of their rows. */
export function runMigrations(
  connection: Connection,
  migrations: readonly string[],
  done: number,
  inputs: Inputs,
): number {
  let sum = 0
  for (const [at, sql] of migrations.entries()) {
    if (at < done) continue

    try {
      sum += connection.migrate(sql, inputs)
    } catch (error) {
      if (error instanceof StorageFailure || !isError(error)) throw error
      throw new Error(`migration ${at + 1} failed: ${error.message}`, { cause: error })
    }
    // Members that have run different migrations must get different checksums, even if no row differs.
    connection.checksum.add(fingerprintOf(sql))
  }
  return sum
}

/**
 * Returns an empty in-memory database with the schema of one version. It tries the later migrations too, and undoes
 * them, so that a mistake in one fails the start.
 */
export function previewOf(migrations: readonly string[], version: number): Connection {
  const connection = new Connection(openDatabase(':memory:'))
  // Create Synod's own tables, as in a real database, so that a migration cannot take their names.
  writeBookmark(connection.db, emptyBookmark)

  const run = (from: number, to: number): void => {
    connection.begin()
    for (let at = from; at < to; at++) runMigrations(connection, migrations.slice(0, at + 1), at, initialInputs(at))
  }

  run(0, version)
  connection.keep()

  run(version, migrations.length)
  connection.undo()
  return connection
}

/**
 * The time and random numbers for a new cluster's migrations. Those run before its first command, so the log has neither
 * a time nor a seed yet, and all members use these fixed ones.
 */
export function initialInputs(seed: number): Inputs {
  let draws = 0
  return { now: 0, random: () => crc32(`${seed} ${draws++}`) / 2 ** 32, isInitial: true }
}
