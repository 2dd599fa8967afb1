/**
 * The longest `keep` with which a lineage was written. Retention goes by it, so that neither a copy of the cluster nor
 * a mistyped option deletes history. Each value has its own key, so no put can replace a longer one.
 *
 * @module
 */
import { putEmpty } from './objects.ts'
import { collect } from './reading.ts'
import type { ArchiveStore, StoreCallOptions } from './stores/store.ts'

export function keepKeyOf(lineage: string, keepMs: number): string {
  const isForever = keepMs > Number.MAX_SAFE_INTEGER
  return `${lineage}/keep/${isForever ? Infinity : Math.ceil(keepMs)}`
}

async function listKeeps(store: ArchiveStore, lineage: string, options: StoreCallOptions): Promise<number[]> {
  const folder = `${lineage}/keep/`
  const objects = await collect(store.list(folder, options))
  return objects.map(({ key }) => Number(key.slice(folder.length))).filter((keepMs) => keepMs > 0)
}

/** Returns 0 if the lineage has no record. */
export async function recordedKeep(store: ArchiveStore, lineage: string, options: StoreCallOptions): Promise<number> {
  return Math.max(0, ...(await listKeeps(store, lineage, options)))
}

/** Records `keepMs`, unless a longer time is recorded. */
export async function recordKeep(
  store: ArchiveStore,
  lineage: string,
  keepMs: number,
  options: StoreCallOptions,
): Promise<void> {
  if (keepMs > (await recordedKeep(store, lineage, options))) await putEmpty(store, keepKeyOf(lineage, keepMs), options)
}

/** Records `keepMs` in place of any longer time. */
export async function shortenKeep(
  store: ArchiveStore,
  lineage: string,
  keepMs: number,
  options: StoreCallOptions,
): Promise<void> {
  const longer = (await listKeeps(store, lineage, options)).filter((recorded) => recorded > Math.ceil(keepMs))

  try {
    await putEmpty(store, keepKeyOf(lineage, keepMs), options)
  } finally {
    // A full store refuses the put, and needs the shorter time most.
    for (const recorded of longer) await store.delete(keepKeyOf(lineage, recorded), options)
  }
}
