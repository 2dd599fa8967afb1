import type { NodeId } from '../core/index.ts'
import type { BlockId, BlockTree } from './block-tree.ts'
import type { BlockRecord } from './chain-node.ts'
import type { Caught, Equivocation } from './equivocation.ts'
import type { FinalChainNode, FinalChainState } from './final-chain.ts'
import type { SignedBlock } from './signed-block.ts'

// Adds blocks to a chain in which time is divided into slots, and a producer may sign one block for each of its slots.
// Signing two is called "equivocation", and the node keeps the two signatures as evidence.
//
// A node's block tree appears under two names: `state.tree` is its plain data, and `chain.tree` is the object whose
// methods read and change that same data.

/** The state of a node in a slot-based chain with signed blocks and finality. */
export interface SignedChainState<Block, Derived> extends FinalChainState<Block, Derived> {
  /** The first evidence of equivocation that this node found against each producer. */
  readonly equivocations: Record<NodeId, Equivocation>
  /** Finds a producer's block for a slot without a search. It is not stored. */
  slotIndex?: SlotIndex
}

/** The first block of each producer in each slot. */
export interface SlotIndex {
  /** The number of blocks that had ever been added to the tree (its `arrivals`) when the index was last updated. */
  arrivals: number
  readonly blocks: Record<NodeId, Record<number, BlockId>>
}

export interface SignedChainNode<Block extends SignedBlock, Derived> extends FinalChainNode<Block, Derived> {
  readonly state: SignedChainState<Block, Derived>
  readonly env: FinalChainNode<Block, Derived>['env'] & { persist(record: BlockRecord<Block> | Caught): void }
}

/**
 * Adds a block whose signature has been verified, stores it, and checks its producer for equivocation. Returns whether
 * any block was connected to the tree. That is false for a duplicate, an invalid block, or an orphan, whose parent has
 * not arrived.
 */
export function placeBlock<Block extends SignedBlock, Derived>(
  node: SignedChainNode<Block, Derived>,
  block: Block,
): boolean {
  const { state, env, chain } = node
  // The block may also connect orphans that were waiting for it.
  const connected = chain.tree.add(block).map((entry) => entry.block)
  for (const each of connected) {
    env.persist({ type: 'block', block: each })
    // `open` lists the blocks that are not finalized yet, parents first.
    state.open.push(each.id)
  }

  // A block that was not connected still bears its producer's signature, so it can be evidence too.
  const toCheck = connected.length > 0 ? connected : [block]
  for (const signed of toCheck) recordEquivocation(node, signed)
  return connected.length > 0
}

/** Records evidence if the tree has another block by this producer for the slot. */
function recordEquivocation<Block extends SignedBlock, Derived>(
  node: SignedChainNode<Block, Derived>,
  block: Block,
): void {
  const { producer, slot, id, signature } = block
  const { state, env } = node
  if (producer in state.equivocations) return

  const rival = firstInSlot(node, block)
  if (rival === undefined || rival.id === id) return

  const first = { id: rival.id, signature: rival.signature }
  const equivocation: Equivocation = { producer, slot, blocks: [first, { id, signature }] }
  state.equivocations[producer] = equivocation
  env.persist({ type: 'caught', equivocation })
}

/** Finds the tree's first block with the same producer and slot, if any. */
function firstInSlot<Block extends SignedBlock, Derived>(
  { state, chain }: SignedChainNode<Block, Derived>,
  wanted: Block,
): Block | undefined {
  state.slotIndex ??= { arrivals: 0, blocks: {} }
  const index = state.slotIndex

  // Bring the index up to date, with the blocks that were added to the tree since the previous call.
  for (const { block } of chain.tree.arrivedSince(index.arrivals)) addToIndex(index, chain.tree, block)
  index.arrivals = state.tree.arrivals

  return indexedBlock(index, chain.tree, wanted)
}

/** Makes this the block of its producer and slot, unless an earlier one is still in the tree. */
function addToIndex<Block extends SignedBlock, Derived>(
  index: SlotIndex,
  tree: BlockTree<Block, Derived>,
  block: Block,
): void {
  const bySlot = index.blocks[block.producer] ?? {}
  index.blocks[block.producer] = bySlot
  if (indexedBlock(index, tree, block) === undefined) bySlot[block.slot] = block.id
}

/** Returns the index's block for this producer and slot, unless there is none or it has been removed from the tree. */
function indexedBlock<Block extends SignedBlock, Derived>(
  index: SlotIndex,
  tree: BlockTree<Block, Derived>,
  { producer, slot }: Block,
): Block | undefined {
  const id = index.blocks[producer]?.[slot]
  return id === undefined ? undefined : tree.get(id)?.block
}
