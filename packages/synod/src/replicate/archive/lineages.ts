/**
 * Chooses the lineage that a leader writes to. lineages.md says when a new one begins.
 *
 * @module
 */
import { generationOf, isError, type Index } from '../../core/index.ts'
import { backupIndexOf, type Operation } from '../../machine/index.ts'
import { findForks } from './forks.ts'
import { newLineageName, type Position } from './layout.ts'
import { readLeases, touchClock, unexpired, type Lease } from './leases.ts'
import { LineageWriter, survey, type Survey } from './lineage-writer.ts'
import { listBranches, listParents, putBranch, putParent, type Parting } from './parents.ts'
import type { ArchiveParts } from './parts.ts'
import { listLineages } from './reading.ts'
import type { RecentEntries } from './recent-entries.ts'
import { recordedLibraries } from './snapshot-libraries.ts'
import { checkedTime, sleep } from './waiting.ts'

/** How long a leader waits for its peers to say that a lease is from one of this cluster's members. */
const placesWaitMs = 1000

const copyText =
  'another cluster writes to the lineage that this one has left, so one of them is a copy. Stop the copy, or give it ' +
  'another `archive.url`'

function originOf({ cluster, member }: ArchiveParts): string {
  return `${cluster}/${generationOf(member.status.term)}`
}

/** Undefined if the cluster has no lineage yet, or has recovered from a reverted majority since it got one. */
export function currentLineage(parts: ArchiveParts): string | undefined {
  const { archiveLineage } = parts.machine.state
  return archiveLineage?.origin === originOf(parts) ? archiveLineage.name : undefined
}

/** Finds where the current lineage ends. Begins a new one if there is none, or if it is another cluster's. */
export async function openLineage(
  parts: ArchiveParts,
  entries: RecentEntries,
  signal: AbortSignal,
): Promise<LineageWriter> {
  for (;;) {
    const lineage = currentLineage(parts)
    if (lineage === undefined) {
      await beginLineage(parts, await partingFromEnded(parts, entries, signal), signal)
      continue
    }

    const found = await survey(parts.store, lineage, signal)
    const isOwn = found.head === undefined || (await isOwnHistory(parts, entries, found.head))
    if (isOwn && (await isLeasedByOther(parts, lineage, signal))) {
      if (!parts.member.status.leading) throw new Error('this member no longer leads')

      await beginLineage(parts, { parent: lineage, index: found.head?.index ?? 0 }, signal)
      continue
    }

    if (isOwn) {
      if (found.head === undefined) await warnIfUnrelated(parts, lineage, signal)
      else await reviveIfParent(parts, lineage, signal)

      const libraries = await recordedLibraries(parts, found.newestSnapshot?.key, signal)
      return new LineageWriter(parts, entries, lineage, found, libraries)
    }

    parts.log.warn(
      'the archive has entries that this cluster lacks, so its data directories are copies: it begins a new lineage, ' +
        'and leaves the old one as it is',
      { lineage },
    )
    await beginLineage(parts, { parent: lineage, index: lastSharedIndex(entries, found) }, signal)
  }
}

/** Whether a cluster other than this one holds the lineage's lease, as far as this member can tell. */
export async function isLeasedByOther(parts: ArchiveParts, lineage: string, signal: AbortSignal): Promise<boolean> {
  const { leases } = await readLeases(parts.store, lineage, { signal })
  return hasForeignLease(parts, leases, signal)
}

/** Whether one of these leases has not expired, and is from a place that none of this cluster's members knows. */
export async function hasForeignLease(
  parts: ArchiveParts,
  leases: readonly Lease[],
  signal: AbortSignal,
): Promise<boolean> {
  const { store, places } = parts
  const isUnknown = ({ holder }: Lease): boolean => !places.has(holder)

  const unknown = await unexpired(store, leases.filter(isUnknown), { signal })
  if (unknown.some(isUnknown) && places.exchange()) await sleep(parts, placesWaitMs)

  signal.throwIfAborted()
  return unknown.some(isUnknown)
}

/**
 * Gives each branch in the lineage's ancestry its parent, if the parent's lease has expired without another renewal.
 * Its holder was then this cluster, before a crash. Returns whether a branch must be looked at again.
 */
export async function settleBranches(
  { store, log }: ArchiveParts,
  lineage: string,
  signal: AbortSignal,
): Promise<boolean> {
  const branches = await listBranches(store, { signal })
  if (branches.size === 0) return false

  const partings = await listParents(store, { signal })
  let isOpen = false

  // A set also visits the names that are added to it.
  const ancestry = new Set([lineage])
  for (const name of ancestry) {
    const branch = branches.get(name)
    const parting = partings.get(name) ?? branch
    if (parting !== undefined) ancestry.add(parting.parent)
    if (branch === undefined || partings.has(name)) continue

    const { leases, lastUsedAt } = await readLeases(store, branch.parent, { signal })
    const isHeld = (await unexpired(store, leases, { signal })).length > 0
    if (lastUsedAt > branch.recordedAt) {
      if (isHeld) log.error(copyText, { url: store.url, lineage: name, otherLineage: branch.parent })
    } else if (isHeld) {
      isOpen = true
    } else {
      await putParent(store, branch, { signal })
      log.info('the lease of the earlier lineage has expired, so this one replaces it', { lineage: name })
    }
  }
  return isOpen
}

/**
 * If a rollback is abandoned, the cluster returns to a lineage that the rollback may have superseded. It records a write
 * that changes nothing, so that this lineage is alive and the last written, even if the cluster stays idle.
 */
export async function reviveIfParent(parts: ArchiveParts, lineage: string, signal: AbortSignal): Promise<void> {
  const partings = await listParents(parts.store, { signal })
  const isParent = [...partings.values()].some(({ parent }) => parent === lineage)
  if (!isParent || !parts.member.status.leading) return

  // The upload gets the current time only if the clock has been checked.
  await checkedTime(parts, signal)
  await submit(parts, { type: 'retryTimers', names: [] })
}

/** Begins a new lineage if another cluster has written to the writer's. Returns whether it has. */
export async function leaveIfShared(
  parts: ArchiveParts,
  entries: RecentEntries,
  writer: LineageWriter,
  signal: AbortSignal,
): Promise<boolean> {
  const segments = await writer.listUnlessKnown(signal)
  const last = segments.at(-1)
  if (last === undefined) return false

  // The segments may also come from another leader of this cluster, or from a put that seemed to fail.
  const [fork] = await findForks(parts.store, segments, { signal })
  if (fork === undefined && (await isOwnHistory(parts, entries, last))) {
    writer.markOwn(segments)
    return false
  }

  const { lineage, head } = writer
  await beginLineage(parts, { parent: lineage, index: fork?.after ?? head?.index ?? 0 }, signal)
  parts.log.error(
    "another cluster writes to this cluster's lineage, so one of them runs on copied data directories: this one " +
      'continues in a new lineage. Stop the copy, or give it another `archive.url`',
    { url: parts.store.url, lineage, newLineage: currentLineage(parts) },
  )
  return true
}

/** Returns where the cluster has left the lineage that a restore or a recovery has ended, if it had one. */
async function partingFromEnded(
  { machine, store }: ArchiveParts,
  entries: RecentEntries,
  signal: AbortSignal,
): Promise<Parting | undefined> {
  const ended = machine.state.archiveLineage
  if (ended === undefined) return undefined

  const index = backupIndexOf(ended) ?? lastSharedIndex(entries, await survey(store, ended.name, signal))
  return { parent: ended.name, index }
}

/** A new cluster is refused if its archive has data, but one that only gets the option `archive` must keep serving. */
async function warnIfUnrelated({ store, log }: ArchiveParts, lineage: string, signal: AbortSignal): Promise<void> {
  const others = (await listLineages(store, { signal })).filter((name) => name !== lineage)
  if (others.length === 0) return

  const partings = await listParents(store, { signal })
  if (partings.has(lineage) || (await listBranches(store, { signal })).has(lineage)) return

  log.warn(
    'the archive has lineages that this cluster does not descend from, so a restore will have to name one. If they ' +
      "are another cluster's, give this one its own `archive.url`",
    { url: store.url, lineages: others.join(', ') },
  )
}

/** Returns the index of the last object that is known to hold this member's history, or 0. */
function lastSharedIndex(entries: RecentEntries, { newestSnapshot, segments }: Survey): Index {
  const positions = newestSnapshot === undefined ? segments : [newestSnapshot, ...segments]
  return positions.findLast(({ index, link }) => entries.linkAt(index) === link)?.index ?? 0
}

async function beginLineage(parts: ArchiveParts, parting: Parting | undefined, signal: AbortSignal): Promise<void> {
  const name = newLineageName(await checkedTime(parts, signal), parts.host.seed())

  // The record comes first, because the state forgets the parent once it has the new name.
  // Even without one, something is written first: from then on, a directory that looks unused has lost its volume.
  if (parting === undefined) await touchClock(parts.store, { signal })
  else await recordParting(parts, name, parting, signal)
  await submit(parts, { type: 'beginLineage', lineage: { name, origin: originOf(parts) }, replaces: parting?.parent })

  // Another leader's name may have come first.
  if (currentLineage(parts) === name)
    parts.log.info('the archive begins a lineage', { url: parts.store.url, lineage: name })
}

async function recordParting(
  parts: ArchiveParts,
  lineage: string,
  parting: Parting,
  signal: AbortSignal,
): Promise<void> {
  const { store, log } = parts
  const record = { lineage, ...parting }
  if (!(await isLeasedByOther(parts, parting.parent, signal))) return putParent(store, record, { signal })

  await putBranch(store, record, { signal })
  log.warn(
    "the archive's lease is held elsewhere, by the original of this copy, or by a member that has just crashed: this " +
      'cluster writes to a new lineage, which replaces the old one only if that lease expires',
    { url: store.url, lineage: parting.parent, newLineage: lineage },
  )
}

async function isOwnHistory({ member }: ArchiveParts, entries: RecentEntries, head: Position): Promise<boolean> {
  // This member may only be lagging. After a linearizable read, it has every entry that a leader can have uploaded.
  if (head.index > member.applied) {
    const read = await member.read(() => undefined)
    if (isError(read)) throw read
  }
  if (head.index > member.applied) return false

  const link = entries.linkAt(head.index)
  return link === undefined || link === head.link
}

/** Proposes an operation, and throws if that fails. */
export async function submit({ member }: ArchiveParts, operation: Operation): Promise<void> {
  const outcome = await member.submit(operation)
  if (isError(outcome)) throw outcome
}
