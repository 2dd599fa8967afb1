/**
 * The members compare their states by putting checksums of them, called _digests_, into the log. The functions in this
 * file count those reports, and say whether this member's state is confirmed, disputed or wrong.
 *
 * A member that has installed a peer's snapshot has a _copy_ of that peer's state. A copy agrees with its source even
 * if the source is wrong. So if b has copied a, and c differs from both, then a and b do not outvote c.
 *
 * In this file, `own` is the newest digest that this process has computed. The log may also have a report from this
 * member for the same index. That report may date from before a restart, and so may differ from `own`.
 *
 * @module
 */
import type { Index, NodeId } from '../../core/index.ts'
import { isSame, type OwnDigest, type Sums } from '../../machine/index.ts'

/**
 * One member's digest, as it is in the log. It inherits three fields from `Sums`:
 *
 * - `sum` is the checksum of the state's snapshot.
 * - `content` is a second checksum, for machines that can write different snapshots of equal states. It is null if the
 *   state has none.
 * - `extra` has checksums of the parts of the state that `sum` omits, if there are any.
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

/** Returns why this member must halt, or undefined if it need not. Each index with reports is judged separately. */
export function findDifference(
  reports: readonly Report[],
  self: NodeId,
  own: OwnDigest | undefined,
  voters: readonly NodeId[],
): Difference | undefined {
  for (const index of new Set(reports.map((report) => report.index))) {
    const reportsAtIndex = reports.filter((report) => report.index === index)
    const voterReports = reportsAtIndex.filter(({ member }) => voters.includes(member))

    if (own?.index === index) {
      if (isOutvoted(own, voterReports, voters.length)) return { type: 'outvoted', index }
      if (isSplit(voterReports, voters.length)) return { type: 'split', index }
    } else {
      // This process has no digest for the index, but the member's report in the log can still be outvoted.
      const logged = reportsAtIndex.find(({ member }) => member === self)
      if (logged !== undefined && isOutvoted(logged, voterReports, voters.length)) return { type: 'outvoted', index }
    }
  }
  return undefined
}

/** Whether a majority of the voters, without counting copies, has one and the same state, which differs from `sums`. */
function isOutvoted(sums: Sums, voterReports: readonly Report[], voterCount: number): boolean {
  const opposing = voterReports.filter((report) => !report.isCopy && !isSame(sums, report))
  const agreeingWith = (report: Report): Report[] => opposing.filter((other) => isSame(report, other))
  return opposing.some((report) => isMajority(agreeingWith(report), voterCount))
}

/** Whether all voters have reported, and no majority of them has the same state. */
function isSplit(voterReports: readonly Report[], voterCount: number): boolean {
  const agreeingWith = (report: Report): Report[] => voterReports.filter((other) => isSame(report, other))
  const hasMajority = voterReports.some((report) => isMajority(agreeingWith(report), voterCount))
  const haveAllReported = voterCount > 0 && voterReports.length === voterCount
  return haveAllReported && !hasMajority
}

function isMajority(group: readonly unknown[], voterCount: number): boolean {
  return 2 * group.length > voterCount
}

/** Whether a majority of the voters has computed the same state at one of the indexes. */
export function hasAgreedMajority(reports: readonly Report[], voters: readonly NodeId[]): boolean {
  const voterReports = reports.filter(({ member, isCopy }) => !isCopy && voters.includes(member))
  const agreeingWith = (report: Report): Report[] =>
    voterReports.filter((other) => other.index === report.index && isSame(report, other))
  return voterReports.some((report) => isMajority(agreeingWith(report), voters.length))
}

/** How the reports for one index relate to this member's own digest. */
export interface Tally {
  /** The number of voters. */
  readonly voters: number
  /** The voters with the same state, including this member if it votes. */
  readonly same: readonly Pick<Report, 'isCopy' | 'isDisputed'>[]
  /** The voters with a different state. */
  readonly different: readonly NodeId[]
  /** How this member's report in the log compares with `own`. Undefined without a report. */
  readonly logged: 'same' | 'different' | undefined
}

/** Sorts the reports for the index of `own` by whether they agree with `own`. */
export function tallyOf(reports: readonly Report[], self: NodeId, own: OwnReport, voters: readonly NodeId[]): Tally {
  const reportsAtIndex = reports.filter(({ index }) => index === own.index)
  const peerReports = reportsAtIndex.filter(({ member }) => member !== self && voters.includes(member))

  const samePeers = peerReports.filter((report) => isSame(own, report))
  const same = voters.includes(self) ? [own, ...samePeers] : samePeers
  const different = peerReports.filter((report) => !isSame(own, report)).map(({ member }) => member)

  const logged = reportsAtIndex.find(({ member }) => member === self)
  return { voters: voters.length, same, different, logged: logged && (isSame(own, logged) ? 'same' : 'different') }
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

/** Up to `faultyMax` voters may be Byzantine and lie, so a state is disputed only if more than that many differ. */
export function findingOf({ voters: voterCount, same, different }: Tally, faultyMax: number): Finding {
  const originals = same.filter(({ isCopy }) => !isCopy)
  if (isMajority(originals, voterCount)) return 'confirmed'
  if (different.length > faultyMax) return 'disputed'
  if (!isMajority(same, voterCount)) return 'open'

  // From here on, a majority has the same state, but only if copies are counted. That is enough if nobody is left to
  // object.
  const haveAllReported = same.length + different.length === voterCount
  if (haveAllReported) return 'confirmed'

  // Some voter is silent. If a peer has differed from this state before, the silent voter may be that peer, so its
  // report is needed.
  return same.some(({ isDisputed }) => isDisputed) ? 'open' : 'likely'
}
