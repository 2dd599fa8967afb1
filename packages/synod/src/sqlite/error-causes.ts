import type { DatabaseSync } from 'node:sqlite'
import type { Medium } from './medium.ts'
import { codeOf, isCorruption, isLocalError } from './node-sqlite.ts'
import type { Role } from './sql-rules.ts'

// SQLite's result codes SQLITE_FULL and SQLITE_CORRUPT_INDEX.
const fullCode = 13
const corruptIndexCode = 779

/** The checks that distinguish a disk fault from a statement's own error. */
export type Disk = Pick<Medium, 'mayLackSpace' | 'verifyAll'>

/**
 * Decides whether an error of the user's SQL is the statement's own, or a failure of this member's storage, which stops
 * the member. Returns the error with which only the statement fails, or undefined if the storage has failed.
 *
 * SQLite uses the codes of disk faults also for some errors that SQL causes. Taken for faults, those would stop every
 * member, and again on every replay.
 */
export function statementErrorOf(error: unknown, role: Role | undefined, db: DatabaseSync, disk: Disk): unknown {
  if (!isLocalError(error)) return error
  if (isCorruption(error)) return indexErrorOf(error, role, db, disk)
  // A read has changed nothing, so even a fault of the disk fails only that read.
  if (role === 'read') return error
  return codeOf(error) === fullCode ? sequenceErrorOf(error, role, db, disk) : undefined
}

/**
 * SQLite reports corruption if an index does not match its table. Commands can do that to a full-text index, and a new
 * SQLite version to an index on an expression. Returns the statement's error if that explains the report, and otherwise
 * undefined.
 */
function indexErrorOf(cause: unknown, role: Role | undefined, db: DatabaseSync, disk: Disk): Error | undefined {
  // A virtual table, such as a full-text index, has no root page.
  const virtualTables = `sqlite_master WHERE type = 'table' AND rootpage = 0`
  if (codeOf(cause) !== corruptIndexCode && !hasRow(db, virtualTables)) return undefined

  // This throws if the file is really damaged. A read changes nothing, so it can leave that to the background scan.
  if (role !== 'read') disk.verifyAll?.()

  return new Error('a full-text index or an index on an expression does not match its table: rebuild the index', {
    cause,
  })
}

/**
 * SQLite reports a full disk if an AUTOINCREMENT column has run out of numbers. Returns the statement's error if that
 * explains the report, and undefined if the disk may really be full.
 */
function sequenceErrorOf(cause: unknown, role: Role | undefined, db: DatabaseSync, disk: Disk): Error | undefined {
  const hasSequences = hasRow(db, `sqlite_master WHERE name = 'sqlite_sequence'`)
  const isExhausted = hasSequences && hasRow(db, 'sqlite_sequence WHERE CAST(seq AS INTEGER) = 9223372036854775807')
  // A statement or a migration may also exhaust a sequence by itself, which leaves no trace once it is rolled back.
  // That is assumed if there can be a sequence, and the disk has enough space.
  const mayHaveBeenExhausted = (hasSequences || role === 'migration') && disk.mayLackSpace?.() !== true
  if (!isExhausted && !mayHaveBeenExhausted) return undefined

  return new RangeError('an AUTOINCREMENT column has reached the largest 64-bit integer: lower it in sqlite_sequence', {
    cause,
  })
}

function hasRow(db: DatabaseSync, from: string): boolean {
  return db.prepare(`SELECT 1 FROM ${from}`).get() !== undefined
}
