import { lstatSync, type Stats } from 'node:fs'
import { CommandError, messageOf } from '../../base/exit.ts'
import { BboltFile } from '../../snapshots/bbolt/bbolt-reader.ts'
import { endsWithChecksum } from '../../snapshots/read-snapshot.ts'
import { describeUnlessEarlier } from '../../snapshots/same-history.ts'

// Decides whether `synod snapshot save` may replace the file at its path. Scripts save every snapshot to the same path,
// so an earlier snapshot of the same history is replaced. Any other file may be the only copy of its data.

/** Throws if the path has anything but a saved snapshot. Returns undefined if it has nothing to lose. */
export function checkDestination(file: string): Stats | undefined {
  const stats = statsOf(file)
  if (stats === undefined) return undefined
  if (stats.isDirectory()) throw new CommandError(`${file} is a directory: give the name of the snapshot file`)
  if (!stats.isFile()) throw refusal(file, 'a link or a special file')
  // A script may have reserved the name with `mktemp`.
  if (stats.size === 0) return undefined

  if (!endsWithChecksum(stats.size)) throw refusal(file, 'a file that is not a complete snapshot')
  return stats
}

/** Throws unless the complete snapshot in `freshFile` may take the path `file` now. */
export function checkReplaceable(file: string, freshFile: string): void {
  const before = checkDestination(file)
  if (before === undefined) return

  const obstacle = describeObstacle(file, freshFile)
  if (obstacle !== undefined) throw refusal(file, obstacle)

  // It takes a while to compare large files, and another job may have saved its snapshot meanwhile.
  const now = statsOf(file)
  const isUnchanged = now?.ino === before.ino && now.size === before.size && now.mtimeMs === before.mtimeMs
  if (!isUnchanged) checkReplaceable(file, freshFile)
}

/** Describes the snapshot in `file`, unless the one in `freshFile` supersedes it. */
function describeObstacle(file: string, freshFile: string): string | undefined {
  let existing: BboltFile | undefined
  let fresh: BboltFile | undefined
  try {
    existing = new BboltFile(file)
    fresh = new BboltFile(freshFile)
    return describeUnlessEarlier(existing, fresh)
  } catch (error) {
    return `a file that cannot be compared with the new snapshot (${messageOf(error)})`
  } finally {
    existing?.close()
    fresh?.close()
  }
}

function statsOf(file: string): Stats | undefined {
  try {
    return lstatSync(file, { throwIfNoEntry: false })
  } catch (error) {
    throw new CommandError(`${file} cannot be written: ${messageOf(error)}`)
  }
}

function refusal(file: string, existing: string): CommandError {
  return new CommandError(`${file} was not saved: it would replace ${existing}. Move it away, or choose another path`)
}
