import { above, finalize, followBest, type BlockId } from '../../chain/index.ts'
import { bestHead, withVotesCounted } from './candidates.ts'
import { forgetFutureTimes, isInFuture } from './clock.ts'
import { entryOf, hasFinalizedBlock, lastDecided, type Validator } from './validator.ts'

// Keeps the node's chain up to date. The "head" is the last block of the branch that the node follows. `state.open`
// lists the blocks that are not final yet. `state.candidates` is the fork choice's index of those blocks: it must be
// cleared whenever a block is removed, and is then rebuilt. A checkpoint's `root` is the ID of its block.

/** Switches to the heaviest branch, and decides its finalized blocks. Called for each new block and each slot. */
export function updateHead(node: Validator): void {
  const { chain, state } = node

  // `followBest` asks for a block, tries to make it the head, and asks again until the answer is the current head.
  let chosen: BlockId | undefined
  followBest(node, () => {
    // The previous answer has become the head, so we are done.
    if (chosen === chain.head) return chosen

    // If a previous answer has not become the head, the ledger has rejected a block of its branch and removed it.
    if (chosen !== undefined) state.candidates = undefined

    // An operator can supply a finalized checkpoint whose block has not arrived. Until it does, no branch can win.
    chosen = hasFinalizedBlock(node) ? bestHead(node) : lastDecided(node).block.id
    return chosen
  })

  if (hasFinalizedBlock(node)) advanceFinality(node)
}

/** Takes the finalized checkpoint from the head's branch if it is later, and decides the blocks up to it. */
function advanceFinality(node: Validator): void {
  const { chain, state } = node
  const { finalized } = withVotesCounted(node, entryOf(node, chain.head))

  // Compare heights first and epochs only in a tie, because an operator may have mistyped the epoch of our checkpoint.
  const heightGain = entryOf(node, finalized.root).height - entryOf(node, state.finalized.root).height
  if (heightGain > 0 || (heightGain === 0 && finalized.epoch > state.finalized.epoch)) state.finalized = finalized

  // `finalize` replaces the list `state.open` if it removes any blocks.
  const openBefore = state.open
  finalize(node, state.finalized.root)
  if (state.open !== openBefore) state.candidates = undefined
}

/** A restart restores all stored blocks. This removes again the branches that conflict with the decided blocks. */
export function dropDeadBranches(node: Validator): void {
  const { chain, state } = node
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
  const hasFutureBlocks = forgetFutureTimes(node)
  if (!hasFutureBlocks) return

  const isFuture = (id: BlockId): boolean => isInFuture(node, chain.tree.get(id)?.block.slot ?? 0)
  const future = new Set(state.open.filter(isFuture))

  // Move the head back before removing the blocks, because the ledger needs them to undo their payments.
  let head = chain.head
  while (future.has(head)) head = entryOf(node, head).block.parent
  followBest(node, () => head)

  chain.tree.forget(future)
  state.open = state.open.filter((id) => !future.has(id))
  state.candidates = undefined
}
