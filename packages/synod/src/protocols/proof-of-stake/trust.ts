// Weak subjectivity (Casper §4.1). A node that has been away for long cannot tell the real chain from one that former
// validators have forged. It must be given a recent checkpoint (an epoch and its block, the `root`) by its operator.
// This file decides when a node needs one, and which ones it accepts.
//
// Time is divided into slots, which are grouped into epochs. A block is "decided" once the node treats it as final.
import type { Checkpoint } from '../../chain/index.ts'
import { epochOf } from './duties.ts'
import { lastDecided, type Validator } from './validator.ts'

/** A block's ID is a hash of 64 lowercase hexadecimal digits. */
const blockIdPattern = /^[\da-f]{64}$/

/** Whether the node's newest block and checkpoint are both more than `absenceMax` epochs old. */
export function wasAwayTooLong(node: Validator): boolean {
  const { state, chain, options } = node

  // The newest block is the last decided one, or one of the "open" blocks, which are not final yet.
  let newestSlot = lastDecided(node).block.slot
  for (const id of state.open) newestSlot = Math.max(newestSlot, chain.tree.get(id)?.block.slot ?? 0)

  const newestEpoch = Math.max(epochOf(newestSlot, options), state.finalized.epoch)
  return epochOf(state.slot, options) - newestEpoch > options.absenceMax
}

/** Whether the checkpoint is well-formed, is not in the future, and may be on the branch that the node has decided. */
export function isTrustworthy(node: Validator, { epoch, root }: Checkpoint): boolean {
  const { state, chain, options } = node
  const isWellFormed = Number.isSafeInteger(epoch) && epoch >= 0 && blockIdPattern.test(root)
  if (!isWellFormed || epoch > epochOf(state.slot, options)) return false

  // The tree has only the decided blocks and their descendants, so none of its blocks conflicts with a decided one.
  if (chain.tree.get(root) !== undefined) return true
  // An unknown block can only descend from the last decided one if its epoch begins after that block.
  return epoch * options.slotsPerEpoch > lastDecided(node).block.slot
}

/** Makes the checkpoint the finalized one, unless the node has already decided a later block. */
export function resumeFromCheckpoint(node: Validator, checkpoint: Checkpoint): void {
  const { state, chain, options } = node
  const { block, height } = lastDecided(node)

  // A checkpoint whose block has not arrived is not among the decided ones, so its height counts as infinite.
  const isOvertaken = (chain.tree.get(checkpoint.root)?.height ?? Infinity) < height
  // In that case, use the last decided block, as the checkpoint of the first epoch that begins at or after its slot.
  state.finalized = isOvertaken ? { epoch: Math.ceil(block.slot / options.slotsPerEpoch), root: block.id } : checkpoint

  // `candidates` caches the blocks among which the node chooses its head. It must be rebuilt from the new checkpoint.
  state.candidates = undefined
}
