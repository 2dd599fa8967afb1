import {
  above,
  compareBranches,
  finalize,
  followBest,
  longestAboveIrreversible,
  type BlockId,
} from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { rankOf } from './branch.ts'
import { entryOf, type Entry, type Node } from './node.ts'
import { forgetIrreversibleChoices } from './voting.ts'

// The fork choice: which branch a node follows. The last block of that branch is the node's "head", and `chain.at`
// returns the ID of the branch's block at a height. An `Entry` is a block in the tree, with the state of its branch.
//
// A block is "irreversible" once it is final. `state.irreversible` is the ID of the last such block, and only branches
// that contain it are considered. They are compared by the values of `rankOf`, in this order:
//
// 1. `term`, which rises when newly elected producers take office.
// 2. `proposed`, the height up to which a quorum of producers has confirmed the branch.
// 3. `irreversible`, the height up to which the branch's own blocks prove it final. Note that this field of an entry is
//    a height, whereas `state.irreversible` is an ID.
// 4. `height`, the length of the branch.

/** Switches to the best branch among all blocks, and decides what it proves irreversible. */
export function followBestBranch(node: Node): void {
  followBest(node, () => bestOfAll(node))
  decideIrreversible(node)
}

/**
 * Does what `followBestBranch` does, after the blocks `added` have joined the tree. The head was the best block before,
 * so only the added ones can beat it. Comparing only those keeps the cost from growing with the size of the tree.
 */
export function followAddedBlocks(node: Node, added: readonly Entry[]): void {
  const { chain } = node

  let best = entryOf(node, chain.head)
  for (const entry of added) {
    if (compareBranches(rankOf(entry), rankOf(best)) > 0 && containsIrreversible(node, entry)) best = entry
  }

  // `followBest` moves the head to the block that the callback returns, and repeats that until the callback returns the
  // head. So the callback first returns `best`. The move applies that branch's transactions, and if one is invalid,
  // `best` leaves the tree. Only then does the callback have to search all the remaining blocks.
  const { id } = best.block
  followBest(node, () => (chain.tree.get(id) === undefined ? bestOfAll(node) : id))
  decideIrreversible(node)
}

/** Returns the best of all descendants of the last irreversible block, or that block itself if it has none. */
function bestOfAll(node: Node): BlockId {
  const root = node.state.irreversible

  const descendants = above(node, root).map((entry) => {
    const { id, parent } = entry.block
    const { height, term, proposed, irreversible } = rankOf(entry)
    return { id, parent, arrival: entry.arrival, height, term, proposed, irreversible }
  })
  // Despite its name, this compares the whole rank. Of equal blocks, the one that arrived first wins.
  return longestAboveIrreversible(descendants, root)
}

/**
 * Whether the branch that ends in `tip` contains the last irreversible block. It may not, because after a restart the
 * tree also holds the branches that finality had pruned.
 */
function containsIrreversible(node: Node, tip: Entry): boolean {
  const { state, chain } = node

  // Walk back to the `fork`, where the branch meets the chain that the node follows. That chain contains the
  // irreversible block, so the branch does too if it leaves the chain at that block or later.
  let fork = tip
  while (chain.at(fork.height) !== fork.block.id) fork = entryOf(node, fork.block.parent)
  return fork.height >= entryOf(node, state.irreversible).height
}

/** Decides the blocks that the head's branch proves irreversible. */
function decideIrreversible(node: Node): void {
  const { state, chain } = node

  const provenHeight = entryOf(node, chain.head).irreversible
  const decidedHeight = entryOf(node, state.irreversible).height
  if (provenHeight <= decidedHeight) return

  state.irreversible = present(chain.at(provenHeight), 'the chain has a block at each height')
  // Report the blocks as decided, and prune the branches that conflict with them.
  finalize(node, state.irreversible)
  // The stakeholders' votes ("choices") in those blocks are no longer pending.
  forgetIrreversibleChoices(node)
}
