/**
 * The records of which lineage continues which. lineages.md has the rules.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import { isLineageName } from './layout.ts'
import { putEmpty } from './objects.ts'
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

/** A parting from a lineage that another cluster may still use. It supersedes nothing. */
export interface Branch extends ParentRecord {
  /** When the record was written, by the store's clock. */
  readonly recordedAt: number
}

type Folder = 'parents' | 'branches'

const namePattern = /^([^_]+)_([^_]+)_(\d{1,16})$/

export function parentKeyOf({ lineage, parent, index }: ParentRecord, folder: Folder = 'parents'): string {
  return `${folder}/${lineage}_${parent}_${index}`
}

/** The opposite of `parentKeyOf`. Returns undefined for any other key. */
export function parseParentKey(key: string, folder: Folder = 'parents'): ParentRecord | undefined {
  if (!key.startsWith(`${folder}/`)) return undefined

  const [, lineage = '', parent = '', index] = namePattern.exec(key.slice(folder.length + 1)) ?? []
  return isLineageName(lineage) && isLineageName(parent) ? { lineage, parent, index: Number(index) } : undefined
}

export async function putParent(store: ArchiveStore, record: ParentRecord, options: StoreCallOptions): Promise<void> {
  await putEmpty(store, parentKeyOf(record), options)
}

export async function putBranch(store: ArchiveStore, record: ParentRecord, options: StoreCallOptions): Promise<void> {
  await putEmpty(store, parentKeyOf(record, 'branches'), options)
}

/** Returns the parting of each lineage that has a parent. Some of these lineages were deleted, or never began. */
export async function listParents(store: ArchiveStore, options: StoreCallOptions): Promise<Map<string, Parting>> {
  const partings = new Map<string, Parting>()

  for await (const { key } of store.list('parents/', options)) {
    const record = parseParentKey(key)
    if (record !== undefined) partings.set(record.lineage, { parent: record.parent, index: record.index })
  }
  return partings
}

/** Returns the record of each lineage that began as a branch. It remains when the lineage gets its parent. */
export async function listBranches(store: ArchiveStore, options: StoreCallOptions): Promise<Map<string, Branch>> {
  const branches = new Map<string, Branch>()

  for await (const { key, modifiedAt = 0 } of store.list('branches/', options)) {
    const record = parseParentKey(key, 'branches')
    if (record !== undefined) branches.set(record.lineage, { ...record, recordedAt: modifiedAt })
  }
  return branches
}
