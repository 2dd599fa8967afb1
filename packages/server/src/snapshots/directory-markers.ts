import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { syncDirectory } from 'synod/internal/runtime'

// Two marker files keep a data directory from being misread. This module writes them, and detects the problems that
// they are meant to prevent.

/** Marks an unfinished `synod snapshot restore`. It exists from before the source is read until all is durable. */
export const restoringFile = 'restoring'
/** etcd keeps its data in a subdirectory of this name. If a plain file has the name instead, etcd does not start. */
const etcdName = 'member'

/** What is wrong with a data directory, and what to do about it. */
export interface DirectoryProblem {
  readonly found: string
  readonly advice: string
}

export function markRestoring(directory: string): void {
  writeFileSync(join(directory, restoringFile), '', { mode: 0o600 })
  syncDirectory(directory)
}

/** Writes the file that keeps etcd from starting here. etcd would ignore Synod's files, and serve an empty store. */
export function keepEtcdOut(directory: string): void {
  const text = "This directory has Synod's data, which etcd cannot read. This file keeps etcd from starting here.\n"
  if (!existsSync(join(directory, etcdName))) writeFileSync(join(directory, etcdName), text, { mode: 0o600 })
}

export function markRestored(directory: string): void {
  keepEtcdOut(directory)
  rmSync(join(directory, restoringFile))
  syncDirectory(directory)
}

/** Leaves out hidden files and `lost+found`, which an otherwise empty volume may have. */
export function filesIn(directory: string): string[] {
  if (!existsSync(directory)) return []
  return readdirSync(directory).filter((name) => name !== 'lost+found' && !name.startsWith('.'))
}

/** Whether a restore has left nothing but its marker, so that it can simply be repeated. */
export function hasOnlyRestoreMark(directory: string): boolean {
  return existsSync(join(directory, restoringFile)) && filesIn(directory).length === 1
}

export function findUnfinishedRestore(directory: string): DirectoryProblem | undefined {
  if (hasOnlyRestoreMark(directory)) {
    return {
      found: `${directory} has an incomplete import: \`synod snapshot restore\` has failed, or is still running`,
      advice: `run it again, or delete ${join(directory, restoringFile)} to start without its data`,
    }
  }

  if (!existsSync(join(directory, restoringFile))) return undefined
  return {
    found: `${directory} has an incomplete import: \`synod snapshot restore\` was interrupted, or is still running`,
    advice: 'if it has stopped, delete the files in this directory, and run it again',
  }
}

/**
 * Detects that etcd has run in a Synod member's directory. The directory then has both Synod's file `identity` and
 * etcd's subdirectory.
 */
export function findEtcdRun(directory: string): DirectoryProblem | undefined {
  const etcd = join(directory, etcdName)
  // With the trailing slash, the path exists only if it is a directory, and not our marker file. We do not look inside,
  // because only etcd's user may do that.
  if (!existsSync(join(directory, 'identity')) || !existsSync(`${etcd}/`)) return undefined
  return {
    found: `etcd has run in ${directory}, where it cannot read Synod's data. The writes that etcd accepted are in ${etcd}, and Synod does not include them`,
    advice: `move ${etcd} out of the data directory. If those writes matter, import it into another cluster, and copy the keys from there`,
  }
}
