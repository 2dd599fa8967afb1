import { present, type NodeId } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import type { BlockRecord } from './chain-node.ts'
import type { Caught, Equivocation } from './equivocation.ts'
import type { FinalChainNode, FinalChainState } from './final-chain.ts'
import type { SignedBlock } from './signed-block.ts'

/** The state of a node in a slot-based chain with signed blocks and finality. */
export interface SignedChainState<Block, Derived> extends FinalChainState<Block, Derived> {
  /** The first evidence of equivocation that this node found against each producer. */
  readonly equivocations: Record<NodeId, Equivocation>
}

export interface SignedChainNode<Block extends SignedBlock, Derived> extends FinalChainNode<Block, Derived> {
  readonly state: SignedChainState<Block, Derived>
  readonly env: FinalChainNode<Block, Derived>['env'] & { persist(record: BlockRecord<Block> | Caught): void }
}

/**
 * Adds a block whose signature has been verified, and checks its producer for equivocation. Returns false if the block
 * is an orphan or invalid. Such a block can still be evidence.
 */
export function placeBlock<Block extends SignedBlock, Derived>(
  node: SignedChainNode<Block, Derived>,
  block: Block,
): boolean {
  const { state, env, chain } = node
  const placed = chain.tree.add(block).map((entry) => entry.block)
  for (const one of placed) {
    env.persist({ type: 'block', block: one })
    state.open.push(one.id)
  }
  for (const one of placed.length > 0 ? placed : [block]) lookForEquivocation(node, one)
  return placed.length > 0
}

/** Records evidence if the main chain or an unfinalized branch has another block by this producer for the slot. */
function lookForEquivocation<Block extends SignedBlock, Derived>(
  node: SignedChainNode<Block, Derived>,
  block: Block,
): void {
  const { producer, slot, id, signature } = block
  const { state, chain, env } = node
  if (producer in state.equivocations) return
  const rivals = [...state.open, blockIn(node, slot)].map((one) => chain.tree.get(one)?.block)
  const rival = rivals.find((one) => one?.slot === slot && one.producer === producer && one.id !== id)
  if (rival === undefined) return
  const first = { id: rival.id, signature: rival.signature }
  const equivocation: Equivocation = { producer, slot, blocks: [first, { id, signature }] }
  state.equivocations[producer] = equivocation
  env.persist({ type: 'caught', equivocation })
}

/** Finds the main chain's last block at or before this slot, by binary search: slots increase with height. */
function blockIn<Block extends SignedBlock, Derived>(
  { state, chain }: SignedChainNode<Block, Derived>,
  slot: number,
): BlockId {
  let [low, high] = [0, state.applied.length]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    const id = present(chain.at(middle), 'the chain has a block at each height')
    if (present(chain.tree.get(id), 'the tree has all blocks of the chain').block.slot <= slot) low = middle
    else high = middle - 1
  }
  return present(chain.at(low), 'the chain has a block at each height')
}
