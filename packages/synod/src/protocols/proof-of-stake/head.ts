import { above, finalize, followBest, type BlockId } from '../../chain/index.ts'
import { bestHead, withVotesCounted } from './candidates.ts'
import { forgetFutureTimes, isInFuture } from './clock.ts'
import { entryOf, hasFinalizedBlock, lastDecided, type Validator } from './validator.ts'

/** Switches to the heaviest branch, and decides its finalized blocks. Called for each new block and each slot. */
export function follow(node: Validator): void {
  const { chain, state } = node

  let chosen: BlockId | undefined
  followBest(node, () => {
    if (chosen === chain.head) return chosen
    // The ledger has rejected a block of the chosen branch, which removed it from the tree.
    if (chosen !== undefined) state.candidates = undefined
    chosen = hasFinalizedBlock(node) ? bestHead(node) : lastDecided(node).block.id
    return chosen
  })

  if (hasFinalizedBlock(node)) advanceFinality(node)
}

/** Takes the finalized checkpoint from the head's branch if it is later, and decides the blocks up to it. */
function advanceFinality(node: Validator): void {
  const { chain, state } = node
  const { finalized } = withVotesCounted(node, entryOf(node, chain.head))

  // Heights decide, because the epoch of a trusted checkpoint may be mistyped.
  const gain = entryOf(node, finalized.root).height - entryOf(node, state.finalized.root).height
  if (gain > 0 || (gain === 0 && finalized.epoch > state.finalized.epoch)) state.finalized = finalized

  // If finalizing has pruned the open blocks, the index of the fork choice must be rebuilt.
  const { open } = state
  finalize(node, state.finalized.root)
  if (state.open !== open) state.candidates = undefined
}

/** Removes the restored branches that conflict with the decided blocks. The journal still has them. */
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
  if (!forgetFutureTimes(node)) return

  const isFuture = (id: BlockId): boolean => isInFuture(node, chain.tree.get(id)?.block.slot ?? 0)
  const future = new Set(state.open.filter(isFuture))

  // The ledger needs the blocks to undo them, so move the head first.
  let head = chain.head
  while (future.has(head)) head = entryOf(node, head).block.parent
  followBest(node, () => head)

  chain.tree.forget(future)
  state.open = state.open.filter((id) => !future.has(id))
  state.candidates = undefined
}
