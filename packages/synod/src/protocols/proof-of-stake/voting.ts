import { judgeVote, ownSigner, laterVote, tellOthers, type Link, type TreeEntry } from '../../chain/index.ts'
import { isSameBytes, type NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchIn, hasStake, latestJustified, type Branch } from './branch.ts'
import { isPlausible } from './clock.ts'
import { epochOf, votingSlot } from './duties.ts'
import type { ProofOfStakeOptions } from './options.ts'
import { entryOf, type Validator } from './validator.ts'
import { isOffence, isSameVote, isSigned, signVote, spanOf, type Vote } from './vote.ts'

// Casting this validator's votes, and recording those of all validators.
//
// Each epoch begins at a block, its checkpoint. A vote names a head, and links the latest checkpoint that two thirds of
// the stake have approved ("justified"), the source, to the current epoch's checkpoint, the target. Two votes by one
// validator conflict if they have the same target epoch, or if one link surrounds the other, as epochs 1→4 surround
// 2→3. Such a pair is evidence for "slashing": the validator loses its stake.
//
// `state.signed` has this validator's own votes, and `state.votes` the recent ones of all validators.

/** Votes once per epoch, and resends the vote in later slots in case it was lost. */
export function vote(node: Validator): void {
  const { state, env, options, chain } = node
  const epoch = epochOf(state.slot, options)
  const last = state.signed.at(-1)
  if (last?.target.epoch === epoch) {
    resend(node, last)
    return
  }

  // Wait for our turn in the epoch. Do not vote if our clock is implausibly far ahead of the other evidence of time.
  const firstSlot = votingSlot(env.self, epoch, options)
  if (firstSlot === undefined || state.slot < firstSlot || !isPlausible(node, state.slot)) return

  const content = voteFor(entryOf(node, chain.head), { validator: env.self, epoch, last }, options)
  if (content === undefined) return

  const signed = signVote(state.ledger.chain, content, ownSigner(env))
  state.signed.push(signed)
  env.persist({ type: 'signed', vote: signed })
  // `send` waits until the record is durable, and the vote is broadcast when it comes back to us. Otherwise we could
  // crash, forget the vote, and cast a conflicting one.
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

  // The head may be from an earlier epoch, so advance its branch to this one. Each epoch that ends on the way may
  // justify a checkpoint, and may cost us stake if we did not vote in it.
  const branch = branchIn(epoch, head, head.block.id, options)
  const [, target] = branch.checkpoints
  const source = latestJustified(branch)
  if (target.epoch !== epoch || source.epoch >= epoch || !hasStake(branch, validator)) return undefined

  const content = { validator, source, target, head: head.block.id }
  if (last === undefined) return content

  // Never cast a vote that conflicts with one of our own. It is enough to check the last one. The new vote has a later
  // target than all earlier votes, so it could conflict only by surrounding one, that is, by having an earlier source.
  // And the last vote has the latest source of them all, or it would have surrounded another itself.
  const isSafe = last.target.epoch < epoch && judgeVote(spanOf(content), [spanOf(last)]) === 'ok'
  return isSafe ? content : undefined
}

/**
 * Restores a vote that this validator has signed. The votes are kept sorted by target epoch, because a journal that an
 * earlier release (build 467ed4c1) has written may hold them out of order.
 */
export function restoreSigned(node: Validator, ownVote: Vote): void {
  const { signed } = node.state
  signed.splice(positionOf(signed, ownVote.target.epoch), 0, ownVote)
  recordVote(node, ownVote)
}

/** Uses `send`, which waits for the disk, because the record of the vote may not be durable yet. */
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
  // Accept votes from the oldest epoch that can serve as evidence up to the next epoch, whose age is -1.
  const age = epochOf(state.slot, options) - received.target.epoch
  if (age < -1 || age > options.evidenceAge) return false

  // `state.proofs` holds the validators against which we already have evidence. Their votes no longer matter.
  const isValidator = (options.genesis.stakes[received.validator] ?? 0) > 0
  if (!isValidator || received.validator in state.proofs) return false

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
  // because it does not run while a restart replays the votes of all epochs. The age is measured from the new vote,
  // whose target may be one epoch ahead of the current one.
  const oldestEpoch = target.epoch - options.evidenceAge - 1
  const recent = votesFrom(votes.toSpliced(position, 0, received), oldestEpoch)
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
