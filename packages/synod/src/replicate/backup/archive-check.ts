/**
 * Keeps a restore from a backup, or an import, from silently dropping the newer writes in the member's archive.
 *
 * @module
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '../../core/index.ts'
import type { Head } from '../../machine/index.ts'
import type { ArchiveOptions } from '../archive/options.ts'
import { openStore } from '../archive/stores/open-store.ts'
import { restoredMarker } from '../base/lineage.ts'
import { readHead, readState } from './backup-file.ts'

/** The content of the file `restoredMarker` in a directory that was filled without a look at an archive. */
export const uncheckedMark = 'unchecked'

const acceptanceAdvice = 'pass `{ acceptLoss: true }` as the third argument of `restoreFromBackup`'

/** Throws if the archive has writes that the backup lacks, or cannot be read. */
export async function checkBackupAgainstArchive(archive: ArchiveOptions, file: string): Promise<void> {
  const { newerWritesIn } = await import('../archive/restore/newer-writes.ts')
  const head = await readHead(file)

  let newerWrites: string | undefined
  try {
    newerWrites = await newerWritesIn(await openStore(archive.url, archive), head, {})
  } catch (cause) {
    const problem = `${file} was not restored, because the archive cannot be checked for newer writes: ${messageOf(cause)}`
    throw new Error(`${problem}. To restore the backup regardless, ${acceptanceAdvice}`, { cause })
  }

  if (newerWrites !== undefined)
    throw new Error(`${file} was not restored, because ${newerWrites}. To give up those writes, ${acceptanceAdvice}`)
}

/** Returns the head of the backup from which a directory was filled. Its member must not have run yet. */
export async function restoredHeadIn(data: string): Promise<Head | undefined> {
  const snapshot = readdirSync(data).find((name) => /^snapshot-\d+-\d+$/.test(name))
  return snapshot === undefined ? undefined : readHead(join(data, snapshot), readState)
}

/** Whether the directory was filled without a look at an archive, and its member has never run. */
export function awaitsArchiveCheck(data: string): boolean {
  const marker = join(data, restoredMarker)
  if (!existsSync(marker) || existsSync(join(data, 'openings'))) return false

  return readFileSync(marker, 'utf8') === uncheckedMark
}
