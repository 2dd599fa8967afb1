import { closeSync, existsSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { messageOf } from '../../core/index.ts'
import { MachineSink } from '../../machine/index.ts'
import { readBackup, reportingErrors } from '../../replicate/backup/backup-file.ts'
import { syncDirectory } from '../../runtime/index.ts'
import { withDatabase } from '../node-sqlite.ts'

/**
 * Writes the tables of a backup to `database`, as a plain SQLite file without Synod's own data. It blocks the event loop,
 * so do not call it in a member's process. Throws if `database` exists.
 */
export async function exportDatabase(backup: string, database: string): Promise<void> {
  // A leftover WAL or journal at that path is refused too, because SQLite would apply it to the new file.
  const found = ['', '-wal', '-journal'].map((suffix) => database + suffix).find((path) => existsSync(path))
  if (found !== undefined)
    throw new Error(`cannot export ${backup}: ${found} exists. Remove it, or choose another path`)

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

/** Writes the database inside a backup to `path`, and skips the rest of the snapshot. */
async function extract(backup: string, path: string): Promise<void> {
  const pages = new MachineSink(
    ({ kind }) => {
      if (kind !== 'sqlite') throw new Error('it is not the backup of a sqlite() machine')
      return { write: (bytes) => writeFileSync(path, bytes, { flag: 'a' }), finish() {} }
    },
    () => undefined,
  )

  const sink = reportingErrors(pages, (error) => `cannot export ${backup}: ${messageOf(error)}`)

  await readBackup(backup, (bytes) => sink.write(bytes))
  sink.finish()
}

/** Copies a database without Synod's tables and checksum. */
function writePlain(from: string, to: string): void {
  // Create the file first, so that only its owner can read it. `VACUUM INTO` accepts an existing file if it is empty.
  const file = openSync(to, 'wx', 0o600)
  try {
    withDatabase(from, (db) => {
      db.exec(`PRAGMA synchronous = OFF; DROP TABLE synod_state; DROP TABLE synod_records;
               PRAGMA application_id = 0; PRAGMA user_version = 0; PRAGMA auto_vacuum = NONE`)
      db.prepare('VACUUM INTO ?').run(to)
    })
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}
