import { ownSigner } from '../../chain/index.ts'
import { proofOfStakeBlocks } from './block.ts'
import { branchAtSlot, canContain, hasStake, type Branch } from './branch.ts'
import { leaderAt } from './duties.ts'
import { entryOf, type Validator } from './validator.ts'
import type { Vote } from './vote.ts'
import { votesFrom } from './voting.ts'

/**
 * Produces the block for the current time slot if this validator is the slot's leader, unless it already did so before
 * a restart.
 */
export function produce(node: Validator): void {
  const { state, env, options, chain } = node
  const { slot } = state
  const parent = entryOf(node, chain.head)
  // `state.ledger.chain` is the ID of the genesis block. It seeds the draw of leaders, and is signed with each block.
  const isLeader = leaderAt(slot, state.ledger.chain, options) === env.self && hasStake(parent, env.self)
  if (!isLeader || slot <= parent.block.slot || state.producedSlots?.[slot] === true) return

  // Advance the parent's branch to this slot. The new block has no ID yet, so an empty one stands in. If epochs have
  // ended since the parent, we may have lost our stake for not voting, so check it again.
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
  const evidence = { votes: votesFor(node, branch), proofs, equivocations }
  const content = { parent: chain.head, producer: env.self, slot, payments, ...evidence }
  const block = proofOfStakeBlocks.sign(state.ledger.chain, content, ownSigner(env))

  // `send` waits until the record above is durable, and the block is broadcast when it comes back to us. Otherwise we
  // could crash, forget the block, and sign a second one for this slot.
  env.send(env.self, { type: 'blocks', blocks: [block], wanted: block.id })
}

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
  const [previousCheckpoint] = branch.checkpoints
  const recent = Object.values(state.votes).flatMap((votes) => votesFrom(votes, previousCheckpoint.epoch))
  for (const vote of recent) {
    const { validator, target } = vote
    const isSecond = chosen.some((other) => other.validator === validator && other.target.epoch === target.epoch)
    if (!guilty.has(validator) && !isSecond && canContain(branch, vote)) chosen.push(vote)
  }
  return chosen
}
