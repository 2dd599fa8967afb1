import { lstatSync, renameSync, writeFileSync } from 'node:fs'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { messageOf } from '../../core/index.ts'
import { MachineSink } from '../../machine/index.ts'
import { readBackup, reportingErrors } from '../../replicate/backup/backup-file.ts'
import { syncDirectory } from '../../runtime/index.ts'
import { readUserVersion, userVersionTable } from '../replay/user-version.ts'
import { withDatabase } from '../node-sqlite.ts'

/**
 * Writes the tables of a backup to `database`, as a plain SQLite file without Synod's own data. It blocks the event
 * loop, so do not call it in a member's process. Throws if `database` exists.
 */
export async function exportDatabase(backup: string, database: string): Promise<void> {
  const failure = `cannot export ${backup}`
  await createPlainFile(database, failure, async (scratch) => extractDatabase(backup, scratch, failure))
}

/**
 * Creates `database` as a plain SQLite file. It appears only when it is complete, and never replaces a file.
 *
 * @param failure Begins the message if the path cannot be used, as in "cannot export x".
 * @param writeCopy Writes a member's database somewhere in the temporary directory `scratch`, and returns its path.
 */
export async function createPlainFile(
  database: string,
  failure: string,
  writeCopy: (scratch: string) => Promise<string>,
  signal?: AbortSignal,
): Promise<void> {
  checkUnused(database, failure)

  const scratch = await mkdtemp(`${database}.partial-`).catch((cause: NodeJS.ErrnoException) => {
    const why = cause.code === 'ENOENT' ? `the directory ${dirname(database)} does not exist` : cause.message
    throw new Error(`${failure}: ${why}`, { cause })
  })
  try {
    const plain = join(scratch, 'plain')
    await writePlain(await writeCopy(scratch), plain)
    signal?.throwIfAborted()

    // The work may have taken minutes, in which someone else may have created the file.
    checkUnused(database, failure)
    renameSync(plain, database)
  } finally {
    await rm(scratch, { recursive: true })
  }

  syncDirectory(dirname(database))
}

/** A leftover WAL or journal beside `database` is refused too, because SQLite would apply it to the new file. */
function checkUnused(database: string, failure: string): void {
  const paths = ['', '-wal', '-journal'].map((suffix) => database + suffix)
  const existing = paths.find((path) => lstatSync(path, { throwIfNoEntry: false }) !== undefined)
  if (existing !== undefined) throw new Error(`${failure}: ${existing} exists. Remove it, or choose another path`)
}

/**
 * Writes the SQLite file that a backup contains into `scratch`, and returns its path. A backup holds a snapshot, which
 * consists of the state machine's own bytes (here, the SQLite file) and named pages of Synod's own data.
 */
export async function extractDatabase(backup: string, scratch: string, failure: string): Promise<string> {
  const path = join(scratch, 'copy')
  const appendToFile = (bytes: Uint8Array): void => writeFileSync(path, bytes, { flag: 'a' })
  const ignorePage = (): void => undefined

  // `MachineSink` parses the snapshot. It reports the kind of state machine, and asks where that machine's bytes go.
  const parser = new MachineSink(({ kind }) => {
    if (kind !== 'sqlite' && kind !== 'libsql')
      throw new Error('it is not the backup of a sqlite() machine, nor of synod/libsql')
    return { write: appendToFile, finish() {} }
  }, ignorePage)
  const reportingParser = reportingErrors(parser, (error) => `${failure}: ${messageOf(error)}`)

  await readBackup(backup, (bytes) => reportingParser.write(bytes))
  reportingParser.finish()
  return path
}

/**
 * Copies a database without what Synod has added: its tables, its checksum in the header fields `application_id` and
 * `user_version`, and its setting of `auto_vacuum`. This modifies `from`, which must be a scratch copy.
 */
async function writePlain(from: string, to: string): Promise<void> {
  // Create the file first, so that only its owner can read it. `VACUUM INTO` accepts an existing file if it is empty.
  const file = await open(to, 'wx', 0o600)
  try {
    withDatabase(from, (db) => {
      const userVersion = readUserVersion(db)
      db.exec(`PRAGMA synchronous = OFF; DROP TABLE synod_state; DROP TABLE synod_records;
               DROP TABLE IF EXISTS ${userVersionTable};
               PRAGMA application_id = 0; PRAGMA user_version = ${userVersion}; PRAGMA auto_vacuum = NONE`)
      db.prepare('VACUUM INTO ?').run(to)
    })
    // With `synchronous = OFF`, SQLite has synced nothing.
    await file.sync()
  } finally {
    await file.close()
  }
}
