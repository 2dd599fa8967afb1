import type { DatabaseSync } from 'node:sqlite'
import type { Medium } from '../medium.ts'
import { codeOf, isCorruption, isLocalError } from '../node-sqlite.ts'
import type { Role } from './statements/sql-rules.ts'

// SQLite's result codes SQLITE_FULL and SQLITE_CORRUPT_INDEX.
const fullCode = 13
const corruptIndexCode = 779

/**
 * The checks that distinguish a disk fault from a statement's own error. `verifyAll` reads the whole database, and
 * throws if it is damaged. A database in memory has neither check.
 */
export type Disk = Pick<Medium, 'mayLackSpace' | 'verifyAll'>

/**
 * When the user's SQL fails, there are two possibilities. The statement itself may be wrong, and then only its command
 * is rejected. Or this member's storage has failed, and then the member must stop. This function returns the error to
 * throw in the first case, and undefined in the second.
 *
 * The error code alone does not always tell, because SQLite also reports some mistakes in SQL as disk faults. If those
 * were taken for real faults, one command would stop every member, and would do so again at each restart.
 *
 * `role` says what the statement was part of: a read, a command or a migration.
 */
export function statementErrorOf(error: unknown, role: Role | undefined, db: DatabaseSync, disk: Disk): unknown {
  // An error is "local" if its code points at this machine, as with an I/O error or a full disk.
  if (!isLocalError(error)) return error
  if (isCorruption(error)) return indexErrorOf(error, role, db, disk)
  // A read has changed nothing, so even a real fault of the disk fails only that read.
  if (role === 'read') return error
  return codeOf(error) === fullCode ? sequenceErrorOf(error, role, db, disk) : undefined
}

/**
 * SQLite reports corruption if an index does not match its table, and that can happen on a healthy disk. Commands can
 * cause it in a full-text index, and a new SQLite version can cause it in an index on an expression. Returns the
 * statement's error if that explains the report, and otherwise undefined.
 */
function indexErrorOf(cause: unknown, role: Role | undefined, db: DatabaseSync, disk: Disk): Error | undefined {
  // A virtual table, such as a full-text index, has no root page.
  const virtualTables = `sqlite_master WHERE type = 'table' AND rootpage = 0`
  const mayBeIndex = codeOf(cause) === corruptIndexCode || hasRow(db, virtualTables)
  if (!mayBeIndex) return undefined

  // Rule out real damage, for which `verifyAll` throws. A read can leave that slow check to the background scan.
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
  // The table `sqlite_sequence` has the highest number of each AUTOINCREMENT column. The limit is 2^63 - 1.
  const hasSequences = hasRow(db, `sqlite_master WHERE name = 'sqlite_sequence'`)
  const isExhausted = hasSequences && hasRow(db, 'sqlite_sequence WHERE CAST(seq AS INTEGER) = 9223372036854775807')

  // The failed statement may itself have used up the numbers. It was rolled back, so the table no longer shows that.
  // Assume that this has happened if the disk has enough space, and there is a sequence that could have run out. In a
  // migration, even the sequence may have been created and rolled back.
  const mayHaveBeenExhausted = (hasSequences || role === 'migration') && disk.mayLackSpace?.() !== true
  if (!isExhausted && !mayHaveBeenExhausted) return undefined

  return new RangeError('an AUTOINCREMENT column has reached the largest 64-bit integer: lower it in sqlite_sequence', {
    cause,
  })
}

/** `from` is the rest of a query after FROM: a table, and optionally a condition. */
function hasRow(db: DatabaseSync, from: string): boolean {
  return db.prepare(`SELECT 1 FROM ${from}`).get() !== undefined
}
