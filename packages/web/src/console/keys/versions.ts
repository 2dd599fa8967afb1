import { Failed, type Api, type KeyValue } from '../api.ts'

interface Versions {
  /** Newest first. */
  readonly versions: readonly KeyValue[]
  /** True if the search stopped because the store has discarded the older versions. */
  readonly isCompacted: boolean
}

/**
 * Returns up to `count` versions of a key, from `newest` back toward the key's creation. The API cannot list versions,
 * so this walks back one at a time: if a version was written at revision 50, reading the key at revision 49 gives the
 * version before it.
 */
export async function versionsOf(api: Pick<Api, 'range'>, newest: KeyValue, count: number): Promise<Versions> {
  const versions = [newest]
  let oldest = newest

  // A key's `version` counts its writes, so version 1 is its creation.
  while (oldest.version !== '1' && versions.length < count) {
    try {
      const { kvs: [older] = [] } = await api.range({ key: oldest.key, revision: Number(oldest.mod_revision) - 1 })
      if (older === undefined) break

      versions.push(older)
      oldest = older
    } catch (error) {
      if (error instanceof Failed && error.message.includes('compacted')) return { versions, isCompacted: true }
      throw error
    }
  }

  return { versions, isCompacted: false }
}
