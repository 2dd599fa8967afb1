/**
 * The files that lie beside a database of `synod/libsql`. An import recognizes such a database by them.
 *
 * @module
 */
import { existsSync } from 'node:fs'

export function undoLogPath(databasePath: string): string {
  return `${databasePath}-undo`
}

export function replacementPath(path: string): string {
  return `${path}-new`
}

/** Whether the database at this path is replicated by its pages. That never changes back. */
export function hasPageFiles(path: string): boolean {
  return existsSync(undoLogPath(path)) || existsSync(undoLogPath(replacementPath(path)))
}
