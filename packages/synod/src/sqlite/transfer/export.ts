import { closeSync, existsSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { messageOf } from '../../core/index.ts'
import { MachineSink } from '../../machine/index.ts'
import { readBackup, reportingErrors } from '../../replicate/backup/backup-file.ts'
import { syncDirectory } from '../../runtime/index.ts'
import { readUserVersion, userVersionTable } from '../interactive/user-version.ts'
import { withDatabase } from '../node-sqlite.ts'

/**
 * Writes the tables of a backup to `database`, as a plain SQLite file without Synod's own data. It blocks the event
 * loop, so do not call it in a member's process. Throws if `database` exists.
 */
export async function exportDatabase(backup: string, database: string): Promise<void> {
  // A leftover WAL or journal beside `database` is refused too, because SQLite would apply it to the new file.
  const existing = ['', '-wal', '-journal'].map((suffix) => database + suffix).find((path) => existsSync(path))
  if (existing !== undefined)
    throw new Error(`cannot export ${backup}: ${existing} exists. Remove it, or choose another path`)

  // The work is done in a temporary directory, so that `database` appears only when it is complete.
  const scratch = await mkdtemp(`${database}.partial-`)
  try {
    const copy = join(scratch, 'copy')
    const plain = join(scratch, 'plain')
    await extract(backup, copy)
    writePlain(copy, plain)
    renameSync(plain, database)
  } finally {
    await rm(scratch, { recursive: true })
  }

  syncDirectory(dirname(database))
}

/**
 * Writes the SQLite file that a backup contains to `path`. A backup holds a snapshot, which consists of the state
 * machine's own bytes (here, the SQLite file) and named pages of Synod's own data.
 */
async function extract(backup: string, path: string): Promise<void> {
  const appendToFile = (bytes: Uint8Array): void => writeFileSync(path, bytes, { flag: 'a' })
  const ignorePage = (): void => undefined

  // `MachineSink` parses the snapshot. It reports the kind of state machine, and asks where that machine's bytes go.
  const parser = new MachineSink(({ kind }) => {
    if (kind !== 'sqlite' && kind !== 'libsql')
      throw new Error('it is not the backup of a sqlite() machine, nor of synod/libsql')
    return { write: appendToFile, finish() {} }
  }, ignorePage)
  const reportingParser = reportingErrors(parser, (error) => `cannot export ${backup}: ${messageOf(error)}`)

  await readBackup(backup, (bytes) => reportingParser.write(bytes))
  reportingParser.finish()
}

/**
 * Copies a database without what Synod has added: its tables, its checksum in the header fields `application_id` and
 * `user_version`, and its setting of `auto_vacuum`. This modifies `from`, which must be a scratch copy.
 */
function writePlain(from: string, to: string): void {
  // Create the file first, so that only its owner can read it. `VACUUM INTO` accepts an existing file if it is empty.
  const file = openSync(to, 'wx', 0o600)
  try {
    withDatabase(from, (db) => {
      const userVersion = readUserVersion(db)
      db.exec(`PRAGMA synchronous = OFF; DROP TABLE synod_state; DROP TABLE synod_records;
               DROP TABLE IF EXISTS ${userVersionTable};
               PRAGMA application_id = 0; PRAGMA user_version = ${userVersion}; PRAGMA auto_vacuum = NONE`)
      db.prepare('VACUUM INTO ?').run(to)
    })
    // With `synchronous = OFF`, SQLite has synced nothing.
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}
