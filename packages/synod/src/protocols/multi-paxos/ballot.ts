import type { Term } from '../../core/index.ts'
import type { Ballot } from './messages.ts'

// A ballot is a round number and the ID of the member that campaigns in it. A _repair_ (repair.ts) is how a member
// recovers after it has lost journal records, and with them perhaps a promise.

/** Lower than every ballot of a member. */
export const noBallot: Ballot = { round: 0, id: '' }

/** Rounds advance one at a time, except in a repair. A larger step than this must first be known to a quorum. */
export const roundStepMax = 100

/** A repair that cannot ask every peer skips this many rounds, to get past any promise that it has forgotten. */
export const skippedRounds: number = 10 * roundStepMax

/**
 * The lowest ballot of a round, which belongs to no member. A member promises only once per round, so one that has
 * promised this refuses every candidate in the round. It still accepts values from the round's leader.
 */
export function startOfRound(round: Term): Ballot {
  return { round, id: '' }
}

/** Compares by round, then by server ID. Negative if `a` is lower. */
export function compare(a: Ballot, b: Ballot): number {
  if (a.round !== b.round) return a.round - b.round
  if (a.id === b.id) return 0
  return a.id < b.id ? -1 : 1
}

/** Whether two ballots are equal. */
export function isSame(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.id === b.id
}

export function isLower(a: Ballot, b: Ballot): boolean {
  return compare(a, b) < 0
}

export function highest(a: Ballot, b: Ballot): Ballot {
  return isLower(a, b) ? b : a
}
