import { Failed, type Api, type KeyValue } from './api.ts'

interface Versions {
  /** Newest first. */
  readonly versions: readonly KeyValue[]
  /** True if the search stopped because the store has discarded the older versions. */
  readonly isCompacted: boolean
}

/**
 * Up to `count` versions of a key, from `newest` back to the key's creation. Each is found by reading the key at the
 * revision before the next one was written.
 */
export async function versionsOf(api: Pick<Api, 'range'>, newest: KeyValue, count: number): Promise<Versions> {
  const versions = [newest]
  // A key's `version` counts its writes, so version 1 is its creation.
  for (let last = newest; last.version !== '1' && versions.length < count;) {
    try {
      const { kvs: [older] = [] } = await api.range({ key: last.key, revision: Number(last.mod_revision) - 1 })
      if (older === undefined) break

      versions.push(older)
      last = older
    } catch (error) {
      if (error instanceof Failed && error.message.includes('compacted')) return { versions, isCompacted: true }
      throw error
    }
  }

  return { versions, isCompacted: false }
}
