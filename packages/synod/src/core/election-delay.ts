import type { Milliseconds } from './contract.ts'

/** The options that determine how long a follower waits before an election. */
export interface ElectionTimeouts {
  readonly electionTimeoutMin: Milliseconds
  readonly electionTimeoutMax?: Milliseconds
}

/** The range from which a timer's delay is drawn. */
type Delay = readonly [min: Milliseconds, max: Milliseconds]

/**
 * How often a member that suspects its leader retries an election early. The first attempt fails if the other voters
 * have not noticed the failure yet. The delay doubles each time, so that slow disks and networks get their time too.
 */
export const earlyRetries = 4

/**
 * The delay of the election timer. `earlyRetriesLeft` halves the usual timeout that many times. One and a half round
 * trips are then added, so that the votes have time to return.
 */
export function electionDelay(timeouts: ElectionTimeouts, earlyRetriesLeft = 0, roundTrip: Milliseconds = 0): Delay {
  const { electionTimeoutMin: min, electionTimeoutMax: max = 2 * min } = timeouts
  if (earlyRetriesLeft === 0) return [min, max]

  const early = Math.min(min, min / 2 ** earlyRetriesLeft + 1.5 * roundTrip)
  return [early, 2 * early]
}

/**
 * The delay before the first attempt to replace a suspected leader. All voters notice a closed connection at the same
 * moment, so they take turns in the order of `rank`, from 0. Random delays this short would often split the vote.
 * With a head start of a round trip, a candidate's request arrives before the next voter has won its pre-vote.
 */
export function firstElectionDelay(
  { electionTimeoutMin }: ElectionTimeouts,
  rank: number,
  roundTrip: Milliseconds,
): Delay {
  // A small unit of time that scales with the timeout: 5 ms for a timeout of one second.
  const step = electionTimeoutMin / 200
  const wait = Math.min(rank * roundTrip, electionTimeoutMin)
  // Each voter draws from a range of one step, and the ranges of successive ranks are five steps apart.
  return [wait + (1 + 5 * rank) * step, wait + (2 + 5 * rank) * step]
}

/** Throws a `RangeError` unless the timeouts leave a range to draw from. */
export function checkElectionTimeouts(protocol: string, timeouts: ElectionTimeouts): void {
  const [min, max] = electionDelay(timeouts)
  if (!(Number.isFinite(max) && max > min))
    throw new RangeError(`${protocol}: electionTimeoutMax (${max} ms) must exceed electionTimeoutMin (${min} ms)`)
}

/**
 * The syncs in a row that an election may take: the candidate's, the voters', and one to spare. With slow disks, an
 * election timeout alone would end every election before its votes arrive.
 */
export const electionSyncs = 3

/** The syncs in a row that a leadership transfer may take: two for the last entries, and the successor's election. */
export const transferSyncs = 4
