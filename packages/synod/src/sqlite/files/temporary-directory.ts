import { existsSync } from 'node:fs'
import { openDatabase } from '../node-sqlite.ts'

// Chooses the directory in which SQLite keeps its temporary files.

/** The data directories of the open databases, oldest first. */
const dataDirectories: string[] = []

/**
 * Makes SQLite keep its temporary files in a data directory, which may be the only writable place, until the returned
 * function is called. SQLite has one such setting for the whole process, so the oldest open database decides.
 */
export function keepTemporaryFilesIn(directory: string): () => void {
  if (dataDirectories.length === 0) setTemporaryDirectory(directory)
  dataDirectories.push(directory)
  return () => {
    const at = dataDirectories.indexOf(directory)
    dataDirectories.splice(at, 1)
    // If this directory was the one in use, the next oldest takes over. An empty name restores SQLite's default.
    if (at === 0) setTemporaryDirectory(dataDirectories.find((other) => existsSync(other)) ?? '')
  }
}

/** This uses a connection of its own, because the pragma drops the temporary triggers of the one that runs it. */
function setTemporaryDirectory(directory: string): void {
  const db = openDatabase(':memory:')
  try {
    db.exec(`PRAGMA temp_store_directory = '${directory.replaceAll("'", "''")}'`)
  } finally {
    db.close()
  }
}
