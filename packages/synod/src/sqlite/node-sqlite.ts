/**
 * Opens databases through `node:sqlite`, and classifies its errors. An error that any member would get rejects the
 * command. A _local_ error, such as a full disk, becomes a `StorageFailure`, which stops this member.
 *
 * @module
 */
import type * as NodeSqlite from 'node:sqlite'
import { isError, messageOf } from '../core/index.ts'
import { StorageFailure } from '../machine/index.ts'

/** Loads `node:sqlite` on first use, so that an old Node.js gets an explanation instead of a failed import. */
export function nodeSqlite(): typeof NodeSqlite {
  const loaded = process.getBuiltinModule('node:sqlite') as typeof NodeSqlite | undefined
  if (loaded !== undefined && 'setAuthorizer' in loaded.DatabaseSync.prototype) return loaded
  throw new Error(`sqlite() needs Node.js 24.12 or later with node:sqlite, but this is Node.js ${process.version}`)
}

export function openDatabase(path: string, options: { readonly readOnly?: boolean } = {}): NodeSqlite.DatabaseSync {
  const db = new (nodeSqlite().DatabaseSync)(path, { timeout: 5000, defensive: true, ...options })
  if (path === ':memory:') db.exec('PRAGMA temp_store = MEMORY')
  return db
}

export function withDatabase<Result>(
  path: string,
  use: (db: NodeSqlite.DatabaseSync) => Result,
  options: { readonly readOnly?: boolean } = {},
): Result {
  const db = openDatabase(path, options)
  try {
    return use(db)
  } finally {
    db.close()
  }
}

/** SQLite's primary result codes that depend on the machine, and not on the statement. */
const localCodes = new Set(
  Object.values({
    perm: 3,
    busy: 5,
    nomem: 7,
    readonly: 8,
    ioerr: 10,
    corrupt: 11,
    full: 13,
    cantopen: 14,
    notadb: 26,
  }),
)
const damageCodes = new Set(Object.values({ corrupt: 11, notadb: 26 }))
/** SQL can cause this on every member, by letting a full-text index and its content table disagree. */
const corruptVirtualTable = 267

/** Returns SQLite's extended result code, or 0 for any other error. */
export function codeOf(error: unknown): number {
  return isError(error) && 'errcode' in error ? Number(error.errcode) : 0
}

/** Whether another member that runs the same statement might not get this error. */
export function isLocalError(error: unknown): boolean {
  // The low byte of an extended result code is its primary code.
  return codeOf(error) !== corruptVirtualTable && localCodes.has(codeOf(error) & 0xff)
}

/** Whether SQLite takes the file for damaged. */
export function isCorruption(error: unknown): boolean {
  return isLocalError(error) && damageCodes.has(codeOf(error) & 0xff)
}

/** Converts any error to a failure of the storage. */
export function failureOf(error: unknown): StorageFailure {
  if (error instanceof StorageFailure) return error
  const message = messageOf(error)
  if (isCorruption(error)) return damaged(message, error)
  return new StorageFailure(`the SQLite database failed: ${message}`, { cause: error })
}

export function damaged(problem: string, cause?: unknown): StorageFailure {
  return new StorageFailure(`the SQLite database is damaged: ${problem}`, { code: 'corrupt', cause })
}

/** Runs Synod's own SQL or file operations, where any error is a failure of the storage. */
export function orFail<Result>(work: () => Result): Result {
  try {
    return work()
  } catch (error) {
    throw failureOf(error)
  }
}
