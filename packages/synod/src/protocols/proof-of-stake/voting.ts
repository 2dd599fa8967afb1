import { judgeVote, laterVote, tellOthers } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import { branchIn, hasStake } from './branch.ts'
import { epochOf, votingSlot } from './duties.ts'
import type { Validator } from './validator.ts'
import { isOffence, isSameVote, isSigned, signVote, spanOf, type Vote } from './vote.ts'

/** Votes once per epoch, and resends the vote in later slots in case it was lost. */
export function vote(node: Validator): void {
  const { state, env, options, chain } = node
  const epoch = epochOf(state.slot, options)
  const last = state.signed.at(-1)
  if (last?.target.epoch === epoch) return resend(node, last)
  const entry = present(chain.tree.get(chain.head), 'the head is in the tree')
  const branch = branchIn(epoch, entry, chain.head, options)
  const [, target] = branch.checkpoints
  const source = present(branch.justified.at(-1), 'the finalized checkpoint is justified')
  const from = votingSlot(env.self, epoch, options)
  if (from === undefined || state.slot < from || target.epoch !== epoch || source.epoch >= epoch) return
  if (!hasStake(branch, env.self)) return
  const content = { validator: env.self, source, target, head: chain.head }
  // Slashing protection: never sign a vote that conflicts with an earlier one.
  if (judgeVote(spanOf(content), state.signed.map(spanOf)) !== 'ok') return
  const signed = signVote(state.ledger.chain, content, env)
  state.signed.push(signed)
  env.persist({ type: 'signed', vote: signed })
  // Send the vote to ourselves, so that it is broadcast only after it is durable.
  env.send(env.self, { type: 'vote', vote: signed })
}

/** Uses `send` rather than `sendAhead`, because the vote may not be durable yet. */
function resend({ env, nodes }: Validator, last: Vote): void {
  for (const id of nodes) if (id !== env.self) env.send(id, { type: 'vote', vote: last })
}

/** Handles a vote, and relays it if it is new. */
export function onVote(node: Validator, one: Vote, from: NodeId): void {
  if (acceptVote(node, one)) tellOthers(node, { type: 'vote', vote: one }, from)
}

/**
 * Validates and records a vote from a message or block, running the cheapest checks first. Returns false if the vote is
 * ignored.
 */
export function acceptVote(node: Validator, one: Vote): boolean {
  const { state, options, env } = node
  const age = epochOf(state.slot, options) - one.target.epoch
  const isValidator = (options.genesis.stakes[one.validator] ?? 0) > 0
  if (age < -1 || age > options.evidenceAge || !isValidator || one.validator in state.proofs) return false
  if (isKnown(node, one) || !isSigned(state.ledger.chain, one, env)) return false
  return recordVote(node, one)
}

/** Whether the node has already verified this vote with this signature. */
export function isKnown({ state }: Pick<Validator, 'state'>, one: Vote): boolean {
  const known = state.votes[one.validator]?.findLast((other) => isSameVote(one, other))
  return (
    known !== undefined &&
    known.signature.length === one.signature.length &&
    known.signature.every((byte, i) => byte === one.signature[i])
  )
}

/** Records a vote, and slashing evidence if it conflicts with an earlier one. Returns false for a duplicate. */
export function recordVote({ state }: Pick<Validator, 'state'>, one: Vote): boolean {
  const { validator, head, target } = one
  const before = state.votes[validator] ?? []
  if (before.some((other) => isSameVote(one, other))) return false
  const contradicted = before.find((other) => isOffence([other, one]))
  if (contradicted !== undefined) state.proofs[validator] = [contradicted, one]
  state.votes[validator] = [...before, one]
  state.latest[validator] = laterVote(state.latest[validator], { root: head, targetEpoch: target.epoch })
  return true
}

/** Discards votes that are too old to serve as slashing evidence. */
export function forgetOldVotes({ state, options }: Validator): void {
  const oldest = epochOf(state.slot, options) - options.evidenceAge
  for (const [validator, votes] of Object.entries(state.votes))
    state.votes[validator] = votes.filter(({ target }) => target.epoch >= oldest)
}
