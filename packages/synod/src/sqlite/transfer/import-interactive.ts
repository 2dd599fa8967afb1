/**
 * Converts an existing SQLite file to a backup for `synod/libsql`. Unlike `backupFromDatabase`, it keeps the migrator's
 * tables and `user_version`, because the application goes on migrating the schema itself.
 *
 * @module
 */
import { chmodSync, copyFileSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from '../../core/index.ts'
import { MachineSnapshot } from '../../machine/index.ts'
import { writeBackup } from '../../replicate/backup/backup-file.ts'
import { emptyBookmark, writeBookmark } from '../bookmark.ts'
import { compactedFile } from '../files/compacted-copy.ts'
import { writeUserVersion } from '../replay/user-version.ts'
import { fingerprintOf } from '../migrations.ts'
import { needsWriteAccess, withDatabase } from '../node-sqlite.ts'
import { contentHashOf } from './content-hash.ts'
import { checkData, firstValueOf, hasTable, snapshotHead } from './import.ts'
import { interactiveProblemsOf } from './interactive-trial.ts'

const readOnly = { readOnly: true }

/**
 * Writes the backup to `file`, and returns a hash of the database's contents. Throws if the database is damaged, or has
 * a schema that cannot be replicated. It blocks the event loop.
 */
export async function backupFromInteractiveDatabase(database: string, file: string): Promise<string> {
  let hash = ''

  await writeBackup(file, async (scratch) => {
    const copy = join(scratch, 'copy.sqlite')
    try {
      withDatabase(readablePathOf(database, scratch), (db) => checkAndCopy(db, copy, scratch), readOnly)
      hash = withDatabase(copy, convertCopy)
      return new MachineSnapshot(snapshotHead('libsql', 1), compactedFile(copy))
    } catch (cause) {
      throw new Error(`cannot import ${database}: ${messageOf(cause)}`, { cause })
    }
  })
  return hash
}

/**
 * SQLite may have to write in order to read: it rolls back the journal of a crashed writer, and creates an index beside
 * a WAL. If it may not do that to the original, this returns the path of a recovered copy.
 */
function readablePathOf(database: string, scratch: string): string {
  const readSchema = (db: DatabaseSync): unknown => firstValueOf(db, 'SELECT count(*) FROM sqlite_master')
  try {
    withDatabase(database, readSchema, readOnly)
    return database
  } catch (error) {
    if (!needsWriteAccess(error)) throw error
  }

  const recovered = join(scratch, 'recovered.sqlite')
  const suffixes = ['', '-wal', '-journal'].filter((suffix) => existsSync(database + suffix))
  for (const suffix of suffixes) {
    copyFileSync(database + suffix, recovered + suffix)
    chmodSync(recovered + suffix, 0o600)
  }

  withDatabase(recovered, readSchema)
  return recovered
}

function checkAndCopy(db: DatabaseSync, copy: string, scratch: string): void {
  if (hasTable(db, 'synod_state')) throw new Error('it belongs to a member: back that up, and use `restoreFromBackup`')

  // This comes first, because the copy would stop at the first definition that this SQLite does not support.
  const problems = interactiveProblemsOf(db, scratch)
  if (problems.length > 0) {
    const lines = problems.map((problem) => `- ${problem}`).join('\n')
    throw new Error(`its schema cannot be replicated. Correct these in the file, and start again:\n${lines}`)
  }

  db.prepare('VACUUM INTO ?').run(copy)
}

/** Validates the copy, and adds Synod's own tables to it. Returns the hash of what it had before. */
function convertCopy(db: DatabaseSync): string {
  checkData(db)
  const hash = contentHashOf(db)

  // A scratch copy need not survive a crash. This kind of machine has one migration, which is empty.
  db.exec('PRAGMA synchronous = OFF')
  writeUserVersion(db, Number(firstValueOf(db, 'PRAGMA user_version')))
  writeBookmark(db, { ...emptyBookmark, migrations: [fingerprintOf('')] })
  return hash
}
