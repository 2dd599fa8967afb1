import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from 'synod/internal/core'
import { syncDirectory } from 'synod/internal/runtime'
import { memberOnDisk } from '../snapshots/salvage-directory.ts'

// Replaces a member's files with those that `--force-new-cluster` has written. The data directory may be a mount point,
// which cannot be renamed, so everything happens inside it. Steps 1 and 2 are in force-new-cluster.ts.
//
// 1. The files of the new cluster are written to the subdirectory `new-cluster.tmp`.
// 2. That directory is renamed to `new-cluster`. From here on, any start finishes the remaining steps.
// 3. The old files move to the subdirectory `old-cluster-ID`. The file `identity` moves last.
// 4. The new files move up into the data directory. The file `identity` moves first.
//
// After a crash, the two `identity` files show how far this got. While `new-cluster` still has its `identity`, step 4
// has not begun, and an `identity` in the data directory is the old one, which means that step 3 is unfinished.

/** The subdirectory of the data directory in which the new cluster's files are written (step 1). */
export const incompleteName = 'new-cluster.tmp'
/** The same subdirectory after step 2. */
export const completeName = 'new-cluster'
const identityName = 'identity'

/** Steps 3 and 4. Each rename is atomic, and they can be resumed after a crash. */
export async function replaceFiles(directory: string, log: Logger): Promise<void> {
  const newFiles = join(directory, completeName)
  if (!existsSync(newFiles)) return

  const isBeforeStep4 = existsSync(join(newFiles, identityName))
  if (isBeforeStep4) {
    const hasOldIdentity = existsSync(join(directory, identityName))
    if (hasOldIdentity) await setOldFilesAside(directory, log)
    move(newFiles, directory, [identityName])
  }

  move(newFiles, directory, memberFilesIn(newFiles))
  rmSync(newFiles, { recursive: true })
  syncDirectory(directory)
}

/** Step 3. */
async function setOldFilesAside(directory: string, log: Logger): Promise<void> {
  const { cluster } = await memberOnDisk(directory)
  const kept = join(directory, `old-cluster-${cluster}`)
  mkdirSync(kept, { recursive: true, mode: 0o700 })
  syncDirectory(directory)

  move(directory, kept, memberFilesIn(directory))
  move(directory, kept, [identityName])
  log.info(`the files of the old cluster are kept in ${kept}; delete that directory when you no longer need it`)
}

/** The files of a member, except for its identity and its lock. Other files are the operator's, and stay. */
function memberFilesIn(directory: string): string[] {
  const memberFile =
    /^(?:peers|openings|watermarks|log-summary|removed|forked|forced|diverged|journal-\d+|(?:snapshot|increment)(?:-\d+)+)$/
  return readdirSync(directory).filter((name) => memberFile.test(name))
}

function move(from: string, to: string, names: readonly string[]): void {
  for (const name of names) renameSync(join(from, name), join(to, name))
  syncDirectory(to)
  syncDirectory(from)
}
