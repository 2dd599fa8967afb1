import type { NodeId, Term } from './contract.ts'
import type { Electorate, VoteResult } from './quorum.ts'

// A cluster that has lost a majority's records can continue through a recovery election, which needs every voter. That
// election skips to the next generation of terms, so the log itself shows where writes may have been lost. "A reverted
// majority" in Raft's README has the argument.

/** Ordinary elections never use up this many terms. */
const termsPerGeneration = 1_000_000_000

/** The generation is 0 until the cluster's first recovery election. */
export function generationOf(term: Term): number {
  return Math.floor(term / termsPerGeneration)
}

/** Whether only a recovery election can use this term. It is the first one of its generation. */
export function isRecoveryTerm(term: Term): boolean {
  return term > 0 && term % termsPerGeneration === 0
}

/** The term for the next recovery election: the first one of the next generation. */
export function recoveryTermAfter(term: Term): Term {
  return (generationOf(term) + 1) * termsPerGeneration
}

/** The outcome of a recovery election. `votes` has those voters that have responded. */
export function unanimousResult(
  electorates: readonly Electorate[],
  votes: Readonly<Record<NodeId, boolean>>,
): VoteResult {
  const electors = electorates.flatMap(({ voters, outgoing }) => [...voters, ...outgoing])
  if (electors.some((id) => votes[id] === false)) return 'lost'
  return electors.every((id) => votes[id] === true) ? 'won' : 'pending'
}
