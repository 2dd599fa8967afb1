import { ownSigner } from '../../chain/index.ts'
import { proofOfStakeBlocks } from './block.ts'
import { branchFor, canContain, hasStake, type Branch } from './branch.ts'
import { leaderAt } from './duties.ts'
import { entryOf, type Validator } from './validator.ts'
import type { Vote } from './vote.ts'
import { votesFrom } from './voting.ts'

/** Produces the slot's block if this validator is its leader, unless it already did so before a restart. */
export function produce(node: Validator): void {
  const { state, env, options, chain } = node
  const { slot } = state
  const parent = entryOf(node, chain.head)
  const isLeader = leaderAt(slot, state.ledger.chain, options) === env.self && hasStake(parent, env.self)
  if (!isLeader || slot <= parent.block.slot || state.producedSlots?.[slot] === true) return

  const branch = branchFor({ id: '', slot }, parent, options)
  if (!hasStake(branch, env.self)) return

  recordProduced(node, slot)
  env.persist({ type: 'produced', slot })

  const proofs = Object.values(state.proofs).filter(([{ validator }]) => hasStake(branch, validator))
  // A validator can be slashed only once, so include only one kind of evidence against it.
  const equivocations = Object.values(state.equivocations).filter(
    (equivocation) => hasStake(branch, equivocation.producer) && !(equivocation.producer in state.proofs),
  )

  const payments = state.pool.payments.slice(0, options.paymentsMax)
  const evidence = { votes: votesFor(node, branch), proofs, equivocations }
  const content = { parent: chain.head, producer: env.self, slot, payments, ...evidence }
  const block = proofOfStakeBlocks.sign(state.ledger.chain, content, ownSigner(env))
  // Send the block to ourselves, so that it is broadcast only after the slot is durable.
  env.send(env.self, { type: 'blocks', blocks: [block], wanted: block.id })
}

export function recordProduced({ state }: Validator, slot: number): void {
  state.produced = slot
  state.producedSlots ??= {}
  state.producedSlots[slot] = true
}

/** The known votes that the branch does not contain yet: one for each validator and epoch. */
function votesFor({ state }: Validator, branch: Branch): Vote[] {
  // Slashing is applied before votes, so a vote by a validator that this block slashes would make the block invalid.
  const guilty = new Set([...Object.keys(state.proofs), ...Object.keys(state.equivocations)])

  const chosen: Vote[] = []
  const recent = Object.values(state.votes).flatMap((votes) => votesFrom(votes, branch.checkpoints[0].epoch))
  for (const vote of recent) {
    const { validator, target } = vote
    const isSecond = chosen.some((other) => other.validator === validator && other.target.epoch === target.epoch)
    if (!guilty.has(validator) && !isSecond && canContain(branch, vote)) chosen.push(vote)
  }
  return chosen
}
