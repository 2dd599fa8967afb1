import { existsSync } from 'node:fs'
import { openDatabase } from './node-sqlite.ts'

/** The data directories of the open databases, oldest first. */
const directories: string[] = []

/**
 * Makes SQLite keep its temporary files in a data directory, which may be the only writable place, until the returned
 * function is called. SQLite has one such setting for the whole process, so the oldest open database decides.
 */
export function keepTemporaryFilesIn(directory: string): () => void {
  if (directories.length === 0) setDirectory(directory)
  directories.push(directory)
  return () => {
    const at = directories.indexOf(directory)
    directories.splice(at, 1)
    if (at === 0) setDirectory(directories.find((other) => existsSync(other)) ?? '')
  }
}

/** The pragma drops the temporary triggers of the connection that runs it, so it gets its own. */
function setDirectory(directory: string): void {
  const db = openDatabase(':memory:')
  try {
    db.exec(`PRAGMA temp_store_directory = '${directory.replaceAll("'", "''")}'`)
  } finally {
    db.close()
  }
}
