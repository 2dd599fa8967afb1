/**
 * Finds out from listings what an archive can restore, and which of its objects are missing.
 *
 * @module
 */
import type { Index } from '../../../core/index.ts'
import { DamagedObject } from '../envelope.ts'
import { findForks, type Fork } from '../forks.ts'
import type { Position } from '../layout.ts'
import type { Latest } from '../objects.ts'
import { firstMissingIndex, rangesOf, type Listing, type Range } from '../ranges.ts'
import { listLineage, readLatest } from '../reading.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import { pointText, type Point } from './points.ts'

/** The part of a history between two ranges, or after the last one. */
export interface Gap {
  /** The last point before it. Undefined if the lineage has no range at all. */
  readonly after: Point | undefined
  /** The first point after it. Undefined at the end of the lineage. */
  readonly before: Point | undefined
  /** Says what is missing. Undefined if the cluster has skipped this part, because the store was unavailable. */
  readonly damage: string | undefined
}

/** What one lineage can restore, as far as is known. */
export class Survey {
  readonly lineage: string
  /** The objects that were found to be damaged, and that `listing` and `ranges` no longer have. */
  readonly damaged: DamagedObject[] = []
  /** The furthest position that any object names, whether or not it can be reached. */
  readonly end: Position | undefined
  /** The first place where two clusters have written different entries, if there is one. */
  readonly fork: Fork | undefined
  /** Set if the oldest snapshot is missing, and has not expired. */
  readonly lostStart: string | undefined
  listing: Listing
  ranges: readonly Range[]
  /** All objects, including the damaged ones. */
  private listed: Listing
  /** Set if objects are missing after the last range. */
  private readonly lostEnd: string | undefined

  /** `latest` is the content of the object that says how far the lineage reaches. */
  constructor(
    lineage: string,
    listing: Listing,
    latest: Latest | DamagedObject | undefined,
    forks: readonly Fork[] = [],
  ) {
    this.lineage = lineage
    this.listed = listing
    this.listing = listing
    this.ranges = rangesOf(listing)

    const recorded = latest instanceof DamagedObject ? undefined : latest
    const ends = [this.ranges.at(-1)?.to, listing.segments.at(-1), recorded].filter((end) => end !== undefined)
    this.end = ends.toSorted((a, b) => b.index - a.index)[0]
    this.lostStart = findLostStart(listing, recorded?.oldestSnapshot)
    this.lostEnd = this.findLostEnd(latest)

    // Nothing says which of two segments is the right one, so neither is replayed.
    this.fork = forks[0]
    if (this.fork !== undefined) this.leaveOut(new Set(forks.flatMap(({ keys }) => keys)))
  }

  private findLostEnd(latest: Position | DamagedObject | undefined): string | undefined {
    if (latest instanceof DamagedObject) return `${latest.message}, so it is unknown where the lineage ends`

    const { end, listing } = this
    const reached = this.ranges.at(-1)?.to.index
    if (end === undefined || end.index === reached) return undefined

    const missing = reached === undefined ? undefined : firstMissingIndex(listing, reached, end.index)
    if (missing !== undefined)
      return `the lineage reaches ${pointText(end)}, but the log from index ${missing} is missing`

    // After a gap, the log may arrive before its snapshot. That snapshot is missing only if it was once there.
    const wasRestorable = latest !== undefined && latest.index > (reached ?? -1)
    return wasRestorable ? `the lineage reaches ${pointText(end)}, but a snapshot is missing` : undefined
  }

  /** Leaves out a damaged object from now on. Others may cover the same points. */
  exclude(damage: DamagedObject): void {
    this.damaged.push(damage)
    this.leaveOut(new Set([damage.key]))
  }

  private leaveOut(keys: ReadonlySet<string>): void {
    const { snapshots, segments, gaps } = this.listing
    const isKept = ({ key }: { readonly key: string }): boolean => !keys.has(key)

    this.listing = { snapshots: snapshots.filter(isKept), segments: segments.filter(isKept), gaps }
    this.ranges = rangesOf(this.listing)
  }

  /** Forgets the objects before this index, which retention has deleted since the listing. */
  expireBefore(first: Index): void {
    const isKept = ({ index }: Position): boolean => index >= first
    const trimmed = ({ snapshots, segments, gaps }: Listing): Listing => ({
      snapshots: snapshots.filter(isKept),
      segments: segments.filter(isKept),
      gaps,
    })

    this.listed = trimmed(this.listed)
    this.listing = trimmed(this.listing)
    this.ranges = rangesOf(this.listing)
  }

  /** Whether the newest restorable point may be older than what the cluster has uploaded. */
  get isEndLost(): boolean {
    return this.lostEnd !== undefined
  }

  /** The gaps in the listing, oldest first. They do not reflect `damaged`. */
  get gaps(): Gap[] {
    const ranges = rangesOf(this.listed)
    const gaps: Gap[] = []

    let after: Point | undefined
    for (const { from, to } of ranges) {
      if (after !== undefined) gaps.push({ after, before: from, damage: this.missingBetween(after, from) })
      after = to
    }

    const endsWithGap = this.isEndLost || this.end?.index !== after?.index
    if (endsWithGap) gaps.push({ after, before: undefined, damage: this.lostEnd })
    return gaps
  }

  private missingBetween(after: Point, before: Point): string | undefined {
    const missing = firstMissingIndex(this.listed, after.index, before.index)
    return missing === undefined ? undefined : `the log from index ${missing} is missing`
  }

  /** A warning for a restore of the newest point, if the log goes on beyond it. */
  get unreachableEnd(): string | undefined {
    const { end } = this
    if (end === undefined || end.index === this.ranges.at(-1)?.to.index) return undefined
    return `the cluster has reached ${pointText(end)}, but after a gap it has not uploaded the snapshot that leads there`
  }

  get forkText(): string | undefined {
    if (this.fork === undefined) return undefined

    const { after, keys } = this.fork
    return `two clusters have written to the lineage after index ${after}: ${keys.join(' and ')} hold different entries`
  }

  /** Describes the fork, and every missing or damaged object that is known. */
  get damage(): string[] {
    const problems = [
      this.forkText,
      ...this.damaged.map(({ message }) => message),
      ...this.gaps.map(({ damage }) => damage),
    ]
    return problems.filter((problem) => problem !== undefined)
  }

  /** The size of the lineage's snapshots and log. */
  get bytes(): number {
    const { snapshots, segments } = this.listed
    return [...snapshots, ...segments].reduce((sum, { size }) => sum + size, 0)
  }
}

/** `oldest` is the index of a snapshot that the lineage has had. */
function findLostStart({ snapshots, segments, gaps }: Listing, oldest: Index | undefined): string | undefined {
  const [first] = snapshots
  if (oldest === undefined || first === undefined) return undefined

  // Retention records a gap unless the store is full. In either case, it deletes the log along with the snapshot.
  const hasExpired = gaps.some(({ after, index }) => after === 0 && index > oldest)
  const hasLog = segments.some(({ index }) => oldest < index && index < first.index)
  if (hasExpired || !hasLog) return undefined

  return `the snapshot at index ${oldest} is missing, so nothing before ${pointText(first)} can be restored`
}

export async function surveyLineage(store: ArchiveStore, lineage: string, options: StoreCallOptions): Promise<Survey> {
  // In this order, an upload in between cannot look like a missing object.
  const latest = await readLatestOrDamage(store, lineage, options)
  const listing = await listLineage(store, lineage, options)
  return new Survey(lineage, listing, latest, await findForks(store, listing.segments, options))
}

export async function readLatestOrDamage(
  store: ArchiveStore,
  lineage: string,
  options: StoreCallOptions,
): Promise<Latest | DamagedObject | undefined> {
  return readLatest(store, lineage, options).catch((error: unknown) => {
    if (error instanceof DamagedObject) return error
    throw error
  })
}
