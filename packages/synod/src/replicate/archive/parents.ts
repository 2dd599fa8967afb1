/**
 * The records of which lineage continues which. lineages.md has the rules.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import { seal } from './envelope.ts'
import { isLineageName } from './layout.ts'
import type { ArchiveStore, StoreCallOptions } from './stores/store.ts'

/** Where a lineage has left its parent. */
export interface Parting {
  readonly parent: string
  /** The lineage has the parent's writes at least up to this index of the parent. */
  readonly index: Index
}

export interface ParentRecord extends Parting {
  readonly lineage: string
}

const folder = 'parents/'
const keyPattern = /^parents\/([^_]+)_([^_]+)_(\d{1,16})$/

export function parentKeyOf({ lineage, parent, index }: ParentRecord): string {
  return `${folder}${lineage}_${parent}_${index}`
}

/** The opposite of `parentKeyOf`. Returns undefined for any other key. */
export function parseParentKey(key: string): ParentRecord | undefined {
  const [, lineage = '', parent = '', index] = keyPattern.exec(key) ?? []
  return isLineageName(lineage) && isLineageName(parent) ? { lineage, parent, index: Number(index) } : undefined
}

/** The key says everything, so the envelope is empty. */
export async function putParent(store: ArchiveStore, record: ParentRecord, options: StoreCallOptions): Promise<void> {
  const key = parentKeyOf(record)
  await store.put(key, seal(key, new Uint8Array()), options)
}

/** Returns the parting of each lineage that has a parent. Some of these lineages were deleted, or never began. */
export async function listParents(store: ArchiveStore, options: StoreCallOptions): Promise<Map<string, Parting>> {
  const partings = new Map<string, Parting>()

  for await (const { key } of store.list(folder, options)) {
    const record = parseParentKey(key)
    if (record !== undefined) partings.set(record.lineage, { parent: record.parent, index: record.index })
  }
  return partings
}
