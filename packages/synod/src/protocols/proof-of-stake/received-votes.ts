import { laterVote, tellOthers } from '../../chain/index.ts'
import { isSameBytes, type NodeId } from '../../core/index.ts'
import { epochOf } from './duties.ts'
import type { Validator } from './validator.ts'
import { isOffence, isSameVote, isSigned, type Vote } from './vote.ts'

// Checks and records the votes of all validators. `state.votes` has each validator's recent ones.
//
// Time is divided into slots, of which `state.slot` is the current one, and a fixed number of slots make an epoch.
//
// A vote links an earlier epoch, its source, to a later one, its target. Two votes by one validator conflict
// (`isOffence`) if they have the same target epoch, or if one link surrounds the other, as epochs 1→4 surround 2→3.
// Such a pair is evidence for "slashing": the validator loses its stake. A vote can serve as evidence for
// `options.evidenceAge` epochs.

/** Handles a vote, and relays it if it is new. */
export function onVote(node: Validator, received: Vote, from: NodeId): void {
  if (acceptVote(node, received)) tellOthers(node, { type: 'vote', vote: received }, from)
}

/**
 * Validates and records a vote from a message or block, running the cheapest checks first. Returns false if the vote is
 * ignored.
 */
export function acceptVote(node: Validator, received: Vote): boolean {
  const { state, options, env } = node
  // Accept votes from the oldest epoch that can serve as evidence up to the next epoch, whose age is -1.
  const age = epochOf(state.slot, options) - received.target.epoch
  if (age < -1 || age > options.evidenceAge) return false

  // `state.proofs` holds the validators against which we already have evidence. Their votes no longer matter.
  const isValidator = (options.genesis.stakes[received.validator] ?? 0) > 0
  if (!isValidator || received.validator in state.proofs) return false

  // A signature also covers the ID of the chain, so a vote from another chain is invalid here.
  if (isKnown(node, received) || !isSigned(state.ledger.chain, received, env)) return false
  return recordVote(node, received)
}

/** Whether the node has already verified this vote with this signature. */
export function isKnown({ state }: Validator, received: Vote): boolean {
  const votes = state.votes[received.validator] ?? []
  const known = votes[positionOf(votes, received.target.epoch)]
  return known !== undefined && isSameVote(known, received) && isSameBytes(known.signature, received.signature)
}

/** Records a vote, and slashing evidence if it conflicts with an earlier one. Returns false for a duplicate. */
export function recordVote({ state, options }: Validator, received: Vote): boolean {
  const { validator, head, target } = received
  const votes = state.votes[validator] ?? []
  const position = positionOf(votes, target.epoch)

  // The recorded votes are sorted by target. As long as none conflict, their sources are sorted too. So a new vote that
  // conflicts with any of them also conflicts with the one just before or just after its own position.
  const neighbors = votes.slice(Math.max(0, position - 1), position + 1)
  if (neighbors.some((other) => isSameVote(received, other))) return false
  const contradicted = neighbors.find((other) => isOffence([other, received]))
  if (contradicted !== undefined) state.proofs[validator] = [contradicted, received]

  // Insert the vote, and drop those that are too old to serve as evidence. `forgetOldVotes` alone would not be enough,
  // because it does not run while a restart replays the votes of all epochs. The age is measured from the new vote.
  // Its target may be one epoch ahead of the current one, so one more epoch is kept.
  const oldestEpoch = target.epoch - options.evidenceAge - 1
  const recent = votesFrom(votes.toSpliced(position, 0, received), oldestEpoch)
  state.votes[validator] = recent

  // A vote also names the last block of the chain that its validator follows (`head`). When the node chooses between
  // forks, it counts only the head in each validator's latest vote.
  state.latest[validator] = laterVote(state.latest[validator], { root: head, targetEpoch: target.epoch })
  return true
}

/** Discards votes that are too old to serve as slashing evidence. */
export function forgetOldVotes({ state, options }: Validator): void {
  const oldest = epochOf(state.slot, options) - options.evidenceAge
  for (const [validator, votes] of Object.entries(state.votes)) state.votes[validator] = votesFrom(votes, oldest)
}

/** The votes whose target is this epoch or a later one. `votes` must be ordered by target. */
export function votesFrom(votes: readonly Vote[], epoch: number): readonly Vote[] {
  const position = positionOf(votes, epoch)
  return position === 0 ? votes : votes.slice(position)
}

/** The number of votes whose target is before this epoch, by binary search. `votes` must be ordered by target. */
export function positionOf(votes: readonly Vote[], epoch: number): number {
  let low = 0
  let high = votes.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((votes[middle]?.target.epoch ?? epoch) < epoch) low = middle + 1
    else high = middle
  }
  return low
}
