import { closeSync, fstatSync, openSync } from 'node:fs'
import { messageOf, present, type SnapshotSource } from '../../core/index.ts'
import { MachineSink, MachineSnapshot, type Head } from '../../machine/index.ts'
import { readBackup, writeBackup } from '../../replicate/backup/backup-file.ts'
import { reportingErrors } from '../../replicate/base/reporting-errors.ts'
import { verifyFile } from '../../sqlite/commands/files/checked-file.ts'
import { sourceOf } from '../../sqlite/files/compacted-copy.ts'
import { writeAt } from '../pages/file/io.ts'
import { chunksOfFile } from '../pages/state/file-chunks.ts'
import { PageSums } from '../pages/state/page-sums.ts'
import { encodeSnapshotHeader } from '../pages/state/snapshot-header.ts'
import { removeOwnTables } from '../replay/conversion.ts'
import { extractDatabase } from './export.ts'
import { libsqlVersions } from '../versions.ts'

/** Where a database's header has the version of SQLite that last wrote it. */
const sqliteVersionOffset = 96

/**
 * If `file` is the backup of a cluster that replicated statements, writes one with pages to `target`, and returns true.
 * Unless `isOnlyCopy`, the new cluster's first transaction carries every page, so its members need not get equal bytes.
 */
export async function convertBackup(
  file: string,
  target: string,
  { isOnlyCopy }: { readonly isOnlyCopy: boolean },
): Promise<boolean> {
  const { head, records } = await bookkeepingOf(file)
  if (head.kind !== 'libsql' || head.version !== libsqlVersions.replay) return false

  await writeBackup(target, async (scratch) => {
    const database = await extractDatabase(file, scratch, `cannot convert ${file}`)
    // The pages are about to get new checksums.
    verifyFile(database)
    removeOwnTables(database)

    const newHead = { ...head, version: libsqlVersions.pages }
    return new MachineSnapshot(
      newHead,
      pagesOf(database, isOnlyCopy),
      records.length > 0 ? records.values() : undefined,
    )
  })
  return true
}

/** Returns what a backup has in front of the database. */
async function bookkeepingOf(file: string): Promise<{ readonly head: Head; readonly records: readonly string[] }> {
  let head: Head | undefined
  const records: string[] = []

  const skipDatabase = (parsed: Head) => {
    head = parsed
    return { write() {}, finish() {} }
  }
  const parser = new MachineSink(skipDatabase, (name, text) => records.push(`${name}\n${text}`))
  const sink = reportingErrors(parser, (error) => `${file} cannot be restored with this machine: ${messageOf(error)}`)

  await readBackup(file, (bytes) => sink.write(bytes))
  sink.finish()
  return { head: present(head, 'a complete backup has a head'), records }
}

function pagesOf(database: string, isShared: boolean): SnapshotSource {
  const file = openSync(database, 'r+')
  const { size } = fstatSync(file)

  // Machines with different versions of Node.js then get the same bytes, as in an import.
  writeAt(file, Uint8Array.of(0, 0, 0, 1), sqliteVersionOffset)

  const sums = new PageSums()
  for (const chunk of chunksOfFile(file, size)) sums.append(chunk)

  function* chunks(): Generator<Uint8Array, undefined> {
    yield encodeSnapshotHeader({ pageCount: sums.pageCount, sum: sums.sum, isShared, staging: undefined })
    yield* chunksOfFile(file, size)
  }
  return sourceOf(chunks(), { close: () => closeSync(file) })
}
