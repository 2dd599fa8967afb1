/**
 * Judges the digests that the members have reported for one index.
 *
 * A member that has installed a peer's snapshot has a _copy_ of that peer's state. It agrees with its source whether or
 * not the source is right, so its agreement does not count against a member that differs.
 *
 * @module
 */
import type { Index, NodeId } from '../../core/index.ts'
import { isSame, type OwnDigest, type Sums } from '../../machine/index.ts'

/**
 * One member's digest, as it is in the log. Besides the checksum of its snapshot, a state may have one of its
 * `content`. That field is null if the state has none, and undefined if it has one that is not known here.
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
 * Returns why this member must halt, if it must. At an index for which there is no `own` digest, this member's report in
 * the log is used.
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
    // A digest that this process has computed takes precedence over its report, which may be from before a restart.
    const hasComputed = own?.index === index
    const mine = hasComputed ? { content: null, ...own } : reported.find(({ member }) => member === self)
    if (mine === undefined) continue

    const votes = reported.filter(({ member }) => voters.includes(member))
    const against = votes.filter((vote) => !vote.isCopy && isDifferent(mine, vote))
    const isOutvoted = against.some((report) => isMajority(against.filter((other) => isSame(report, other))))
    if (isOutvoted) return { type: 'outvoted', index }

    const mayAgree = votes.some((report) => isMajority(votes.filter((other) => !isDifferent(report, other))))
    const haveAllVoted = voters.length > 0 && votes.length === voters.length
    if (hasComputed && haveAllVoted && !mayAgree) return { type: 'split', index }
  }
  return undefined
}

/** Whether a majority of the voters has computed the same state at one of the indexes. */
export function hasAgreedMajority(reports: readonly Report[], voters: readonly NodeId[]): boolean {
  const votes = reports.filter(({ member, isCopy }) => !isCopy && voters.includes(member))
  const agreeingWith = (report: Report): Report[] =>
    votes.filter((other) => other.index === report.index && isSame(report, other))
  return votes.some((vote) => 2 * agreeingWith(vote).length > voters.length)
}

/** How the reports for one index relate to this member's own digest. */
export interface Tally {
  /** The number of voters. */
  readonly voters: number
  /** The voters with the same state, including this member if it votes. */
  readonly same: readonly Pick<Report, 'isCopy' | 'isDisputed'>[]
  readonly different: readonly NodeId[]
  /** How this member's report in the log compares, if there is one. It may date from before a restart. */
  readonly logged: 'same' | 'different' | undefined
}

export function tallyOf(reports: readonly Report[], self: NodeId, own: OwnReport, voters: readonly NodeId[]): Tally {
  const mine = { content: null, ...own }
  const reported = reports.filter(({ index }) => index === own.index)
  const votes = reported.filter(({ member }) => member !== self && voters.includes(member))

  const samePeers = votes.filter((vote) => isSame(mine, vote))
  const same = voters.includes(self) ? [own, ...samePeers] : samePeers
  const different = votes.filter((vote) => isDifferent(mine, vote)).map(({ member }) => member)

  const logged = reported.find(({ member }) => member === self)
  return { voters: voters.length, same, different, logged: logged && relationOf(mine, logged) }
}

function relationOf(a: Sums, b: Sums): Tally['logged'] {
  if (isSame(a, b)) return 'same'
  return isDifferent(a, b) ? 'different' : undefined
}

/**
 * What a tally says about this member's state. `likely`: its majority rests on a copy, and a voter that has not reported
 * yet could still object. `open`: more reports are needed.
 */
export type Finding = 'confirmed' | 'likely' | 'disputed' | 'open'

/** `faultyMax` is the number of voters that may be Byzantine, so that many objections prove nothing. */
export function findingOf({ voters, same, different }: Tally, faultyMax: number): Finding {
  const originals = same.filter(({ isCopy }) => !isCopy)
  if (2 * originals.length > voters) return 'confirmed'
  if (different.length > faultyMax) return 'disputed'
  if (2 * same.length <= voters) return 'open'
  // The majority rests on a copy, which is enough once every voter has reported.
  if (same.length + different.length === voters) return 'confirmed'

  // The voter that has disputed this state may be the one that is silent now.
  return same.some(({ isDisputed }) => isDisputed) ? 'open' : 'likely'
}
