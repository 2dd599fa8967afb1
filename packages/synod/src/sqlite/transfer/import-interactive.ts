/**
 * Converts an existing SQLite file to a backup for `synod/libsql`. Unlike `backupFromDatabase`, it keeps the migrator's
 * tables and `user_version`, because the application goes on migrating the schema itself.
 *
 * @module
 */
import { createHash } from 'node:crypto'
import { chmodSync, closeSync, copyFileSync, existsSync, fstatSync, openSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { messageOf, type SnapshotSource } from '../../core/index.ts'
import { libsqlVersions, MachineSnapshot } from '../../machine/index.ts'
import { writeBackup } from '../../replicate/backup/backup-file.ts'
import { missingExtension, openWithExtensions, type Extensions } from '../extensions.ts'
import { sourceOf } from '../files/compacted-copy.ts'
import { needsWriteAccess, withDatabase } from '../node-sqlite.ts'
import { writeAt } from '../pages/file/io.ts'
import { pageBytes } from '../pages/file/page.ts'
import { chunksOfFile } from '../pages/state/file-chunks.ts'
import { PageSums } from '../pages/state/page-sums.ts'
import { encodeSnapshotHeader } from '../pages/state/snapshot-header.ts'
import { checkIntegrity, copyWhole, firstValueOf, hasTable, snapshotHead } from './source-file.ts'
import { refuseMembersDatabase } from './source-kind.ts'

const readOnly = { readOnly: true }
/** VACUUM runs the schema's definitions again, and SQLite's shell accepts text in double quotes there. */
const forVacuum = { timeout: 5000, defensive: true, enableDoubleQuotedStringLiterals: true }
const extensionAdvice =
  '. Its schema needs an extension, or an addition of libSQL: drop the index or definition that uses it, or name ' +
  'that extension in `extensions`'

/**
 * Writes the backup to `file`, and returns a hash of its pages. Every member imports its own copy, and all need the same
 * bytes, so the result does not depend on the file's history. Throws if it is damaged. It blocks the event loop.
 */
export async function backupFromInteractiveDatabase(
  database: string,
  file: string,
  extensions: Extensions = [],
): Promise<string> {
  let hash = ''

  await writeBackup(file, async (scratch) => {
    try {
      refuseMembersDatabase(database)
      const snapshot = snapshotOf(compactCopyOf(database, scratch, extensions))
      hash = snapshot.hash
      return new MachineSnapshot(snapshotHead('libsql', libsqlVersions.pages), snapshot.source)
    } catch (cause) {
      const advice = missingExtension.test(messageOf(cause)) ? extensionAdvice : ''
      throw new Error(`cannot import ${database}: ${messageOf(cause)}${advice}`, { cause })
    }
  })
  return hash
}

/** Returns the path of a copy with the page size and the settings of a member's database. */
function compactCopyOf(database: string, scratch: string, extensions: Extensions): string {
  const withExtensions = (path: string, options: object, use: (db: DatabaseSync) => void): void => {
    const db = openWithExtensions(path, { ...forVacuum, ...options }, extensions)
    try {
      use(db)
    } finally {
      db.close()
    }
  }

  const copy = join(scratch, 'copy.sqlite')
  const readable = readablePathOf(database, scratch)
  withExtensions(readable, readOnly, (db) => checkAndCopy(db, readable, copy))

  // The settings take a second copy, because a read-only connection cannot change them.
  const compacted = join(scratch, 'compacted.sqlite')
  const convert = (db: DatabaseSync): void => {
    checkIntegrity(db)
    db.exec(`PRAGMA synchronous = OFF; PRAGMA page_size = ${pageBytes}; PRAGMA auto_vacuum = INCREMENTAL`)
    db.prepare('VACUUM INTO ?').run(compacted)
  }
  withExtensions(copy, {}, convert)

  rmSync(copy)
  return compacted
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

function checkAndCopy(db: DatabaseSync, path: string, copy: string): void {
  if (hasTable(db, 'synod_state'))
    throw new Error("it belongs to a member: import that member's directory, or a backup")

  copyWhole(db, path, copy)
}

function snapshotOf(path: string): { readonly source: SnapshotSource; readonly hash: string } {
  const file = openSync(path, 'r+')
  const { size } = fstatSync(file)
  resetHeader(file)

  const sums = new PageSums()
  const hash = createHash('sha256')
  for (const chunk of chunksOfFile(file, size)) {
    sums.append(chunk)
    hash.update(chunk)
  }

  function* chunks(): Generator<Uint8Array, undefined> {
    yield encodeSnapshotHeader({ pageCount: sums.pageCount, sum: sums.sum, isShared: true, staging: undefined })
    yield* chunksOfFile(file, size)
  }
  return { source: sourceOf(chunks(), { close: () => closeSync(file) }), hash: hash.digest('hex') }
}

/** Switches the file to WAL mode, and resets the fields that depend on its history or on the version of SQLite. */
function resetHeader(file: number): void {
  const walMode = Uint8Array.of(2, 2)
  writeAt(file, walMode, 18)

  const offsets = { changeCounter: 24, schemaVersion: 40, validForChangeCounter: 92, sqliteVersion: 96 }
  const one = Uint8Array.of(0, 0, 0, 1)
  for (const offset of Object.values(offsets)) writeAt(file, one, offset)
}
