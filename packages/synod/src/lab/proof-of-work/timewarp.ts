import { BlockTree, initialTree, targetOf, type BlockTreeState } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import {
  defaultProofOfWorkOptions,
  medianTime,
  nextBits,
  type Block,
  type Branch,
  type DifficultyRules,
} from '../../protocols/proof-of-work/index.ts'

export interface Timewarp {
  /** The number of difficulty adjustments during the attack. */
  readonly periods: number
  readonly timedFrom: DifficultyRules['timedFrom']
}

/** A target low enough to keep rising for many periods. */
const firstBits = 0x1500_ffff

/**
 * Returns the factor by which the target rises, although blocks arrive at the normal rate. A majority of miners gives
 * each period's last block its true timestamp, and all other blocks the earliest one allowed.
 */
export function timewarp({ periods, timedFrom }: Timewarp): number {
  const { period, blockInterval, aheadMax, genesis } = defaultProofOfWorkOptions
  const rules = { period, blockInterval, aheadMax, timedFrom, genesis: { ...genesis, bits: 0x2000_ffff } }
  const interval = blockInterval / 1000
  const first = blockAt(0, 0, firstBits)
  const state: BlockTreeState<Block, Branch> = initialTree(first, { work: 0n })
  const tree = new BlockTree<Block, Branch>(() => state, { orphansMax: 0, derive: () => ({ work: 0n }) })
  let head = present(tree.get(first.id), 'the tree begins with a block')
  for (let height = 1; height <= periods * period; height++) {
    const isLast = (height + 1) % period === 0
    const time = isLast ? height * interval : medianTime(head, tree) + 1
    const [next] = tree.add(blockAt(height, time, nextBits(head, tree, rules)))
    head = present(next, 'the tree must accept the block')
  }
  const [target = 0n, before = 1n] = [targetOf(head.block.bits), targetOf(firstBits)]
  return Number((target * 1000n) / before) / 1000
}

/** Creates a block without proof of work, which this attack does not check. */
function blockAt(height: number, time: number, bits: number): Block {
  return { id: String(height), parent: String(height - 1), time, bits, producer: '', payments: [], nonce: 0 }
}
