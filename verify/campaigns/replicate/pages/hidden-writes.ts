import fs from 'node:fs'
import { replace } from './replace.ts'

const { openSync, writeSync } = fs

/**
 * Imitates a file system on which a write does not show in a mapping of the same file. SQLite then sees nothing of what
 * a member writes to the WAL index. Returns a function that undoes this.
 */
export function hideWritesToIndex(): () => void {
  const indexFiles = new Set<number>()

  const open = (...parameters: Parameters<typeof openSync>): number => {
    const file = openSync(...parameters)

    // The number may have belonged to another file before.
    if (String(parameters[0]).endsWith('-shm')) indexFiles.add(file)
    else indexFiles.delete(file)
    return file
  }
  const write = (file: number, bytes: Uint8Array, offset: number, length: number, position: number): number =>
    indexFiles.has(file) ? length : writeSync(file, bytes, offset, length, position)

  return replace(fs, { openSync: open, writeSync: write })
}

/** Writes the index as another program does. That uses its own mapping, so it always shows. */
export function overwriteIndex(databasePath: string, index: Uint8Array): void {
  const file = openSync(`${databasePath}-shm`, 'r+')
  writeSync(file, index, 0, index.length, 0)
  fs.closeSync(file)
}
