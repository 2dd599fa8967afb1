import type { Milliseconds } from './contract.ts'

// How long a follower waits before it starts an election, in Raft and Multi-Paxos.
//
// Normally it waits for a whole election timeout. But a follower may have reason to suspect that the leader is gone,
// for example because the leader's connections have closed. It then makes a first attempt almost at once
// (`firstElectionDelay`), and a few early retries (`electionDelay`), before it returns to the normal timeout.
//
// The end of the file has the extra time that elections get when disks are slow.

/** The range of the normal election timeout. The maximum defaults to twice the minimum. */
export interface ElectionTimeouts {
  readonly electionTimeoutMin: Milliseconds
  readonly electionTimeoutMax?: Milliseconds
}

/** The range from which a timer's delay is drawn. */
type Delay = readonly [min: Milliseconds, max: Milliseconds]

/**
 * The number of early retries. They are needed because the first attempt fails if the other voters have not noticed the
 * failure yet. Each retry waits twice as long as the previous one, so that slow disks and networks get enough time too.
 */
export const earlyRetries = 4

/** Returns the delay of an early retry, or the normal election timeout if no early retries are left. */
export function electionDelay(timeouts: ElectionTimeouts, earlyRetriesLeft = 0, roundTrip: Milliseconds = 0): Delay {
  const { electionTimeoutMin: min, electionTimeoutMax: max = 2 * min } = timeouts
  if (earlyRetriesLeft === 0) return [min, max]

  // With four retries left, start from a sixteenth of the timeout, with three from an eighth, and so on.
  const shortened = min / 2 ** earlyRetriesLeft
  const timeForVotesToReturn = 1.5 * roundTrip
  const early = Math.min(min, shortened + timeForVotesToReturn)
  return [early, 2 * early]
}

/**
 * Returns the delay before the first attempt to replace a suspected leader.
 *
 * All voters notice a closed connection at the same moment. With random delays this short, they would often split the
 * vote. So they take turns: the voter with `rank` 0 goes first, then the one with rank 1, and so on.
 */
export function firstElectionDelay(
  { electionTimeoutMin }: ElectionTimeouts,
  rank: number,
  roundTrip: Milliseconds,
): Delay {
  // Each voter lets the one before it start a round trip earlier. The earlier voter's request for votes then arrives
  // before the later voter can become a candidate too.
  const headStart = Math.min(rank * roundTrip, electionTimeoutMin)

  // On a fast network, `roundTrip` is given as 0, so there is no head start. The turns are therefore also five steps
  // apart, and each is one step long. A step is 5 ms for a timeout of one second: rank 0 then waits 5 to 10 ms, and
  // rank 1 waits 30 to 35 ms.
  const step = electionTimeoutMin / 200
  return [headStart + (1 + 5 * rank) * step, headStart + (2 + 5 * rank) * step]
}

/** Throws a `RangeError` unless the maximum timeout is finite and greater than the minimum. */
export function checkElectionTimeouts(protocol: string, timeouts: ElectionTimeouts): void {
  const [min, max] = electionDelay(timeouts)
  if (!(Number.isFinite(max) && max > min))
    throw new RangeError(`${protocol}: electionTimeoutMax (${max} ms) must exceed electionTimeoutMin (${min} ms)`)
}

/**
 * With slow disks, the election timeout would expire before the votes arrive. So an election gets extra time for this
 * many consecutive disk syncs: one on the candidate, one on the voters, and one to spare.
 */
export const electionSyncs = 3

/** Likewise for a leadership transfer: two syncs for the last log entries, and two for the successor's election. */
export const transferSyncs = 4
