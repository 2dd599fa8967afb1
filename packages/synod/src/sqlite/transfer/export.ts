import { chmodSync, copyFileSync, lstatSync, renameSync, writeFileSync } from 'node:fs'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from '../../core/index.ts'
import { libsqlVersions, MachineSink } from '../../machine/index.ts'
import { reportingErrors } from '../../replicate/base/reporting-errors.ts'
import { readBackup } from '../../replicate/backup/backup-file.ts'
import { syncDirectory } from '../../runtime/index.ts'
import { missingExtension } from '../extensions.ts'
import { withDatabase } from '../node-sqlite.ts'
import { pageBytes } from '../pages/file/page.ts'
import { SnapshotHeaderReader } from '../pages/state/snapshot-header.ts'
import { dropOwnTablesSql } from '../replay/user-version.ts'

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
  const parser = new MachineSink(({ kind, version }) => {
    if (kind !== 'sqlite' && kind !== 'libsql')
      throw new Error('it is not the backup of a sqlite() machine, nor of synod/libsql')

    const hasPages = kind === 'libsql' && version === libsqlVersions.pages
    return { write: hasPages ? onlyPages(appendToFile) : appendToFile, finish() {} }
  }, ignorePage)
  const reportingParser = reportingErrors(parser, (error) => `${failure}: ${messageOf(error)}`)

  await readBackup(backup, (bytes) => reportingParser.write(bytes))
  reportingParser.finish()
  return path
}

/** Returns a function that takes the chunks of a snapshot of pages, and passes on the database file in it. */
function onlyPages(write: (bytes: Uint8Array) => void): (chunk: Uint8Array) => void {
  const headerReader = new SnapshotHeaderReader()
  let written = 0

  return (chunk) => {
    const bytes = headerReader.read(chunk)
    const pages = bytes.subarray(0, (headerReader.header?.pageCount ?? 0) * pageBytes - written)
    written += pages.length
    write(pages)
  }
}

/** A database that is replicated by its pages has nothing of Synod's, although its user may choose the same names. */
function hasOwnTables(db: DatabaseSync): boolean {
  const columns = db.prepare(`SELECT group_concat(name) AS names FROM pragma_table_info('synod_state')`).get()
  return columns?.['names'] === 'format,applied,sum,migrations'
}

/**
 * Copies a database without what Synod has added: its setting of `auto_vacuum`, and perhaps its tables, with a checksum
 * in the header fields `application_id` and `user_version`. This modifies `from`, which must be a scratch copy.
 */
async function writePlain(from: string, to: string): Promise<void> {
  // Create the file first, so that only its owner can read it. `VACUUM INTO` accepts an existing file if it is empty.
  const file = await open(to, 'wx', 0o600)
  try {
    const copy = (db: DatabaseSync): void => {
      db.exec('PRAGMA synchronous = OFF')
      if (hasOwnTables(db)) db.exec(dropOwnTablesSql(db))

      db.exec('PRAGMA auto_vacuum = NONE')
      try {
        db.prepare('VACUUM INTO ?').run(to)
      } catch (error) {
        if (!missingExtension.test(messageOf(error))) throw error
        copyWithoutWal(db, from, to)
      }
    }
    // VACUUM runs the schema's definitions again, and those of an imported file may have text in double quotes.
    withDatabase(from, copy, { enableDoubleQuotedStringLiterals: true })
    // With `synchronous = OFF`, SQLite has synced nothing.
    await file.sync()
  } finally {
    await file.close()
  }
}

function copyWithoutWal(db: DatabaseSync, from: string, to: string): void {
  db.exec('PRAGMA journal_mode = DELETE')
  copyFileSync(from, to)
  chmodSync(to, 0o600)
}
