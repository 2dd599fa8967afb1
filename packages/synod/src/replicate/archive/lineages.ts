/**
 * Chooses the lineage that a leader writes to. lineages.md says when a new one begins.
 *
 * @module
 */
import { generationOf, isError, type Index } from '../../core/index.ts'
import { backupIndexOf, type Operation } from '../../machine/index.ts'
import { findForks } from './forks.ts'
import { newLineageName, type Position } from './layout.ts'
import { LineageWriter, survey, type Survey } from './lineage-writer.ts'
import { listParents, putParent, type Parting } from './parents.ts'
import type { ArchiveParts } from './parts.ts'
import { listLineages } from './reading.ts'
import type { RecentEntries } from './recent-entries.ts'
import { recordedLibraries } from './snapshot-libraries.ts'
import { checkedTime } from './waiting.ts'

function originOf({ cluster, member }: ArchiveParts): string {
  return `${cluster}/${generationOf(member.status.term)}`
}

/** Undefined if the cluster has no lineage yet, or has recovered from a reverted majority since it got one. */
export function currentLineage(parts: ArchiveParts): string | undefined {
  const { archiveLineage } = parts.machine.state
  return archiveLineage?.origin === originOf(parts) ? archiveLineage.name : undefined
}

/** Finds where the current lineage ends. Begins a new one if there is none, or if it holds another history. */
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
    if (found.head === undefined || (await isOwnHistory(parts, entries, found.head))) {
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

/**
 * If a rollback is abandoned, the cluster returns to a lineage that the rollback may have superseded. It records a write
 * that changes nothing, so that this lineage is alive and the last written, even if the cluster stays idle.
 */
async function reviveIfParent(parts: ArchiveParts, lineage: string, signal: AbortSignal): Promise<void> {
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
  if (partings.has(lineage)) return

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
  if (parting !== undefined) await putParent(parts.store, { lineage: name, ...parting }, { signal })
  await submit(parts, { type: 'beginLineage', lineage: { name, origin: originOf(parts) }, replaces: parting?.parent })

  // Another leader's name may have come first.
  if (currentLineage(parts) === name)
    parts.log.info('the archive begins a lineage', { url: parts.store.url, lineage: name })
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
