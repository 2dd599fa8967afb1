import type { BlockId, Checkpoint, TreeEntry } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchIn, latestJustified, totalOf, type Branch } from './branch.ts'
import { epochOf } from './duties.ts'
import type { Candidates } from './state.ts'
import { tipsOf } from './strands.ts'
import { entryOf, type Validator } from './validator.ts'

// Gathers the inputs of the fork choice, which decides the branch that a validator follows: the latest justified
// checkpoint, and the weight of each vote.
//
// Time is divided into "slots" with at most one block each, and slots are grouped into "epochs". An epoch's
// "checkpoint" is the block at which the epoch begins, and its `root` is that block's ID. A checkpoint is "justified"
// once two thirds of the stake have voted for it.
//
// The "candidates" are the blocks that the fork choice searches, and a "tip" is one without children. A block's entry
// in the tree has the stakes and checkpoints of the branch that ends in that block.

/**
 * Votes are counted when an epoch ends. Those in a block of epoch 5 count at the end of epoch 5, and can still count at
 * the end of epoch 6. So all of them have been counted once epoch 7 has begun, which is two after the block's own.
 */
export const epochsToCount = 2

/**
 * Returns the state of the branch that ends in this block, with the votes of all epochs that have ended counted. The
 * entry itself has only the counts as of the block's own slot.
 */
export function withVotesCounted({ state, options }: Validator, entry: TreeEntry<Block, Branch>): Branch {
  // `branchIn` advances the branch to an epoch as if no further block were produced, and counts the votes on the way.
  // Advance it to the epoch of the current slot (`state.slot`), but no further than is needed to count all its votes.
  const fullyCountedEpoch = ownEpochOf(entry) + epochsToCount
  return branchIn(Math.min(epochOf(state.slot, options), fullyCountedEpoch), entry, entry.block.id, options)
}

/** The epoch of the block. */
export function ownEpochOf({ checkpoints }: TreeEntry<Block, Branch>): number {
  // An entry has two checkpoints: [0] is that of the previous epoch, and [1] that of the block's own.
  return checkpoints[1].epoch
}

/** The checkpoints and weights that the fork choice uses. */
export interface Tally {
  /** The latest checkpoint that each tip has justified. */
  readonly tips: ReadonlyMap<BlockId, Checkpoint>
  /** The latest of those checkpoints. */
  readonly justified: Checkpoint
  /** The weight of each validator's vote. */
  readonly stakes: Readonly<Record<NodeId, number>>
  /** Extra weight for the current slot's block, if that block arrived on time. */
  readonly boost: { readonly root: BlockId; readonly weight: number } | undefined
}

export function tallyOf(node: Validator, candidates: Candidates): Tally {
  const { state, options } = node

  // Votes take effect when their epoch ends, even if no later block exists yet.
  const tips = new Map<BlockId, Checkpoint>()
  for (const tip of tipsOf(candidates)) tips.set(tip, latestJustified(withVotesCounted(node, entryOf(node, tip))))
  const justified = [...tips.values()].reduce(laterCheckpoint)

  // Stakes can differ from branch to branch. All votes are weighted by those at the justified checkpoint's block.
  const stakes = { ...entryOf(node, justified.root).stakes }
  // `state.proofs` has the validators that were caught casting conflicting votes. Their votes have no weight.
  for (const validator in state.proofs) stakes[validator] = 0

  // The boost keeps an attacker with a few well-timed votes from splitting the nodes between two branches. It goes to
  // `state.timely`, a block that arrived before the validators voted, and lasts only for that block's slot. Its weight
  // is the fraction `options.boost` of the stake that votes in an average slot.
  const stakePerSlot = totalOf(stakes) / options.slotsPerEpoch
  const boost =
    state.timely?.slot === state.slot ? { root: state.timely.root, weight: stakePerSlot * options.boost } : undefined
  return { tips, justified, stakes, boost }
}

/**
 * The checkpoint of the later epoch. Two branches can justify the same epoch after a long partition: on each branch,
 * the absent validators lose their stake until the others have two thirds. The larger ID then wins, so that all nodes
 * choose the same checkpoint.
 */
function laterCheckpoint(first: Checkpoint, second: Checkpoint): Checkpoint {
  if (first.epoch !== second.epoch) return first.epoch > second.epoch ? first : second
  return first.root > second.root ? first : second
}
