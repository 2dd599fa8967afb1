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

/** The parameters of one run of `timewarp`. */
export interface Timewarp {
  /** The number of difficulty adjustments during the attack. */
  readonly periods: number
  /** Whether a period's duration is measured from its own first block, or from the last one of the previous period. */
  readonly timedFrom: DifficultyRules['timedFrom']
}

/** The first target, in its compact form. It is low enough to keep rising for many periods. */
const firstBits = 0x1500_ffff

/**
 * Runs the timewarp attack on the difficulty adjustment. After each period of blocks, the protocol looks at how long
 * the period took. If it took too long, the target rises, which makes mining easier.
 *
 * A majority of miners gives each period's last block its true timestamp, and all other blocks the earliest one that is
 * allowed. If a period is timed from its own first block, it then seems very long, although blocks arrive at the normal
 * rate. Returns the factor by which the target has risen.
 */
export function timewarp({ periods, timedFrom }: Timewarp): number {
  const { period, blockInterval, aheadMax, genesis } = defaultProofOfWorkOptions
  // The genesis block's target is the easiest allowed. It is set far above the first target, to leave room to rise.
  const rules = { period, blockInterval, aheadMax, timedFrom, genesis: { ...genesis, bits: 0x2000_ffff } }
  const intervalSeconds = blockInterval / 1000

  const first = blockAt({ height: 0, time: 0, bits: firstBits })
  const state: BlockTreeState<Block, Branch> = initialTree(first, { work: 0n })
  // There is only one branch, so its work does not matter.
  const tree = new BlockTree<Block, Branch>(() => state, { orphansMax: 0, derive: () => ({ work: 0n }) })
  let head = present(tree.get(first.id), 'the tree begins with a block')

  for (let height = 1; height <= periods * period; height++) {
    const isLast = (height + 1) % period === 0
    // A timestamp must be later than the median of the preceding ones.
    const time = isLast ? height * intervalSeconds : medianTime(head, tree) + 1
    const bits = nextBits(head, tree, rules)
    const [next] = tree.add(blockAt({ height, time, bits }))
    head = present(next, 'the tree must accept the block')
  }

  const finalTarget = targetOf(head.block.bits) ?? 0n
  const firstTarget = present(targetOf(firstBits), 'the first target is valid')
  // Divide with three decimal places.
  return Number((finalTarget * 1000n) / firstTarget) / 1000
}

/** Creates a block without proof of work, which this attack does not check. */
function blockAt({ height, time, bits }: Readonly<Record<'height' | 'time' | 'bits', number>>): Block {
  return { id: String(height), parent: String(height - 1), time, bits, producer: '', payments: [], nonce: 0 }
}
