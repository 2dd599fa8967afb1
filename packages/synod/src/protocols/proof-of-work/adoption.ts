import { decideUpTo, reportAdopted, type Reorganization, type TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { hasWork, type Block } from './block.ts'
import type { Miner } from './miner.ts'
import { mostWork, type Branch } from './most-work.ts'

/** Adds a block, and follows the chain with the most work. Returns true if any block was connected to the tree. */
export function take(miner: Miner, block: Block): boolean {
  const { chain, env, options } = miner
  // A block from the future may become valid later, so drop it without marking it invalid.
  if (!hasWork(block, options.genesis.bits) || block.time * 1000 > env.date() + options.aheadMax) return false
  const placed = chain.tree.add(block)
  for (const entry of placed) {
    // Skip the block if the ledger has just rejected one of its ancestors.
    if (chain.tree.get(entry.block.id) === undefined) continue
    env.persist({ type: 'block', block: entry.block })
    const change = follow(miner, entry)
    if (change === undefined) continue
    reportAdopted(miner, change.kept)
    decideConfirmed(miner)
  }
  return placed.length > 0
}

/**
 * Makes a new block the head if its branch has more work than the current chain. This has no effects outside the state,
 * so recovery uses it to rebuild the same chain from the journal.
 */
export function follow(
  { chain }: Pick<Miner, 'chain'>,
  entry: TreeEntry<Block, Branch>,
): Reorganization<Block> | undefined {
  const head = present(chain.tree.get(chain.head), 'the head is in the tree')
  return mostWork(head, entry) === entry ? chain.moveTo(entry.block.id) : undefined
}

/** Decides the blocks that are `confirmations` deep now. */
export function decideConfirmed(miner: Miner): void {
  decideUpTo(miner, miner.state.applied.length - miner.options.confirmations + 1)
}
