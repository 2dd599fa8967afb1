import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { syncDirectory } from 'synod/internal/runtime'

// The marker files beside the member's own, and what they say about a data directory.

/** Exists from before a restore writes its first file until its last one is durable. */
export const restoringFile = 'restoring'
/** etcd keeps its data in a directory of this name, and does not start if the name belongs to a file. */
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

/** etcd would ignore Synod's files, and serve an empty store without authentication. */
export function keepEtcdOut(directory: string): void {
  const text = "This directory has Synod's data, which etcd cannot read. This file keeps etcd from starting here.\n"
  if (!existsSync(join(directory, etcdName))) writeFileSync(join(directory, etcdName), text, { mode: 0o600 })
}

export function markRestored(directory: string): void {
  keepEtcdOut(directory)
  rmSync(join(directory, restoringFile))
  syncDirectory(directory)
}

export function findUnfinishedRestore(directory: string): DirectoryProblem | undefined {
  if (!existsSync(join(directory, restoringFile))) return undefined
  return {
    found: `${directory} has an incomplete import: \`synod snapshot restore\` was interrupted, or is still running`,
    advice: 'if it has stopped, delete the files in this directory, and run it again',
  }
}

/** Looks for etcd's files in a Synod member's directory. */
export function findEtcdRun(directory: string): DirectoryProblem | undefined {
  const etcd = join(directory, etcdName)
  // Only its owner can look into etcd's directory, but its type is visible to anybody.
  if (!existsSync(join(directory, 'identity')) || !existsSync(`${etcd}/`)) return undefined
  return {
    found: `etcd has run in ${directory}, where it cannot read Synod's data. The writes that etcd accepted are in ${etcd}, and Synod does not include them`,
    advice: `move ${etcd} out of the data directory. If those writes matter, import it into another cluster, and copy the keys from there`,
  }
}
