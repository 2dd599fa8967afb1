/**
 * Fills the empty data directory of a new member from a file, before the member's first start.
 *
 * The work is done in the subdirectory `.import`, which also marks the import as unfinished. The member's identity is
 * written last. So a directory that has the mark but no identity holds only the remains of a failed or
 * interrupted import. The mark stays until the directory has a member, so that no start takes it for a new one.
 *
 * @module
 */
import { existsSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { createDirectory, hasMember, lockDirectory, StartFailed, syncDirectory } from '../../runtime/index.ts'
import type { StartWaits } from '../../runtime/start-waits.ts'
import type { FoundingMark } from '../joining/founding-mark.ts'
import type { ReplicateOptions } from '../options.ts'
import { readBackup } from './backup-file.ts'
import { writeRestoredMember } from './restored-member.ts'

export interface ImportSource {
  /** The paths that the import reads. They may be inside the data directory. */
  readonly files: readonly string[]
  /** Set if the member's archive is unknown, so that its first start must look for newer writes there. */
  readonly needsArchiveCheck?: boolean
  /** The part of the new cluster's ID on which its founders have agreed. */
  readonly foundingMark?: FoundingMark
  /** Writes a backup to `file`, and returns a hash of its data. Members form a cluster only if their hashes are equal. */
  writeBackup(file: string): Promise<string>
}

/** Matches the names that `writeRestoredMember` creates before the identity. */
const restoredFile = /^(?:restored|trial|snapshot-\d+-\d+|journal-\d+|peers|.+-aside)$/

/**
 * Removes what an unfinished import has left in a directory, which is then either a whole member, or empty but for the
 * mark.
 */
export async function discardUnfinishedImport(data: string, waits: StartWaits): Promise<void> {
  if (!existsSync(scratchIn(data))) return

  const lock = await lockDirectory(data, waits)
  try {
    await discardScratch(data)
  } finally {
    lock.release()
  }
}

/** Throws if the directory was meant to be filled, and is still empty. */
export function refuseUnfinishedImport(data: string): void {
  const mark = scratchIn(data)
  if (!existsSync(mark) || belongsToMember(data)) return

  throw new StartFailed(
    `an import or a restore into ${data} has failed or was interrupted: repeat it, or delete ${mark} to start without it`,
    { code: 'directory', directory: data },
  )
}

function scratchIn(data: string): string {
  return join(data, '.import')
}

/** A member that has run has the file `openings`. If it has lost its identity, its start reports that. */
function belongsToMember(data: string): boolean {
  return hasMember(data) || existsSync(join(data, 'openings'))
}

/** Returns false, and reads nothing from the source, if the directory already belongs to a member. */
export async function importOnce<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  source: ImportSource,
  waits?: StartWaits,
): Promise<boolean> {
  const fill = async (scratch: string): Promise<void> => {
    const file = join(scratch, 'backup')
    const origin = await source.writeBackup(file)
    const digest = await readBackup(file, () => undefined)
    const { needsArchiveCheck = false, foundingMark } = source
    await writeRestoredMember(options, { file, digest, origin, needsArchiveCheck, foundingMark }, scratch)
  }
  return fillOnce(options.data, source.files, fill, waits)
}

/**
 * Locks and marks the directory, and lets `fill` write a member into it. Returns false if it belongs to one already.
 * Apart from `sourceFiles`, it must be empty.
 */
export async function fillOnce(
  data: string,
  sourceFiles: readonly string[],
  fill: (scratch: string) => Promise<void>,
  waits?: StartWaits,
): Promise<boolean> {
  const scratch = scratchIn(data)

  createDirectory(data)
  const lock = await lockDirectory(data, waits)
  try {
    await discardScratch(data)
    if (belongsToMember(data)) return false
    await checkEmpty(data, sourceFiles)

    createDirectory(scratch)
    try {
      await fill(scratch)
    } finally {
      await discardScratch(data)
    }
    return true
  } finally {
    lock.release()
  }
}

/** Removes the mark of a completed import. Of any other import, it removes all files, but keeps the mark. */
async function discardScratch(data: string): Promise<void> {
  const scratch = scratchIn(data)
  if (!existsSync(scratch)) return

  if (belongsToMember(data)) {
    // The identity must be durable before the mark is gone.
    syncDirectory(data)
    return rm(scratch, { recursive: true })
  }

  const remains = (await readdir(data)).filter((name) => restoredFile.test(name))
  for (const name of remains) await rm(join(data, name), { recursive: true })
  for (const name of await readdir(scratch)) await rm(join(scratch, name), { recursive: true })
  syncDirectory(data)
}

async function checkEmpty(data: string, files: readonly string[]): Promise<void> {
  const sourcePaths = new Set(files.map((file) => resolve(file)))
  // The member would overwrite a source that has the name of one of its own files.
  const isOwnName = (name: string): boolean => name.startsWith('state.sqlite') || restoredFile.test(name)

  const names = await dataFilesIn(data)
  const obstacle = names.find((name) => isOwnName(name) || !sourcePaths.has(resolve(data, name)))
  if (obstacle !== undefined)
    throw new TypeError(
      `data: ${data} contains ${obstacle}, but a restore or an import needs an empty directory: choose another one`,
    )
}

/** Lists a directory, without the hidden files and `lost+found` that even an unused volume may have. */
export async function dataFilesIn(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => name !== 'lost+found' && !name.startsWith('.'))
}
