/**
 * The members compare their states by putting checksums of them, called _digests_, into the log. The functions in this
 * file count those reports, and say whether this member's state is confirmed, disputed or wrong.
 *
 * A member that has installed a peer's snapshot has a _copy_ of that peer's state. It agrees with its source whether or
 * not the source is right, so its agreement does not count against a member that differs.
 *
 * @module
 */
import type { Index, NodeId } from '../../core/index.ts'
import { isSame, type OwnDigest, type Sums } from '../../machine/index.ts'

/**
 * One member's digest, as it is in the log. `Sums` has the checksum of the state's snapshot, and a second checksum
 * named `content`. That one is null if the state has none, and undefined if it has one that is not known here.
 */
export interface Report extends Sums {
  readonly member: NodeId
  readonly index: Index
  /** Whether the member's state is a copy that no comparison has confirmed. */
  readonly isCopy: boolean
  /** Whether the member has found that a peer differs from it, and no majority has confirmed it since. */
  readonly isDisputed: boolean
}

/** This member's digest as it has computed it, possibly again after a restart. */
export type OwnReport = OwnDigest & Pick<Report, 'isCopy' | 'isDisputed'>

/** Why a member must halt. */
export interface Difference {
  /** `outvoted`: a majority has another state. `split`: no majority has the same state, so every member halts. */
  readonly type: 'outvoted' | 'split'
  readonly index: Index
}

/** Not the opposite of `isSame`: while a content checksum is unknown, two reports may be neither. */
function isDifferent(a: Sums, b: Sums): boolean {
  return !isSame(a, b) && a.content !== undefined && b.content !== undefined
}

/**
 * Returns why this member must halt, or undefined if it need not. Each index with reports is judged separately. This
 * member's side is `own`, its newest digest, if that is for the same index. Otherwise it is its report in the log.
 */
export function findDifference(
  reports: readonly Report[],
  self: NodeId,
  own: OwnDigest | undefined,
  voters: readonly NodeId[],
): Difference | undefined {
  const isMajority = ({ length }: readonly Report[]): boolean => 2 * length > voters.length

  for (const index of new Set(reports.map((report) => report.index))) {
    const reported = reports.filter((report) => report.index === index)
    // The report in the log may date from before a restart, so the digest of this process takes precedence. If that
    // digest has no `content`, there is none, which is written as null.
    const hasComputed = own?.index === index
    const mine = hasComputed ? { content: null, ...own } : reported.find(({ member }) => member === self)
    if (mine === undefined) continue

    // This member is outvoted if a majority of the voters differs from it, and agrees with each other.
    const voterReports = reported.filter(({ member }) => voters.includes(member))
    const opposing = voterReports.filter((report) => !report.isCopy && isDifferent(mine, report))
    const isOutvoted = opposing.some((report) => isMajority(opposing.filter((other) => isSame(report, other))))
    if (isOutvoted) return { type: 'outvoted', index }

    // The cluster is split if all voters have reported, and no group of them that might be equal is a majority.
    const isMajorityPossible = voterReports.some((report) =>
      isMajority(voterReports.filter((other) => !isDifferent(report, other))),
    )
    const haveAllReported = voters.length > 0 && voterReports.length === voters.length
    if (hasComputed && haveAllReported && !isMajorityPossible) return { type: 'split', index }
  }
  return undefined
}

/** Whether a majority of the voters has computed the same state at one of the indexes. */
export function hasAgreedMajority(reports: readonly Report[], voters: readonly NodeId[]): boolean {
  const voterReports = reports.filter(({ member, isCopy }) => !isCopy && voters.includes(member))
  const agreeingWith = (report: Report): Report[] =>
    voterReports.filter((other) => other.index === report.index && isSame(report, other))
  return voterReports.some((report) => 2 * agreeingWith(report).length > voters.length)
}

/** How the reports for one index relate to this member's own digest. */
export interface Tally {
  /** The number of voters. */
  readonly voters: number
  /** The voters with the same state, including this member if it votes. */
  readonly same: readonly Pick<Report, 'isCopy' | 'isDisputed'>[]
  /** The voters with a different state. */
  readonly different: readonly NodeId[]
  /** How this member's report in the log compares, if there is one. It may date from before a restart. */
  readonly logged: 'same' | 'different' | undefined
}

export function tallyOf(reports: readonly Report[], self: NodeId, own: OwnReport, voters: readonly NodeId[]): Tally {
  // If `own` has no `content`, there is none, which is written as null.
  const mine = { content: null, ...own }
  const reported = reports.filter(({ index }) => index === own.index)
  const voterReports = reported.filter(({ member }) => member !== self && voters.includes(member))

  const samePeers = voterReports.filter((report) => isSame(mine, report))
  const same = voters.includes(self) ? [own, ...samePeers] : samePeers
  const different = voterReports.filter((report) => isDifferent(mine, report)).map(({ member }) => member)

  const logged = reported.find(({ member }) => member === self)
  return { voters: voters.length, same, different, logged: logged && relationOf(mine, logged) }
}

function relationOf(a: Sums, b: Sums): Tally['logged'] {
  if (isSame(a, b)) return 'same'
  return isDifferent(a, b) ? 'different' : undefined
}

/**
 * What a tally says about this member's state.
 *
 * - `confirmed`: a majority has the same state.
 * - `likely`: a majority has it only if copies are counted, and a voter that has not reported yet could still object.
 * - `disputed`: a peer has another state, and no majority has decided between the two.
 * - `open`: more reports are needed.
 */
export type Finding = 'confirmed' | 'likely' | 'disputed' | 'open'

/** `faultyMax` is the number of voters that may be Byzantine, so that many objections prove nothing. */
export function findingOf({ voters, same, different }: Tally, faultyMax: number): Finding {
  const originals = same.filter(({ isCopy }) => !isCopy)
  if (2 * originals.length > voters) return 'confirmed'
  if (different.length > faultyMax) return 'disputed'
  if (2 * same.length <= voters) return 'open'

  // From here on, a majority has the same state, but only if copies are counted. That is enough if nobody is left to
  // object.
  if (same.length + different.length === voters) return 'confirmed'

  // Some voter is silent. If a member with this state has met an objection before, the silent voter may be the
  // objector.
  return same.some(({ isDisputed }) => isDisputed) ? 'open' : 'likely'
}
