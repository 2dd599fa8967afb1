// Weak subjectivity (Casper §4.1). A node that has been away for long cannot tell the real chain from one that former
// validators have forged. It must be given a recent checkpoint (an epoch and its block, the `root`) by its operator.
// This file decides when a node needs one, and which ones it accepts.
import type { Checkpoint } from '../../chain/index.ts'
import { epochOf } from './duties.ts'
import { lastDecided, type Validator } from './validator.ts'

/** Whether the node's newest block and checkpoint are both more than `absenceMax` epochs old. */
export function wasAwayTooLong(node: Validator): boolean {
  const { state, chain, options } = node

  let newest = lastDecided(node).block.slot
  for (const id of state.open) newest = Math.max(newest, chain.tree.get(id)?.block.slot ?? 0)

  const known = Math.max(epochOf(newest, options), state.finalized.epoch)
  return epochOf(state.slot, options) - known > options.absenceMax
}

/** Whether the checkpoint is well-formed, is not in the future, and may be on the branch that the node has decided. */
export function isTrustworthy(node: Validator, { epoch, root }: Checkpoint): boolean {
  const { state, chain, options } = node
  const isWellFormed = Number.isSafeInteger(epoch) && epoch >= 0 && /^[\da-f]{64}$/.test(root)
  if (!isWellFormed || epoch > epochOf(state.slot, options)) return false

  // The tree has only the decided blocks and their descendants.
  if (chain.tree.get(root) !== undefined) return true
  // An unknown block can only descend from the last decided one if its epoch begins after that block.
  return epoch * options.slotsPerEpoch > lastDecided(node).block.slot
}

/** Makes the checkpoint the finalized one, unless the node has already decided a later block. */
export function startFrom(node: Validator, checkpoint: Checkpoint): void {
  const { state, chain, options } = node
  const { block, height } = lastDecided(node)

  // A checkpoint whose block has not arrived is not among the decided ones.
  const isDecided = (chain.tree.get(checkpoint.root)?.height ?? Infinity) < height
  state.finalized = isDecided ? { epoch: Math.ceil(block.slot / options.slotsPerEpoch), root: block.id } : checkpoint
  // The fork choice must start again from the new checkpoint.
  state.candidates = undefined
}
