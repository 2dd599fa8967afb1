/**
 * Finds out which of an archive's lineages are alive, and chooses among them. ../lineages.md has the rules.
 *
 * @module
 */
import type { Index } from '../../../core/index.ts'
import { readEntry } from '../../../machine/index.ts'
import { DamagedObject } from '../envelope.ts'
import type { Position } from '../layout.ts'
import { survey } from '../lineage-writer.ts'
import { listParents, type Parting } from '../parents.ts'
import { listLineages, listObjects, readSegment } from '../reading.ts'
import { hasChange } from '../recent-entries.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import { timeText } from './points.ts'
import { readLatestOrDamage } from './survey.ts'

/** A lineage, and its place among the others. */
export interface Lineage {
  readonly name: string
  /** Whether it holds a state or has held one. One that awaits its first snapshot does not. */
  readonly hasData: boolean
  /** The furthest position that any object names. Its time says when the lineage was last written. */
  readonly end: Position | undefined
  readonly parting: Parting | undefined
  /** A descendant that has all its writes. Undefined if the lineage is alive. */
  readonly supersededBy: string | undefined
}

type Extent = Pick<Lineage, 'name' | 'hasData' | 'end'>

/** Describes all lineages, in the order in which they began. */
export async function readFamily(store: ArchiveStore, options: StoreCallOptions): Promise<Lineage[]> {
  const extents: Extent[] = []
  for (const name of await listLineages(store, options)) extents.push(await readExtent(store, name, options))
  const partings = await listParents(store, options)

  const family: Lineage[] = []
  for (const extent of extents) {
    const heir = furthestDescendant(extent.name, withData(extents), partings)
    const isSuperseded = heir !== undefined && !(await hasWritesAfter(store, extent, heir.index, options))
    family.push({ ...extent, parting: partings.get(extent.name), supersededBy: isSuperseded ? heir.name : undefined })
  }
  return family
}

async function readExtent(store: ArchiveStore, name: string, options: StoreCallOptions): Promise<Extent> {
  const latest = await readLatestOrDamage(store, name, options)
  const { head, newestSnapshot } = await survey(store, name, options.signal)

  const recorded = latest instanceof DamagedObject ? undefined : latest
  const end = (recorded?.index ?? -1) > (head?.index ?? -1) ? recorded : head
  return { name, hasData: newestSnapshot !== undefined || latest !== undefined, end }
}

/** Returns the candidate that has parted from `ancestor` at the highest index, directly or through other lineages. */
function furthestDescendant(
  ancestor: string,
  candidates: readonly Extent[],
  partings: ReadonlyMap<string, Parting>,
): { readonly name: string; readonly index: Index } | undefined {
  const descendants = candidates.flatMap(({ name }) => {
    const parting = ancestryOf(name, partings).find(({ parent }) => parent === ancestor)
    return parting === undefined ? [] : [{ name, index: parting.index }]
  })
  return descendants.toSorted((a, b) => b.index - a.index)[0]
}

/** Returns the partings from a lineage up to its first ancestor. */
function ancestryOf(name: string, partings: ReadonlyMap<string, Parting>): Parting[] {
  // Only records that someone has edited can form a cycle.
  const ancestry = new Set<Parting>()
  for (let next = partings.get(name); next !== undefined && !ancestry.has(next); next = partings.get(next.parent))
    ancestry.add(next)
  return [...ancestry]
}

/** Reads the log after the index up to its first write. A part that is absent or damaged may have had one. */
export async function hasWritesAfter(
  store: ArchiveStore,
  { name, end }: Extent,
  index: Index,
  options: StoreCallOptions,
): Promise<boolean> {
  let reached = index

  try {
    for await (const segment of listObjects(store, name, 'segment', { ...options, from: index + 1 })) {
      if (segment.after > reached) return true

      const { entries } = await readSegment(store, segment.key, options)
      if (entries.some((entry) => entry.index > index && hasChange(readEntry(entry.bytes)))) return true
      reached = segment.index
    }
  } catch (error) {
    if (error instanceof DamagedObject) return true
    throw error
  }
  return reached < (end?.index ?? 0)
}

export function withData<Described extends Extent>(family: readonly Described[]): Described[] {
  return family.filter(({ hasData }) => hasData)
}

/** The lineages that are alive, and have data. */
export function aliveIn(family: readonly Lineage[]): Lineage[] {
  return withData(family).filter(({ supersededBy }) => supersededBy === undefined)
}

export function lastWrittenAt({ end }: Lineage): number {
  return end?.time ?? 0
}

/** Lists the lineages for a user who must choose one. */
export function choicesText(lineages: readonly Lineage[]): string {
  return lineages.map((lineage) => `${lineage.name} (${conditionText(lineage)})`).join(', ')
}

/** Says whether the lineage is superseded, or else when it was last written. */
export function conditionText({ end, supersededBy }: Lineage): string {
  if (supersededBy !== undefined) return `superseded by ${supersededBy}`
  return end === undefined ? 'no writes' : `last written at ${timeText(end.time)}`
}

/** Throws if there is no such lineage. `optionName` is the option or the flag that has named it. */
export function namedLineage(
  store: ArchiveStore,
  lineages: readonly Lineage[],
  name: string,
  optionName: string,
): Lineage {
  const found = lineages.find((lineage) => lineage.name === name)
  if (found !== undefined) return found
  if (lineages.length === 0) throw emptyArchive(store)

  const problem = `the archive ${store.url} has no lineage ${JSON.stringify(name)}`
  throw new Error(`${problem}. Set ${optionName} to one of these: ${choicesText(lineages)}`)
}

/**
 * Returns the lineage that the user has named, or the only one that is alive. Otherwise throws, because a guess could
 * restore an abandoned history.
 */
export function chooseLineage(
  store: ArchiveStore,
  family: readonly Lineage[],
  name: string | undefined,
  optionName: string,
): Lineage {
  if (name !== undefined) return namedLineage(store, withData(family), name, optionName)

  const alive = aliveIn(family)
  const [first] = alive
  if (first === undefined) throw emptyArchive(store)
  if (alive.length === 1) return first

  const problem = `the archive ${store.url} has several lineages that are alive, each with writes that the others lack`
  throw new Error(`${problem}. Set ${optionName} to one of these: ${choicesText(alive)}`)
}

function emptyArchive({ url }: ArchiveStore): Error {
  return new Error(`the archive ${url} is empty: check its URL`)
}

/** Tells the operator of a new cluster how to restore the archive. Unlike `restore: true`, it cannot start empty. */
export function restoreAdvice(family: readonly Lineage[]): string {
  const alive = aliveIn(family)
  const [only] = alive
  if (only !== undefined && alive.length === 1)
    return `To restore the newest data, set \`restore: { lineage: '${only.name}' }\` in \`archive\` on all members`

  return (
    `Several lineages are alive, each with writes that the others lack: ${choicesText(alive)}. To restore one, set ` +
    '`restore: { lineage: NAME }` in `archive` on all members'
  )
}
