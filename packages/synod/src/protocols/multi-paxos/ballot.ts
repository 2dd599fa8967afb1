import type { Term } from '../../core/index.ts'
import type { Ballot } from './messages.ts'

// A ballot is a round number together with the ID of the member that campaigns in that round.

/** Lower than every ballot of a member. */
export const noBallot: Ballot = { round: 0, id: '' }

/**
 * Limits how far rounds can jump. Before a candidate campaigns, it asks the members whether they would _support_ a
 * round, as in Raft's PreVote. The limit applies to both steps:
 *
 * 1. A member supports a round at most this far above the promise on its disk.
 * 2. The candidate campaigns at most this far above the round that a quorum has supported.
 *
 * This helps a member that has lost journal records, and has forgotten its promise. If the highest promise in a quorum
 * is in round 7, no candidate of an ordinary election can have been beyond round 207.
 */
export const roundStepMax = 100

/**
 * If a member has forgotten its promise, it makes the cluster skip this many rounds. That is well above twice
 * `roundStepMax`, so the new round is beyond the forgotten promise.
 */
export const skippedRounds: number = 10 * roundStepMax

/**
 * The lowest ballot of a round, which belongs to no member. A member promises only once per round, so one that has
 * promised this refuses every candidate in the round. It still accepts values from whoever wins the round, because the
 * winner's ballot is higher than this one.
 */
export function startOfRound(round: Term): Ballot {
  return { round, id: '' }
}

/** Compares by round, then by member ID. Negative if `a` is lower. */
export function compare(a: Ballot, b: Ballot): number {
  if (a.round !== b.round) return a.round - b.round
  if (a.id === b.id) return 0
  return a.id < b.id ? -1 : 1
}

/** Whether two ballots are equal. */
export function isSame(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.id === b.id
}

/** Whether two ballots belong to different candidates of one round. A `startOfRound` belongs to no candidate. */
export function areRivals(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.id !== b.id && a.id !== '' && b.id !== ''
}

export function isLower(a: Ballot, b: Ballot): boolean {
  return compare(a, b) < 0
}

export function highest(a: Ballot, b: Ballot): Ballot {
  return isLower(a, b) ? b : a
}
