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

  // An unknown block can descend from the last decided one only if the checkpoint's epoch begins after that block. With
  // four slots per epoch and a last decided block in slot 9, that holds from epoch 3 on, which begins at slot 12.
  return epoch * options.slotsPerEpoch > lastDecided(node).block.slot
}

/**
 * Sets the finalized checkpoint, which every branch that the node adopts must agree with. `checkpoint` is the stored
 * one at startup, or one that the operator has named.
 */
export function resumeFromCheckpoint(node: Validator, checkpoint: Checkpoint): void {
  const { state, chain, options } = node
  const { block: decidedBlock, height: decidedHeight } = lastDecided(node)

  // The node may already have decided a later block than the checkpoint's. If the checkpoint's block has not arrived,
  // it is still ahead, so its height counts as infinite.
  const isOvertaken = (chain.tree.get(checkpoint.root)?.height ?? Infinity) < decidedHeight

  // The last decided block replaces an overtaken checkpoint, with the first epoch that begins at or after its slot.
  state.finalized = isOvertaken
    ? { epoch: Math.ceil(decidedBlock.slot / options.slotsPerEpoch), root: decidedBlock.id }
    : checkpoint

  // `candidates` caches the blocks among which the node chooses its head. It must be rebuilt from the new checkpoint.
  state.candidates = undefined
}
