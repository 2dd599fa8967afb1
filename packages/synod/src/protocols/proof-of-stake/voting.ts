import { judgeVote, ownSigner, type Link, type TreeEntry } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchIn, hasStake, latestJustified, type Branch } from './branch.ts'
import { isPlausible } from './clock.ts'
import { epochOf, votingSlot } from './duties.ts'
import type { ProofOfStakeOptions } from './options.ts'
import { positionOf, recordVote } from './received-votes.ts'
import { entryOf, type Validator } from './validator.ts'
import { signVote, spanOf, type Vote } from './vote.ts'

// Casts this validator's votes, which it keeps in `state.signed`.
//
// Time is divided into slots, and slots are grouped into epochs. Each epoch begins at a block, its _checkpoint_. A
// checkpoint is _justified_ once two thirds of the stake have voted for it. A vote names three blocks:
//
// - `head`: the last block of the chain that the validator follows.
// - `source`: the latest justified checkpoint.
// - `target`: the current epoch's checkpoint.
//
// Two votes by one validator conflict if they have the same target epoch, or if one surrounds the other, as a vote from
// epoch 1 to 4 surrounds one from 2 to 3. Such a pair would cost the validator its stake.

/** Votes once per epoch, and resends the vote in later slots in case it was lost. */
export function vote(node: Validator): void {
  const { state, env, options, chain } = node
  const epoch = epochOf(state.slot, options)
  const last = state.signed.at(-1)
  if (last?.target.epoch === epoch) {
    resend(node, last)
    return
  }

  // Validators take turns within the epoch, so wait for our slot. `state.slot` comes from the wall clock. Do not vote
  // if it is far beyond the last slot that has certainly begun: a vote for a distant epoch would surround later ones.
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

  // A _branch_ is the result of a chain's blocks: the stakes and the justified checkpoints. The head may be from an
  // earlier epoch, so advance its branch to this one. Each epoch that ends on the way may justify a checkpoint, and may
  // cost us stake if we did not vote in it.
  const branch = branchIn(epoch, head, head.block.id, options)
  // A branch has the checkpoints of its previous and its current epoch.
  const [, target] = branch.checkpoints
  const source = latestJustified(branch)
  if (target.epoch !== epoch || source.epoch >= epoch || !hasStake(branch, validator)) return undefined

  const content = { validator, source, target, head: head.block.id }
  if (last === undefined) return content

  // Never cast a vote that conflicts with one of our own. It is enough to check the last one. The new vote has a later
  // target than all earlier votes, so it could conflict only by surrounding one, that is, by having an earlier source.
  // And the last vote has the latest source of them all, or it would have surrounded another itself.
  //
  // `judgeVote` looks for a conflict with the listed votes, and `spanOf` reduces a vote to what it compares.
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
