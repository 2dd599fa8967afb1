import { judgeVote, ownSigner, laterVote, tellOthers, type Link, type TreeEntry } from '../../chain/index.ts'
import { isSameBytes, type NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchIn, hasStake, latestJustified, type Branch } from './branch.ts'
import { isPlausible } from './clock.ts'
import { epochOf, votingSlot } from './duties.ts'
import type { ProofOfStakeOptions } from './options.ts'
import { entryOf, type Validator } from './validator.ts'
import { isOffence, isSameVote, isSigned, signVote, spanOf, type Vote } from './vote.ts'

// Casting this validator's votes, and recording those of all validators. A vote names a head, and links a justified
// checkpoint (the source) to the current epoch's checkpoint (the target). Two votes by one validator conflict if they
// have the same target epoch, or if one link surrounds the other. Such a pair is evidence for slashing.

/** Votes once per epoch, and resends the vote in later slots in case it was lost. */
export function vote(node: Validator): void {
  const { state, env, options, chain } = node
  const epoch = epochOf(state.slot, options)
  const last = state.signed.at(-1)
  if (last?.target.epoch === epoch) {
    resend(node, last)
    return
  }

  const firstSlot = votingSlot(env.self, epoch, options)
  if (firstSlot === undefined || state.slot < firstSlot || !isPlausible(node, state.slot)) return

  const content = voteFor(entryOf(node, chain.head), { validator: env.self, epoch, last }, options)
  if (content === undefined) return

  const signed = signVote(state.ledger.chain, content, ownSigner(env))
  state.signed.push(signed)
  env.persist({ type: 'signed', vote: signed })
  // Send the vote to ourselves, so that it is broadcast only after it is durable.
  env.send(env.self, { type: 'vote', vote: signed })
}

/** A validator's turn to vote. */
interface Duty {
  readonly validator: NodeId
  readonly epoch: number
  /** The validator's vote with the latest target. */
  readonly last: (Link & Pick<Vote, 'head'>) | undefined
}

/** The vote that an honest validator with this head casts, or undefined if it must not vote. */
export function voteFor(
  head: TreeEntry<Block, Branch>,
  { validator, epoch, last }: Duty,
  options: ProofOfStakeOptions,
): Omit<Vote, 'signature'> | undefined {
  if (!hasStake(head, validator)) return undefined

  const branch = branchIn(epoch, head, head.block.id, options)
  const [, target] = branch.checkpoints
  const source = latestJustified(branch)
  if (target.epoch !== epoch || source.epoch >= epoch || !hasStake(branch, validator)) return undefined

  const content = { validator, source, target, head: head.block.id }
  if (last === undefined) return content

  // Slashing protection. The last vote also has the latest source, or it would surround an earlier one. So a vote for a
  // later target that does not conflict with it conflicts with none.
  const isSafe = last.target.epoch < epoch && judgeVote(spanOf(content), [spanOf(last)]) === 'ok'
  return isSafe ? content : undefined
}

/**
 * Restores a vote that this validator has signed. The votes are kept sorted by target epoch, because a journal from
 * build 467ed4c1 may hold them out of order.
 */
export function restoreSigned(node: Validator, ownVote: Vote): void {
  const { signed } = node.state
  signed.splice(positionOf(signed, ownVote.target.epoch), 0, ownVote)
  recordVote(node, ownVote)
}

/** Uses `send` rather than `sendAhead`, because the vote may not be durable yet. */
function resend({ env, nodes }: Validator, last: Vote): void {
  for (const id of nodes) if (id !== env.self) env.send(id, { type: 'vote', vote: last })
}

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
  const age = epochOf(state.slot, options) - received.target.epoch
  const isValidator = (options.genesis.stakes[received.validator] ?? 0) > 0
  // An age of -1 is a vote for the next epoch, which is the furthest ahead that is accepted. `state.proofs` holds the
  // validators against which we already have slashing evidence.
  if (age < -1 || age > options.evidenceAge || !isValidator || received.validator in state.proofs) return false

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

  // Among votes that do not conflict, the sources rise with the targets. So only the two neighbors need a check.
  const neighbors = votes.slice(Math.max(0, position - 1), position + 1)
  if (neighbors.some((other) => isSameVote(received, other))) return false
  const contradicted = neighbors.find((other) => isOffence([other, received]))
  if (contradicted !== undefined) state.proofs[validator] = [contradicted, received]

  // A restart replays the votes of all epochs, so old ones must be discarded here too.
  const recent = votesFrom(votes.toSpliced(position, 0, received), target.epoch - options.evidenceAge - 1)
  state.votes[validator] = recent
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
function positionOf(votes: readonly Vote[], epoch: number): number {
  let low = 0
  let high = votes.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((votes[middle]?.target.epoch ?? epoch) < epoch) low = middle + 1
    else high = middle
  }
  return low
}
