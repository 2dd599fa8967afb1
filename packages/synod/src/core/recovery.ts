import type { NodeId, Term } from './contract.ts'
import type { Electorate, VoteResult } from './quorum.ts'

// If a majority of the members lose records, for example because their disks are reverted to older copies, an ordinary
// election is no longer safe. The cluster can then continue through a _recovery election_, which needs every voter.
//
// Writes may be lost at that point, and the log should show where. So terms are divided into _generations_ of a billion
// each. Ordinary elections stay within a generation, and a recovery election jumps to the start of the next one.
// "A reverted majority" in Raft's README explains why this is safe.

/** Ordinary elections never use up this many terms. */
const termsPerGeneration = 1_000_000_000

/** The generation is 0 until the cluster's first recovery election. */
export function generationOf(term: Term): number {
  return Math.floor(term / termsPerGeneration)
}

/** Whether this is the term of a recovery election: the first term of any generation but generation 0. */
export function isRecoveryTerm(term: Term): boolean {
  return term > 0 && term % termsPerGeneration === 0
}

/** The term for the next recovery election: the first one of the next generation. */
export function recoveryTermAfter(term: Term): Term {
  return (generationOf(term) + 1) * termsPerGeneration
}

/**
 * The outcome of a recovery election, which must be won unanimously. `electorates` has the voters of each membership
 * that takes part, including the old (`outgoing`) voters of a change in progress. `votes` has the responses so far.
 */
export function unanimousResult(
  electorates: readonly Electorate[],
  votes: Readonly<Record<NodeId, boolean>>,
): VoteResult {
  const electors = electorates.flatMap(({ voters, outgoing }) => [...voters, ...outgoing])
  if (electors.some((id) => votes[id] === false)) return 'lost'
  return electors.every((id) => votes[id] === true) ? 'won' : 'pending'
}
