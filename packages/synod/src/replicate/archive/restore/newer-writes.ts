/**
 * Finds out whether a recovery from a backup would lose writes that the archive has.
 *
 * @module
 */
import { backupIndexOf, type Head } from '../../../machine/index.ts'
import { collect, listObjects, readSegment } from '../reading.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import { conditionText, hasWritesAfter, lastWrittenAt, readFamily, restoreAdvice, withData } from './family.ts'
import type { Lineage } from './family.ts'

/** The part of a backup's head that says which writes it has. */
export type BackupHead = Pick<Head, 'archiveLineage' | 'commands' | 'lastRun'>

/**
 * Describes the archive's writes that the backup lacks, and how to restore them. Returns undefined if there are none.
 * Without `head`, as for an import, nothing shows that the data has any of the archive's writes.
 */
export async function newerWritesIn(
  store: ArchiveStore,
  head: BackupHead | undefined,
  options: StoreCallOptions,
): Promise<string | undefined> {
  const family = await readFamily(store, options)

  // Other lineages may have writes that the backup lacks too, but those are older, and were given up before.
  const lastWritten = withData(family)
    .toSorted((a, b) => lastWrittenAt(a) - lastWrittenAt(b))
    .at(-1)
  if (lastWritten === undefined) return undefined
  if (head !== undefined && (await hasAllWritesOf(store, lastWritten, head, options))) return undefined

  const where = `lineage ${lastWritten.name}, ${conditionText(lastWritten)}`
  const advice = `${restoreAdvice(family)}, and start them with empty directories`
  const own = family.find(({ name }) => name === head?.archiveLineage?.name)
  if (head === undefined || own === undefined)
    return `the archive ${store.url} has data, which may be newer (${where}). ${advice}`

  const isOtherHistory = own !== lastWritten && (await hasAllWritesOf(store, own, head, options))
  if (!isOtherHistory) return `the archive ${store.url} has newer writes (${where}). ${advice}`

  // Restoring either lineage could lose acknowledged writes, so neither is advised.
  return (
    `the archive ${store.url} has writes of another history (${where}). The backup has all writes of its own lineage, ` +
    `${own.name}, and may be the only copy of later ones. If the other history was abandoned, the backup is the best data`
  )
}

async function hasAllWritesOf(
  store: ArchiveStore,
  lineage: Lineage,
  head: BackupHead,
  options: StoreCallOptions,
): Promise<boolean> {
  const index = head.archiveLineage?.name === lineage.name ? backupIndexOf(head.archiveLineage) : undefined
  if (index === undefined || (await hasWritesAfter(store, lineage, index, options))) return false

  return !(await contradictsEnd(store, lineage, head, options))
}

/** A deposed leader's directory may reach a high index with entries that were never committed. */
async function contradictsEnd(
  store: ArchiveStore,
  { name, end }: Lineage,
  { commands, lastRun }: BackupHead,
  options: StoreCallOptions,
): Promise<boolean> {
  const [last] = await collect(listObjects(store, name, 'segment', { ...options, from: end?.index ?? 0 }))
  if (last === undefined) return false

  const { entries } = await readSegment(store, last.key, options)
  const check = entries.at(-1)?.check
  if (check === undefined) return false

  const stamp = lastRun ?? commands
  return check.commands > commands || (check.commands === commands && check.stamp !== stamp)
}
