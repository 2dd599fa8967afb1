/**
 * Opens what Synod itself needs of a database: the keeper, the guard and the anchor, which open-database.ts explains, and
 * a descriptor of each file.
 *
 * @module
 */
import { closeSync, openSync } from 'node:fs'
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { nodeSqlite } from '../../../sqlite/node-sqlite.ts'
import { closeDatabaseDescriptor, openDatabaseDescriptor } from './database-descriptor.ts'
import { ProcessLocks } from './process-locks.ts'
import { WalIndex } from './wal-index.ts'

/** How long to wait for another program's lock. */
export const lockWaitMs = 5000

/** Reads the database's header, but not its schema. */
export const beginReadSql = 'BEGIN; PRAGMA schema_version'

/** `writable_schema` makes SQLite ignore a schema that it cannot read. Synod syncs the database by itself. */
export const keeperSettings = 'PRAGMA writable_schema = ON; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0'

/** Whatever is opened together with the WAL. */
export interface Opened {
  readonly keeper: DatabaseSync
  readonly lock: StatementSync
  readonly unlock: StatementSync
  readonly guard: DatabaseSync
  readonly anchor: DatabaseSync
  readonly databaseFile: number
  readonly walFile: number
  readonly indexFile: number
  readonly index: WalIndex
  /** Undefined without `writesIndex`, where the files are opened too often for that. */
  readonly locks: ProcessLocks | undefined
}

export function open(path: string, writesIndex: boolean): Opened {
  const { DatabaseSync } = nodeSqlite()
  // What has to be closed again if a later step fails, in that order.
  const closers: (() => void)[] = []
  const openFile = (suffix: string): number => {
    const file = openSync(path + suffix, 'r+')
    closers.push(() => closeSync(file))
    return file
  }

  try {
    const guard = new DatabaseSync(path, { readOnly: true, timeout: lockWaitMs, defensive: false })
    closers.unshift(() => guard.close())
    const anchor = new DatabaseSync(path, { readOnly: true, timeout: lockWaitMs })
    closers.unshift(() => anchor.close())
    const keeper = new DatabaseSync(path, { timeout: lockWaitMs, defensive: false })
    closers.unshift(() => keeper.close())

    // After an incomplete checkpoint, the file by itself can be shorter than its header says. SQLite then ignores that.
    guard.exec('PRAGMA writable_schema = ON')

    // From here on, the keeper must not wait: a checkpoint would wait for every reader.
    keeper.exec(`${keeperSettings}; PRAGMA schema_version; PRAGMA busy_timeout = 0`)
    guard.exec(beginReadSql)

    const databaseFile = openDatabaseDescriptor(path)
    closers.push(() => closeDatabaseDescriptor(databaseFile, path))
    const walFile = openFile('-wal')
    const indexFile = openFile('-shm')

    const index = new WalIndex(indexFile)
    if (writesIndex) index.putMark()
    index.watchCheckpoints()

    return {
      keeper,
      lock: keeper.prepare('BEGIN IMMEDIATE'),
      unlock: keeper.prepare('COMMIT'),
      guard,
      anchor,
      databaseFile,
      walFile,
      indexFile,
      index,
      locks: writesIndex ? new ProcessLocks(databaseFile, indexFile) : undefined,
    }
  } catch (error) {
    for (const close of closers) close()
    throw error
  }
}
