/**
 * A backup says where in the archive it was taken. The cluster that is restored from it records that as its parent.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import type { ArchiveLineage } from '../log/operations.ts'

/** No cluster has such an origin, so every release begins a new lineage after a restore. */
const backupOrigin = /^backup at (\d+)$/

/** Returns what a backup of the state after `index` holds in place of the cluster's lineage. */
export function lineageInBackup(lineage: ArchiveLineage | undefined, index: Index): ArchiveLineage | undefined {
  if (lineage === undefined) return undefined

  // A restored cluster that has not begun a lineage has indexes of its own, which mean nothing in the archive.
  const isInherited = backupIndexOf(lineage) !== undefined
  return isInherited ? lineage : { name: lineage.name, origin: `backup at ${index}` }
}

/** Returns the index at which a backup has left the lineage, or undefined if the lineage is not from a backup. */
export function backupIndexOf({ origin }: ArchiveLineage): Index | undefined {
  const [, index] = backupOrigin.exec(origin) ?? []
  return index === undefined ? undefined : Number(index)
}
