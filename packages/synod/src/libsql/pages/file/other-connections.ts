/**
 * Another program that has the database open keeps using the WAL and the index that it has found. Once Synod has
 * replaced either, that program's next checkpoint would write obsolete pages into the database. So Synod moves on to a
 * copy of the file, and leaves the program with the original. SQLite runs no checkpoint on closing a file that was moved.
 *
 * @module
 */
import { closeSync, constants, copyFileSync, fdatasyncSync, openSync, renameSync } from 'node:fs'
import { dirname } from 'node:path'
import { syncDirectory } from '../../../runtime/index.ts'
import { codeOf, isCorruption, nodeSqlite } from '../../../sqlite/node-sqlite.ts'

/** SQLITE_BUSY */
export const busyCode = 5

/** Call it only while the database has no WAL, because it would run a checkpoint. */
export function hasOtherConnection(path: string): boolean {
  const db = new (nodeSqlite().DatabaseSync)(path)
  try {
    // Every connection to a database in WAL mode has a shared lock on it.
    db.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA schema_version')
    return false
  } catch (error) {
    // A checkpoint may have been interrupted. The undo log repairs that, and a checksum decides.
    if (isCorruption(error)) return false
    if ((codeOf(error) & 0xff) === busyCode) return true
    throw error
  } finally {
    db.close()
  }
}

/** Atomically replaces a file with a copy of itself. */
export function replaceWithCopy(path: string): void {
  const copyPath = `${path}-copy-aside`
  copyFileSync(path, copyPath, constants.COPYFILE_FICLONE)

  const copy = openSync(copyPath, 'r+')
  try {
    fdatasyncSync(copy)
  } finally {
    closeSync(copy)
  }

  renameSync(copyPath, path)
  syncDirectory(dirname(path))
}
