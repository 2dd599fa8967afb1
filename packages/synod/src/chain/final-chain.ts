import { assert } from '../core/index.ts'
import { decideUpTo, reportAdopted, type ChainNode, type ChainNodeState } from './chain-node.ts'
import type { BlockId, TreeEntry } from './block-tree.ts'
import type { ChainBlock } from './chain.ts'

// In a chain with finality, some blocks become final: the node will never follow a branch that lacks them. The branch
// that the node follows is the "main chain". When a block becomes final, the node does two things:
//
// 1. It decides the main chain up to that block, which means that it reports those blocks to its host.
// 2. It prunes its tree of blocks, by discarding all branches that fork off below that block.
//
//     genesis ← a ← b ← c      If b becomes final, a and b are decided, and x is discarded.
//               ↑   ↑          c and y stay "open", because either may still become final.
//               x   y

/** The state of a node in a chain with finality, where every later chain extends the finalized blocks. */
export interface FinalChainState<Block, Derived> extends ChainNodeState<Block, Derived> {
  /**
   * The blocks that are not known to be final, parents first. A restart puts all stored blocks into this list, and
   * pruning takes the final ones out again.
   */
  open: BlockId[]
}

export interface FinalChainNode<Block extends ChainBlock, Derived> extends ChainNode<Block, Derived> {
  readonly state: FinalChainState<Block, Derived>
}

/** The descendants of `root` that are not final yet, parents first. */
export function above<Block extends ChainBlock, Derived>(
  { state, chain }: FinalChainNode<Block, Derived>,
  root: BlockId,
): TreeEntry<Block, Derived>[] {
  // `state.open` lists parents first, so one pass is enough: a block is a descendant if its parent has been found.
  const found = new Set([root])
  const descendants: TreeEntry<Block, Derived>[] = []

  for (const id of state.open) {
    const entry = chain.tree.get(id)
    if (entry === undefined || !found.has(entry.block.parent)) continue
    found.add(id)
    descendants.push(entry)
  }
  return descendants
}

/**
 * Moves the head (the newest block of the main chain) to the block that `choose` returns, and repeats until it returns
 * the current head or undefined. A block on the chosen branch may turn out to be invalid when its transactions are
 * applied. That block then leaves the tree, so the next choice is a different one.
 */
export function followBest<Block extends ChainBlock, Derived>(
  node: FinalChainNode<Block, Derived>,
  choose: () => BlockId | undefined,
): void {
  const { chain } = node
  for (let head = choose(); head !== undefined && head !== chain.head; head = choose()) {
    // If the ledger has rejected a final block, that block has left the tree, and `choose` would return it forever.
    assert(chain.tree.get(head) !== undefined, 'the final blocks are valid with this `reward` and `maturity`')

    const change = chain.moveTo(head)
    // Tell the host of the new blocks above `kept`, the height up to which the main chain is unchanged.
    if (change !== undefined) reportAdopted(node, change.kept)
  }
}

/**
 * Decides the main chain's blocks up to `final`, and prunes conflicting branches. Does nothing if `final` is not on the
 * main chain.
 */
export function finalize<Block extends ChainBlock, Derived>(
  node: FinalChainNode<Block, Derived>,
  final: BlockId,
): void {
  const { state, chain } = node
  const height = chain.tree.get(final)?.height ?? 0
  // `chain.at` returns the main chain's block at a height.
  if (chain.at(height) !== final) return
  decideUpTo(node, height)

  // If even the oldest open block is higher than `final`, an earlier call has already pruned the tree. It would not be
  // enough to ask whether `final` was decided before: after a restart it may be decided, and yet be in `state.open`.
  const [oldest] = state.open
  const isPruned = oldest === undefined || (chain.tree.get(oldest)?.height ?? 0) > height
  if (isPruned) return

  // The descendants of `final` stay open. The main chain up to `final` stays in the tree, and all other blocks go.
  const descendants = new Set(above(node, final).map(({ block }) => block.id))
  const isInMainChain = (id: BlockId): boolean => chain.at(chain.tree.get(id)?.height ?? 0) === id
  chain.tree.forget(state.open.filter((id) => !descendants.has(id) && !isInMainChain(id)))
  state.open = state.open.filter((id) => descendants.has(id))
}
