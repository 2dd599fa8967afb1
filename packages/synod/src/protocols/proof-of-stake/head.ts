import { above, finalize, followBest, reportAdopted, type BlockId } from '../../chain/index.ts'
import { bestHead } from './candidates.ts'
import { withVotesCounted } from './tally.ts'
import { forgetFutureTimes, isInFuture } from './clock.ts'
import { entryOf, hasFinalizedBlock, lastDecided, type Validator } from './validator.ts'

// Keeps the node's chain up to date. The "head" is the last block of the branch that the node follows.
//
// Time is divided into slots, which are grouped into epochs. A checkpoint names an epoch, and the ID of the block at
// which it begins (its `root`). A block becomes final in two steps. First, the validators' votes "finalize" a
// checkpoint. Then the node "decides" the blocks up to its root, and removes the branches that conflict with them.
//
// `state.open` lists the blocks that are not decided yet. `state.candidates` is the fork choice's cache of those
// blocks. Whenever a block is removed, the cache must be set to undefined, and the fork choice then rebuilds it.

/** Switches to the heaviest branch, and decides its finalized blocks. Called for each new block and each slot. */
export function updateHead(node: Validator): void {
  followHeaviestBranch(node)
  if (hasFinalizedBlock(node)) advanceFinality(node)
}

function followHeaviestBranch(node: Validator): void {
  const { chain, state } = node
  for (;;) {
    // `bestHead` is the fork choice: from the latest justified checkpoint, it follows the branch with the most stake
    // behind it. It needs the block of the finalized checkpoint, which may not have arrived if an operator has supplied
    // that checkpoint.
    const best = hasFinalizedBlock(node) ? bestHead(node) : lastDecided(node).block.id
    if (best === chain.head) return

    // If the move succeeds, tell the host that the blocks above the height `kept` are new.
    const change = chain.moveTo(best)
    if (change !== undefined) reportAdopted(node, change.kept)
    if (best === chain.head) return

    // The head has not reached `best`. A block's payments are checked only when the head moves onto it, and this move
    // has found an invalid block and removed it. So choose again.
    state.candidates = undefined
  }
}

/** Takes the finalized checkpoint from the head's branch if it is later, and decides the blocks up to it. */
function advanceFinality(node: Validator): void {
  const { chain, state } = node
  // The checkpoint that is finalized on the head's branch, counting the votes of all epochs that have ended by now.
  const { finalized } = withVotesCounted(node, entryOf(node, chain.head))

  // Compare heights first and epochs only in a tie, because an operator may have mistyped the epoch of our checkpoint.
  const heightGain = entryOf(node, finalized.root).height - entryOf(node, state.finalized.root).height
  if (heightGain > 0 || (heightGain === 0 && finalized.epoch > state.finalized.epoch)) state.finalized = finalized

  // Decide the blocks. If `finalize` also removes blocks, it assigns a new array to `state.open`.
  const openBefore = state.open
  finalize(node, state.finalized.root)
  if (state.open !== openBefore) state.candidates = undefined
}

/** A restart restores all stored blocks. This removes again the branches that conflict with the decided blocks. */
export function dropDeadBranches(node: Validator): void {
  const { chain, state } = node
  // Only the descendants of the last decided block, which `above` returns, stay open.
  const open = above(node, lastDecided(node).block.id).map(({ block }) => block.id)

  const alive = new Set([...state.decided, ...open])
  chain.tree.forget(state.open.filter((id) => !alive.has(id)))
  state.open = open
}

/**
 * Removes the blocks that the node accepted while its clock was ahead. Nobody else would follow them, and nothing can
 * be built on them until their slots.
 */
export function dropFutureBlocks(node: Validator): void {
  const { chain, state } = node
  // The node keeps the slot of each producer's newest block, as evidence of the time. This discards the slots that are
  // in the future, and returns whether there were any.
  const hasFutureBlocks = forgetFutureTimes(node)
  if (!hasFutureBlocks) return

  const isFuture = (id: BlockId): boolean => isInFuture(node, chain.tree.get(id)?.block.slot ?? 0)
  const future = new Set(state.open.filter(isFuture))

  // Move the head back before removing the blocks, because the ledger needs them to undo their payments.
  let head = chain.head
  while (future.has(head)) head = entryOf(node, head).block.parent
  // `followBest` moves the chain to the block that its callback chooses.
  followBest(node, () => head)

  chain.tree.forget(future)
  state.open = state.open.filter((id) => !future.has(id))
  state.candidates = undefined
}
