import { folderOf, latestKeyOf } from '../layout.ts'
import { collect } from '../reading.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import { conditionText, namedLineage, readFamily } from './family.ts'
import { timeText } from './points.ts'

/** A lineage that has grown within this time may belong to a running cluster, even if it is superseded. */
const recentMinutes = 10
const concurrentDeletes = 16

export interface DeleteOptions extends StoreCallOptions {
  readonly onProgress?: (deleted: number, total: number) => void
}

/** Returns why a cluster may still use the lineage, or undefined. Throws if there is no such lineage. */
export async function signOfUse(
  store: ArchiveStore,
  lineage: string,
  now: number,
  options: StoreCallOptions,
): Promise<string | undefined> {
  const found = namedLineage(store, await readFamily(store, options), lineage, 'the lineage')
  if (found.supersededBy === undefined) return `no other lineage has all its writes (${conditionText(found)})`

  const { end } = found
  const isRecent = end !== undefined && now - end.time < recentMinutes * 60_000
  return isRecent ? `it was written at ${timeText(end.time)}, less than ${recentMinutes} minutes ago` : undefined
}

/** Deletes all objects in a lineage's folder, and returns their number. */
export async function deleteLineage(store: ArchiveStore, lineage: string, options: DeleteOptions): Promise<number> {
  const { signal, onProgress } = options
  const keys = (await collect(store.list(`${lineage}/`, { signal }))).map(({ key }) => key)

  // An interrupted deletion must not leave what looks like a complete lineage with an earlier end. So the snapshots go
  // first, and the record of the end goes last.
  const stageOf = (key: string): number => {
    if (key.startsWith(folderOf(lineage, 'snapshot'))) return 0
    return key === latestKeyOf(lineage) ? 2 : 1
  }

  let deleted = 0
  for (const stage of [0, 1, 2]) {
    const staged = keys.filter((key) => stageOf(key) === stage)
    for (let at = 0; at < staged.length; at += concurrentDeletes) {
      const batch = staged.slice(at, at + concurrentDeletes)
      await Promise.all(batch.map(async (key) => store.delete(key, { signal })))
      deleted += batch.length
      onProgress?.(deleted, keys.length)
    }
  }
  return deleted
}
