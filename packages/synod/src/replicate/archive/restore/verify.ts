import { DamagedObject } from '../envelope.ts'
import type { Listed, SnapshotName } from '../layout.ts'
import type { Range } from '../ranges.ts'
import { readSegment } from '../reading.ts'
import { planFrom, Unreachable } from './plan.ts'
import { replayPlan, type Progress, type ReplayOptions } from './replay.ts'
import type { Survey } from './survey.ts'

/**
 * Restores every snapshot of a lineage, and replays the log from each to the next. Returns the problems. Afterward,
 * the survey's ranges leave out what is damaged.
 */
export async function verifyLineage(survey: Survey, options: ReplayOptions): Promise<string[]> {
  const { store, signal } = options
  const unread = new Set(survey.listing.segments.map(({ key }) => key))
  const onProgress = (progress: Progress): void => {
    unread.delete(progress.key)
    options.onProgress?.(progress)
  }

  const failures: string[] = []
  const attempt = async (work: () => Promise<unknown>): Promise<void> => {
    try {
      await work()
    } catch (error) {
      if (error instanceof Unreachable) failures.push(error.message)
      else if (!(error instanceof DamagedObject)) throw error
      else if (!survey.damaged.some(({ key }) => key === error.key)) survey.exclude(error)
    }
  }

  // `exclude` replaces the ranges, and this loop keeps the original ones.
  for (const range of survey.ranges)
    for (const base of range.snapshots) await attempt(async () => replayToNext(range, base, { ...options, onProgress }))

  // These repeat other segments, or come after a damaged object.
  for (const key of unread) await attempt(async () => readSegment(store, key, { signal }))

  return [...survey.damage, ...failures]
}

async function replayToNext(range: Range, base: Listed<SnapshotName>, options: ReplayOptions): Promise<void> {
  const end = range.snapshots.find(({ index }) => index > base.index) ?? range.to
  const replayed = await replayPlan(planFrom(range, base, { index: end.index }), options)
  await replayed.close()
}
