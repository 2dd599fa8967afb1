/**
 * Decides which state a new cluster starts from, if it has an archive. It uses only the store and the waits that it is
 * given, and start-over.ts connects it to a real member.
 *
 * @module
 */
import type { Index } from '../../../core/index.ts'
import { findLeased, leaseMs } from '../leases.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import { chooseLineage, lastWrittenAt, restoreAdvice, withData, type Lineage } from './family.ts'
import type { RestoreRequest } from './option.ts'
import type { Point } from './points.ts'
import { currentOf, hasBegunAfter, Proposals } from './proposals.ts'
import { replayArchive, type Replayed, type ReplayOptions } from './replay.ts'
import { surveyLineage, type Survey } from './survey.ts'

/** Returns the lineage to restore, or undefined if the cluster starts without one. Throws if it must not start. */
export async function lineageToRestore(
  store: ArchiveStore,
  family: readonly Lineage[],
  request: RestoreRequest | undefined,
  options: StoreCallOptions,
): Promise<Lineage | undefined> {
  // `restore: true` may be set from a service's first day. A lineage or a time says that data is expected.
  const expectsData = request?.lineage !== undefined || request?.time !== undefined
  if (withData(family).length === 0 && !expectsData) return undefined
  if (request === undefined) throw notRequested(store, family)

  const chosen = chooseLineage(store, family, request.lineage, '`archive.restore.lineage`')

  // The option may have stayed in the configuration since an earlier loss. Repeating that restore would drop everything
  // that was written after it.
  const proposals = await new Proposals(store, chosen.name, request, options).read()
  const successors = withData(family).filter(({ name }) => proposals.some((made) => hasBegunAfter(name, made)))
  const successor = successors.findLast((other) => !hasOutlived(chosen, other, request))
  if (successor === undefined) return chosen

  throw new Error(
    `\`archive.restore\` is out of date: lineage ${chosen.name} was restored with it before, and lineage ` +
      `${successor.name} has been written since. ${restoreAdvice(family)}. To restore ${chosen.name} again on ` +
      'purpose, also give a `time` that no earlier restore has used',
  )
}

/** Returns why a restore into this archive must wait, or undefined if no cluster is using it. */
export async function reasonToWait(
  store: ArchiveStore,
  family: readonly Lineage[],
  options: StoreCallOptions,
): Promise<string | undefined> {
  const names = family.map(({ name }) => name)
  const leased = await findLeased(store, names, options)
  if (leased === undefined) return undefined

  return (
    `waiting for the cluster that writes lineage ${leased} of the archive ${store.url} to stop. If it has crashed, its ` +
    `lease expires within ${leaseMs / 1000} s. For a rehearsal or a copy, set another \`archive.url\`, and name this ` +
    'archive in `archive.restore.from`'
  )
}

/** Whether the request is for writes that are newer than all of the successor's, as after a rehearsal. */
function hasOutlived(chosen: Lineage, successor: Lineage, { time }: RestoreRequest): boolean {
  return time === undefined && chosen.supersededBy === undefined && lastWrittenAt(chosen) > lastWrittenAt(successor)
}

function notRequested({ url }: ArchiveStore, family: readonly Lineage[]): Error {
  return new Error(
    `this member would begin a new cluster, but the archive ${url} has the data of an earlier one. If the members ` +
      `still have their directories, check \`data\` and the volumes. ${restoreAdvice(family)}. To start without that ` +
      'data, choose another `archive.url`. To start from a backup or a file, first run `synod replicate import`, which ' +
      'needs --accept-loss unless the backup has all writes of the archive',
  )
}

/** Throws if a copy would write to the archive that it is restored from. */
export function checkSeparate(store: Pick<ArchiveStore, 'url'>, source: Pick<ArchiveStore, 'url'>): void {
  const withoutEndSlash = (url: string): string => url.replace(/\/$/, '')
  if (withoutEndSlash(store.url) !== withoutEndSlash(source.url)) return

  throw new TypeError(
    `\`archive.url\` and \`archive.restore.from\` name the same archive, ${store.url}: give the copy its own \`archive.url\``,
  )
}

/** Throws unless `store`, which has the lineages of `family`, may receive the restore of another archive. */
export function checkUnused({ url }: ArchiveStore, family: readonly Lineage[]): void {
  if (withData(family).length === 0) return

  // The option may have stayed in the configuration of a cluster that has since become important.
  throw new Error(
    `\`archive.restore.from\` would begin a new cluster, but its own archive ${url} has the data of an earlier one. ` +
      `${restoreAdvice(family)}, without \`from\`. To make a new copy, choose another \`archive.url\`, or delete its lineages`,
  )
}

export interface Founder {
  readonly self: string
  /** The names of all initial members. */
  readonly members: readonly string[]
  /** The new cluster's own archive, which holds the proposals. */
  readonly store: ArchiveStore
  /** The lineages that had begun there when this member chose one. */
  readonly lineages: readonly string[]
  readonly now: () => number
  /** Pauses while these members have not proposed an index. */
  readonly waitFor: (members: readonly string[]) => Promise<void>
  /** Called when all members have proposed an index. */
  readonly onAgreed?: () => void
}

export interface AgreedState extends Replayed {
  /** The point that this member would have restored alone. It is later if an upload arrived after the agreement. */
  readonly ownPoint: Point
}

/** Restores the state on which all initial members agree. */
export async function restoreTogether(
  survey: Survey,
  request: RestoreRequest,
  founder: Founder,
  options: ReplayOptions,
): Promise<AgreedState> {
  // The replay comes first, so that a member proposes only an index that can be reached.
  const until = request.time === undefined ? undefined : { time: request.time }
  const own = await replayArchive(survey, until, options)

  let isOwnAgreed = false
  let index: Index
  try {
    index = await agreeOnIndex(survey, request, own.point.index, founder, options)
    founder.onAgreed?.()
    isOwnAgreed = index === own.point.index
    if (isOwnAgreed) return { ...own, ownPoint: own.point }
  } finally {
    if (!isOwnAgreed) await own.close()
  }

  // A new listing shows what another member has seen.
  const newSurvey = await surveyLineage(options.store, survey.lineage, options)
  const agreed = await replayArchive(newSurvey, { index }, options)
  return { ...agreed, ownPoint: own.point }
}

async function agreeOnIndex(
  { lineage, end }: Survey,
  request: RestoreRequest,
  ownIndex: Index,
  { self, members, store, lineages, now, waitFor }: Founder,
  { signal }: ReplayOptions,
): Promise<Index> {
  const proposals = new Proposals(store, lineage, request, { signal })

  // The cluster of another archive usually goes on writing, which must not void the members' proposals.
  const endTime = request.from === undefined ? (end?.time ?? 0) : 0

  for (;;) {
    const current = currentOf(await proposals.read(), { members, lineages }, endTime)
    const absent = members.filter((name) => !current.some(({ member }) => member === name))
    if (absent.length === 0) return Math.max(...current.map(({ index }) => index))

    if (!absent.includes(self)) await waitFor(absent)
    else await proposals.add({ member: self, index: ownIndex, time: Math.max(now(), endTime), lineages })
  }
}
