/**
 * Chooses the objects that a restore reads, or explains why its target cannot be reached.
 *
 * @module
 */
import { present } from '../../../core/index.ts'
import type { Fork } from '../forks.ts'
import type { Listed, SegmentName, SnapshotName } from '../layout.ts'
import type { Range } from '../ranges.ts'
import { isBefore, isWithin, pointText, targetText, type Point, type Target } from './points.ts'
import type { Survey } from './survey.ts'

export interface Plan {
  readonly target: Target
  readonly base: Listed<SnapshotName>
  /** In the order of the replay. The last one may reach beyond the target. */
  readonly segments: readonly Listed<SegmentName>[]
  /** The snapshot whose header describes the code that the replay needs. */
  readonly codeSource: Listed<SnapshotName>
  /** The range's next snapshot after `base`, if it has one. */
  readonly following: Listed<SnapshotName> | undefined
}

/** The archive cannot restore what was asked for. The message names the nearest points that it can. */
export class Unreachable extends Error {
  override readonly name = 'Unreachable'
  /** The last restorable point before the target. */
  readonly before: Point | undefined
  /** The first restorable point after the target. */
  readonly after: Point | undefined

  constructor(problem: string, before: Point | undefined, after?: Point, cause?: unknown) {
    super(`${problem}. ${nearestText(before, after)}`, cause === undefined ? undefined : { cause })
    this.before = before
    this.after = after
  }
}

function nearestText(before: Point | undefined, after: Point | undefined): string {
  if (before === undefined)
    return after === undefined
      ? 'No earlier point can be restored'
      : `The first point that can be restored is ${pointText(after)}`

  return after === undefined
    ? `The last point that can be restored is ${pointText(before)}`
    : `The nearest points that can be restored are ${pointText(before)} and ${pointText(after)}`
}

/** Returns the end of the lineage. Throws `Unreachable` if its newest objects are missing, or it has two ends. */
export function newestTarget(survey: Survey): Target {
  if (survey.fork !== undefined) throw forked(survey, survey.fork)

  const last = survey.ranges.at(-1)?.to
  if (last !== undefined && !survey.isEndLost) return { index: last.index }

  const why = survey.gaps.at(-1)?.damage ?? 'it has no snapshot'
  throw new Unreachable(`cannot restore the end of lineage ${survey.lineage}: ${why}`, last)
}

function forked({ lineage, ranges, forkText }: Survey, fork: Fork): Unreachable {
  const problem =
    `cannot restore the end of lineage ${lineage}: ${forkText}. A cluster that has noticed this has continued in a ` +
    'new lineage, which you can name instead. Otherwise, give a time'
  const before = ranges.findLast(({ from }) => from.index <= fork.after)
  const after = ranges.findLast(({ from }) => from.index > fork.after)
  return new Unreachable(problem, before?.to, after?.to)
}

/** Starts from the newest snapshot before the target. Throws `Unreachable`. */
export function planFor(survey: Survey, target: Target): Plan {
  const range = survey.ranges.findLast(({ from }) => isWithin(from, target))
  if (range === undefined || isBefore(range.to, target)) throw unreachable(survey, target, range?.to)

  const base = range.snapshots.findLast((snapshot) => isWithin(snapshot, target))
  return planFrom(range, present(base, 'a range begins with a snapshot'), target)
}

/** Starts from `base`, which is one of the range's snapshots. */
export function planFrom(range: Range, base: Listed<SnapshotName>, target: Target): Plan {
  const segments: Listed<SegmentName>[] = []

  // Several entries may have one time, so a segment that ends exactly at a time need not be the last one.
  let reached: Point = base
  for (const segment of range.segments) {
    const isComplete = 'index' in target ? reached.index >= target.index : reached.time > target.time
    if (isComplete) break
    if (segment.index <= base.index) continue

    segments.push(segment)
    reached = segment
  }

  // The SQL of a migration is stored with the snapshot that follows it.
  const following = range.snapshots.find(({ index }) => index > base.index)
  const codeSource = segments.some(({ needsCode }) => needsCode) ? (following ?? base) : base
  return { target, base, segments, codeSource, following }
}

function unreachable(survey: Survey, target: Target, before: Point | undefined): Unreachable {
  const after = survey.ranges.find(({ from }) => !isWithin(from, target))?.from
  const gap = survey.gaps.find((candidate) => candidate.after?.index === before?.index)

  const damaged = survey.damaged.map(({ message }) => message)
  const damage = [survey.forkText, ...damaged, gap?.damage].filter((text) => text !== undefined)
  const why = damage.length > 0 ? damage.join('; ') : outsideText(before, after)
  return new Unreachable(`cannot restore lineage ${survey.lineage} to ${targetText(target)}: ${why}`, before, after)
}

function outsideText(before: Point | undefined, after: Point | undefined): string {
  if (before === undefined) return 'that is before its beginning, or has expired. An earlier lineage may have it'
  if (after !== undefined) return 'that is in a gap, which the cluster could not upload'
  return 'that is after its end. An idle cluster uploads nothing, and a write takes a few seconds to arrive'
}
