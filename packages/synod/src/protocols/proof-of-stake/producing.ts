import { ownSigner } from '../../chain/index.ts'
import { proofOfStakeBlocks } from './block.ts'
import { branchAtSlot, canContain, hasStake, type Branch } from './branch.ts'
import { leaderAt } from './duties.ts'
import { entryOf, type Validator } from './validator.ts'
import type { Vote } from './vote.ts'
import { votesFrom } from './received-votes.ts'

// Time is divided into slots, and each slot has one leader that may produce a block. A fixed number of slots form an
// epoch. Its checkpoint is the block in its first slot or, if that slot is empty, the last block before it. Validators
// vote for a checkpoint (the vote's `target`) once per epoch, and blocks carry those votes.

/**
 * Produces the block for the current time slot if this validator is the slot's leader, unless it already did so before
 * a restart.
 */
export function produce(node: Validator): void {
  const { state, env, options, chain } = node
  const { slot } = state
  const parent = entryOf(node, chain.head)
  // The genesis block's ID identifies the blockchain. It seeds the draw of leaders, and is signed with each block.
  const genesisId = state.ledger.chain
  const isLeader = leaderAt(slot, genesisId, options) === env.self && hasStake(parent, env.self)
  const isAfterParent = slot > parent.block.slot
  const hasProduced = state.producedSlots?.[slot] === true
  if (!isLeader || !isAfterParent || hasProduced) return

  // A `Branch` has the stakes and votes as of some block. Compute it for the new block, which has no ID yet. If epochs
  // have ended since the parent, we may have lost our stake for not voting, so check the stake again.
  const branch = branchAtSlot({ id: '', slot }, parent, options)
  if (!hasStake(branch, env.self)) return

  recordProduced(node, slot)
  env.persist({ type: 'produced', slot })

  // Include the evidence against validators that still have stake to lose: pairs of conflicting votes (`proofs`), and
  // pairs of blocks for one slot (`equivocations`). A validator can be punished only once, so a proof takes precedence.
  const proofs = Object.values(state.proofs).filter(([{ validator }]) => hasStake(branch, validator))
  const equivocations = Object.values(state.equivocations).filter(
    (equivocation) => hasStake(branch, equivocation.producer) && !(equivocation.producer in state.proofs),
  )

  const payments = state.pool.payments.slice(0, options.paymentsMax)
  const votes = votesFor(node, branch)
  const content = { parent: chain.head, producer: env.self, slot, payments, votes, proofs, equivocations }
  const block = proofOfStakeBlocks.sign(genesisId, content, ownSigner(env))

  // If the block left before the `produced` record was durable, we could crash, forget the block, and sign a second one
  // for this slot. So we send it to ourselves first: `send` waits for the disk, and we broadcast the block on receipt.
  env.send(env.self, { type: 'blocks', blocks: [block], wanted: block.id })
}

/**
 * Notes a slot in which this validator has produced a block. The latest slot alone would not prevent signing twice,
 * because a corrected clock can return to earlier slots. So all of them are kept.
 */
export function recordProduced({ state }: Validator, slot: number): void {
  state.produced = slot
  state.producedSlots ??= {}
  state.producedSlots[slot] = true
}

/** The known votes that the branch does not contain yet: one for each validator and epoch. */
function votesFor({ state }: Validator, branch: Branch): Vote[] {
  // A block takes the stake of the guilty validators before it counts its votes. A vote by one of them would then be a
  // vote without stake, which makes the block invalid.
  const guilty = new Set([...Object.keys(state.proofs), ...Object.keys(state.equivocations)])

  const chosen: Vote[] = []
  // A block may include only votes for the previous epoch and the current one.
  const [previousCheckpoint] = branch.checkpoints
  const recent = Object.values(state.votes).flatMap((votes) => votesFrom(votes, previousCheckpoint.epoch))
  for (const vote of recent) {
    const { validator, target } = vote
    const isSecond = chosen.some((other) => other.validator === validator && other.target.epoch === target.epoch)
    if (!guilty.has(validator) && !isSecond && canContain(branch, vote)) chosen.push(vote)
  }
  return chosen
}
