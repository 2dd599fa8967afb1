import type { Index } from '../../../core/index.ts'
import { DamagedObject } from '../envelope.ts'
import { latestKeyOf, parseKey, type Listed, type SnapshotName } from '../layout.ts'
import type { Range } from '../ranges.ts'
import { collect, listObjects, readSegment } from '../reading.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import { NeedsOtherLibrary } from './other-library.ts'
import { planFrom, Unreachable } from './plan.ts'
import { pointText } from './points.ts'
import { replayPlan, type Progress, type ReplayOptions } from './replay.ts'
import { readLatestOrDamage, type Survey } from './survey.ts'

export interface Verification {
  /** Describes the damage. */
  readonly problems: readonly string[]
  /** Describes the parts of the log that are intact, but need another library than this process has. */
  readonly notReplayed: readonly string[]
  /** Whether such a part comes after the newest snapshot, so that this process cannot restore the newest state. */
  readonly isEndNotReplayed: boolean
}

/**
 * Restores every snapshot of a lineage, and replays the log from each to the next. Afterward, the survey's ranges leave
 * out what is damaged, and what has expired meanwhile.
 */
export async function verifyLineage(survey: Survey, options: ReplayOptions): Promise<Verification> {
  const { store, signal } = options
  const unread = new Set(survey.listing.segments.map(({ key }) => key))
  const onProgress = (progress: Progress): void => {
    unread.delete(progress.key)
    options.onProgress?.(progress)
  }

  // The cluster may be running, and its retention deletes the objects that are read first.
  let firstKept = 0
  const hasExpired = (key: string): boolean => (parseKey(survey.lineage, key)?.index ?? Infinity) < firstKept
  const noteDamage = async (damage: DamagedObject): Promise<void> => {
    firstKept = await firstKeptIndex(survey.lineage, options)

    const isKnown = survey.damaged.some(({ key }) => key === damage.key)
    if (!isKnown && !hasExpired(damage.key)) survey.exclude(damage)
  }

  const failures: string[] = []
  const otherLibraries: NeedsOtherLibrary[] = []
  const attempt = async (work: () => Promise<unknown>): Promise<void> => {
    try {
      await work()
    } catch (error) {
      if (error instanceof NeedsOtherLibrary) otherLibraries.push(error)
      else if (error instanceof Unreachable) failures.push(error.message)
      else if (error instanceof DamagedObject) await noteDamage(error)
      else throw error
    }
  }

  // `exclude` replaces the ranges, and this loop keeps the original ones.
  for (const range of survey.ranges)
    for (const base of range.snapshots) await attempt(async () => replayToNext(range, base, { ...options, onProgress }))

  // These repeat other segments, or come after a damaged object.
  for (const key of unread) if (!hasExpired(key)) await attempt(async () => readSegment(store, key, { signal }))

  const hadRanges = survey.ranges.length > 0
  survey.expireBefore(firstKept)
  if (hadRanges && survey.ranges.length === 0)
    failures.push('all intact snapshots have expired during the verification: run it again, or raise `keep`')

  const newestSnapshotIndex = survey.ranges.at(-1)?.snapshots.at(-1)?.index ?? Infinity
  return {
    problems: [survey.lostStart, ...survey.damage, ...failures].filter((problem) => problem !== undefined),
    notReplayed: otherLibraries.map(({ message }) => message),
    isEndNotReplayed: otherLibraries.some(({ before }) => (before?.index ?? 0) >= newestSnapshotIndex),
  }
}

/**
 * Says why the recent writes of a lineage that a cluster is using cannot be restored, or may not be in it. Returns
 * undefined if its restorable end is complete, and no older than the time `since`.
 */
export async function shortfallOf(
  store: ArchiveStore,
  survey: Survey,
  since: number,
  options: StoreCallOptions,
): Promise<string | undefined> {
  const { unreachableEnd, damage } = survey
  const end = survey.ranges.at(-1)?.to
  if (end === undefined) return unreachableEnd ?? 'nothing can be restored'
  if (unreachableEnd !== undefined)
    return damage.length > 0 ? `nothing after ${pointText(end)} can be restored` : unreachableEnd

  // This object follows the first snapshot, so it may have arrived since the listing.
  const latest = await readLatestOrDamage(store, survey.lineage, options)
  if (latest === undefined) return `the object ${latestKeyOf(survey.lineage)} is missing, so the newest log may be too`

  return end.time < since ? `the last point that can be restored is ${pointText(end)}, which is too old` : undefined
}

/** Before retention deletes anything, it records a gap from the start of the lineage to the snapshot that it keeps. */
async function firstKeptIndex(lineage: string, { store, signal }: ReplayOptions): Promise<Index> {
  const gaps = await collect(listObjects(store, lineage, 'gap', { signal }))
  return gaps.findLast(({ after }) => after === 0)?.index ?? 0
}

async function replayToNext(range: Range, base: Listed<SnapshotName>, options: ReplayOptions): Promise<void> {
  const end = range.snapshots.find(({ index }) => index > base.index) ?? range.to
  const replayed = await replayPlan(planFrom(range, base, { index: end.index }), options)
  await replayed.close()
}
