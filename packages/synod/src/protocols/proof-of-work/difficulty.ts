import { bitsOf, nextTarget, targetOf, type BlockTree, type TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import type { Block } from './block.ts'
import type { Branch } from './most-work.ts'
import type { DifficultyRules, Genesis } from './options.ts'

type Entry = TreeEntry<Block, Branch>

/** Number of timestamps in the median time past. */
const medianTimeBlocks = 11

/**
 * The target, in compact form, that a child of `parent` must meet. It changes once per `period` blocks, so that blocks
 * keep coming at the intended rate: the faster the last period went, the lower the next target.
 *
 * It depends only on the parent's own branch, which need not be the chain that the node follows now.
 */
export function nextBits(
  parent: Entry,
  tree: BlockTree<Block, Branch>,
  rules: DifficultyRules & { readonly genesis: Genesis },
): number {
  const { period, blockInterval, timedFrom, genesis } = rules
  const { bits, time } = parent.block
  const beginsPeriod = (parent.height + 1) % period === 0
  if (!beginsPeriod) return bits

  // The parent is the last block of its period. The period is timed either from its own first block, or from one block
  // earlier, the last of the previous period. The very first period can go back no further than the genesis block.
  const blocksBack = timedFrom === 'first' ? period - 1 : period
  const first = ancestorOf(parent, Math.min(blocksBack, parent.height), tree)

  const next = nextTarget({
    target: present(targetOf(bits), 'a block in the tree has a target'),
    elapsed: time - first.block.time,
    // Timestamps are in seconds, and `blockInterval` is in milliseconds.
    timespan: Math.round((period * blockInterval) / 1000),
    limit: present(targetOf(genesis.bits), 'the genesis block has a target'),
  })
  return bitsOf(next)
}

function ancestorOf(entry: Entry, generations: number, tree: BlockTree<Block, Branch>): Entry {
  let ancestor = entry
  for (let left = generations; left > 0; left--)
    ancestor = present(tree.get(ancestor.block.parent), 'the tree has all ancestors')
  return ancestor
}

/**
 * The median time past: the median of the last eleven timestamps, which the next block's must exceed. A few miners with
 * wrong clocks cannot control it.
 */
export function medianTime(parent: Entry, tree: BlockTree<Block, Branch>): number {
  const times: number[] = []
  for (const { block } of tree.ancestry(parent.block.id)) {
    times.push(block.time)
    if (times.length === medianTimeBlocks) break
  }

  times.sort((a, b) => a - b)
  return present(times[Math.floor(times.length / 2)], 'a branch has a block')
}
