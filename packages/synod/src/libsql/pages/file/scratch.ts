import { randomUUID } from 'node:crypto'
import { closeSync, openSync, rmSync } from 'node:fs'
import { messageOf } from '../../../core/realms.ts'
import { resultCode, SqliteError } from '../engine/c-api.ts'
import type { TemporaryFile } from '../engine/scratch-file.ts'
import { byteFileOf, type ByteFile } from './byte-file.ts'

/** Returns the descriptor of a new file beside a database. The file has no name, so its space is freed when it is closed. */
export function openScratchFile(databasePath: string): number {
  // If a crash leaves this file behind, the next start deletes it, as it does all files that end in -aside.
  const path = `${databasePath}-${randomUUID()}-aside`
  const descriptor = openSync(path, 'wx+', 0o600)

  rmSync(path)
  return descriptor
}

/** Nothing that is acknowledged depends on such a file, so its errors are those of SQLite, and fail only the statement. */
export function scratchFileOf(descriptor: number): ByteFile {
  const file = byteFileOf(descriptor)

  return {
    read: (into, position) => withSqliteErrors(() => file.read(into, position)),
    write: (bytes, position) => withSqliteErrors(() => file.write(bytes, position)),
    truncate: (length) => withSqliteErrors(() => file.truncate(length)),
  }
}

/** Returns a file for one of SQLite's journals, sorts or temporary databases. */
export function createTemporaryFile(databasePath: string): TemporaryFile {
  const descriptor = withSqliteErrors(() => openScratchFile(databasePath))
  return { ...scratchFileOf(descriptor), close: () => closeSync(descriptor) }
}

export function withSqliteErrors<Result>(work: () => Result): Result {
  try {
    return work()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOSPC' || code === 'EDQUOT') throw new SqliteError('database or disk is full', resultCode.full)
    throw new SqliteError(`disk I/O error: ${messageOf(error)}`, resultCode.ioError)
  }
}
