/**
 * Lists and reads the objects of an archive. A missing, truncated or altered object throws `DamagedObject`, and a
 * failure of the store throws `StoreError`.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import { DamagedObject, EnvelopeReader } from './envelope.ts'
import { folderOf, isLineageName, latestKeyOf, parseKey, startOfIndex } from './layout.ts'
import type { Listed, ObjectName } from './layout.ts'
import { decodeLatest, decodeSegment, decodeSnapshotHeader } from './objects.ts'
import type { Latest, Segment, SnapshotHeader } from './objects.ts'
import type { Listing } from './ranges.ts'
import { StoreError, type ArchiveStore, type StoreCallOptions } from './stores/store.ts'

/** Returns the names of all lineages, oldest first. It needs one request for each, however many objects they have. */
export async function listLineages(store: ArchiveStore, options: StoreCallOptions = {}): Promise<string[]> {
  const lineages: string[] = []

  for (let after: string | undefined = ''; after !== undefined;) {
    const objects = store.list('', { ...options, after })
    after = undefined
    for await (const { key } of objects) {
      const [folder = '', ...rest] = key.split('/')
      if (rest.length === 0) continue

      if (isLineageName(folder)) lineages.push(folder)
      // A tilde sorts after all characters of keys, so the next listing skips the rest of the folder.
      after = `${folder}/~`
      break
    }
  }
  return lineages
}

/** Lists a lineage's objects of one type by ascending index, beginning at `from`. Unknown keys are left out. */
export async function* listObjects<Type extends ObjectName['type']>(
  store: ArchiveStore,
  lineage: string,
  type: Type,
  { from = 0, signal }: StoreCallOptions & { readonly from?: Index } = {},
): AsyncIterable<Listed<Extract<ObjectName, { type: Type }>>> {
  const after = startOfIndex(lineage, type, from)
  for await (const object of store.list(folderOf(lineage, type), { after, signal })) {
    const name = parseKey(lineage, object.key) as Extract<ObjectName, { type: Type }> | undefined
    if (name !== undefined) yield { ...name, ...object }
  }
}

/**
 * Lists a whole lineage, which may be in use. The order keeps an upload from looking like damage: an object is listed
 * before those that were written earlier. Gaps come last, because retention writes one before it deletes anything.
 */
export async function listLineage(
  store: ArchiveStore,
  lineage: string,
  options: StoreCallOptions = {},
): Promise<Listing> {
  const snapshots = await collect(listObjects(store, lineage, 'snapshot', options))
  const segments = await collect(listObjects(store, lineage, 'segment', options))
  const gaps = await collect(listObjects(store, lineage, 'gap', options))
  return { snapshots, segments, gaps }
}

/**
 * Returns a position that was restorable when it was written, or undefined if none was written yet. Read it before the
 * listing. If the last range then ends at a lower index, the newest objects are missing.
 */
export async function readLatest(
  store: ArchiveStore,
  lineage: string,
  options: StoreCallOptions = {},
): Promise<Latest | undefined> {
  const key = latestKeyOf(lineage)
  try {
    return decodeLatest(key, Buffer.concat(await collect(store.get(key, options))))
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}

/** A segment has at most a few megabytes, or a single entry. */
export async function readSegment(store: ArchiveStore, key: string, options: StoreCallOptions = {}): Promise<Segment> {
  return decodeSegment(key, Buffer.concat(await collect(chunksOfObject(store, key, options))))
}

/** Streams a snapshot's state. Its checksum is verified last, so the state counts only if the iteration completes. */
export async function* readSnapshotState(
  store: ArchiveStore,
  key: string,
  options: StoreCallOptions = {},
): AsyncIterable<Uint8Array> {
  const envelope = new EnvelopeReader(key)
  for await (const chunk of chunksOfObject(store, key, options)) {
    const content = envelope.push(chunk)
    if (content.length > 0) yield content
  }
  envelope.finish()
}

/** Reads and verifies only the beginning of a snapshot. */
export async function readSnapshotHeader(
  store: ArchiveStore,
  key: string,
  options: StoreCallOptions = {},
): Promise<SnapshotHeader> {
  const envelope = new EnvelopeReader(key)
  for await (const chunk of chunksOfObject(store, key, options)) {
    envelope.push(chunk)
    if (envelope.header !== undefined) break
  }
  // Without a header, the object is truncated, and `finish` throws.
  return decodeSnapshotHeader(envelope.header ?? envelope.finish())
}

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const collected: Item[] = []
  for await (const item of items) collected.push(item)
  return collected
}

/** Like `store.get`, for an object that must exist. */
async function* chunksOfObject(store: ArchiveStore, key: string, options: StoreCallOptions): AsyncIterable<Uint8Array> {
  try {
    yield* store.get(key, options)
  } catch (error) {
    throw isMissing(error) ? new DamagedObject(key, 'is missing', error) : error
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof StoreError && error.code === 'missing'
}
