/**
 * What a user must know about a restore that has succeeded, because it may hold less than expected.
 *
 * @module
 */
import { lastWrittenAt, type Lineage } from './family.ts'
import { pointText, timeText, type Point, type Target } from './points.ts'
import type { Survey } from './survey.ts'

/** The clocks of the store and of the members may differ by this much without a warning. */
const clockMarginMs = 60_000

/** The warnings for a restore that was asked for `until`, or for the newest state, and has reached `point`. */
export function restoreWarnings(survey: Survey, until: Target | undefined, point: Point): string[] {
  const damage = survey.damaged.map(({ message }) => `${message}. Other objects were used instead`)
  const shortfall = until === undefined ? survey.unreachableEnd : clockDoubt(survey, until, point)
  return [...damage, shortfall, forkDoubt(survey, point)].filter((warning) => warning !== undefined)
}

/** A snapshot after a fork has a true state, but of either cluster. */
function forkDoubt({ fork, forkText }: Survey, point: Point): string | undefined {
  if (fork === undefined || point.index <= fork.after) return undefined
  return `${forkText}. Check that the restored state is that of the right cluster`
}

/**
 * The times in a lineage never decrease. If the members' clocks were once ahead, the entries since then are dated too
 * late, and a restore to a time stops too early. The store's own times show that.
 */
function clockDoubt({ listing }: Survey, until: Target, point: Point): string | undefined {
  if ('index' in until) return undefined

  const storedBefore = listing.segments.findLast(
    ({ index, time, modifiedAt = Infinity }) =>
      index > point.index && time > until.time && modifiedAt < Math.min(until.time, time - clockMarginMs),
  )
  if (storedBefore === undefined) return undefined

  return (
    `writes from before ${timeText(until.time)} may be missing. By its own clock, the store had the log up to index ` +
    `${storedBefore.index} by then, but the members have dated that log ${timeText(storedBefore.time)}. If their ` +
    'clocks were ahead, restore to that index instead'
  )
}

/**
 * Describes the lineages that were written after `restored`, but never got their first snapshot. Nothing can be restored
 * from them, so they are passed over. If `restored` is undefined, all lineages count.
 */
export function passedOverLineages(family: readonly Lineage[], restored: Lineage | undefined): string[] {
  const since = restored === undefined ? 0 : lastWrittenAt(restored)

  return family.flatMap(({ name, hasData, end }) => {
    if (hasData || end === undefined || end.time < since) return []
    return `lineage ${name} reaches ${pointText(end)}, but it has no snapshot, so its writes are left out`
  })
}
