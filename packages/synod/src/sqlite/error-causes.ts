import type { DatabaseSync } from 'node:sqlite'
import type { Medium } from './medium.ts'
import { codeOf, isCorruption, isLocalError } from './node-sqlite.ts'
import type { Role } from './sql-rules.ts'

const [full, corruptIndex] = [13, 779]

/** The checks that distinguish a disk fault from a statement's own error. */
export type Disk = Pick<Medium, 'mayLackSpace' | 'verifyAll'>

/**
 * Returns the error with which only the statement fails, or undefined if the storage has failed. SQLite uses the codes
 * of disk faults also for some errors that SQL causes. Those would stop every member, and again on every replay.
 */
export function statementErrorOf(error: unknown, role: Role | undefined, db: DatabaseSync, disk: Disk): unknown {
  if (!isLocalError(error)) return error
  const has = (rows: string): boolean => db.prepare(`SELECT 1 FROM ${rows}`).get() !== undefined
  if (isCorruption(error)) {
    // Commands can make a full-text index inconsistent. So can a new SQLite version, for an index on an expression.
    if (codeOf(error) !== corruptIndex && !has(`sqlite_master WHERE type = 'table' AND rootpage = 0`)) return undefined
    // A read changes nothing, so it can leave the question to the background scan.
    if (role !== 'read') disk.verifyAll?.()
    return new Error('a full-text index or an index on an expression does not match its table: rebuild the index', {
      cause: error,
    })
  }
  if (role === 'read') return error
  if (codeOf(error) !== full) return undefined
  const hasSequences = has(`sqlite_master WHERE name = 'sqlite_sequence'`)
  const isExhausted = hasSequences && has('sqlite_sequence WHERE CAST(seq AS INTEGER) = 9223372036854775807')
  // A statement or a migration may also exhaust a sequence by itself, which leaves no trace once it is rolled back.
  const wasExhausted = (hasSequences || role === 'migration') && disk.mayLackSpace?.() !== true
  if (!isExhausted && !wasExhausted) return undefined
  return new RangeError('an AUTOINCREMENT column has reached the largest 64-bit integer: lower it in sqlite_sequence', {
    cause: error,
  })
}
