import { nextBits } from './difficulty.ts'
import type { Miner } from './miner.ts'

/** Checks the target of each restored block against the difficulty rules, and returns the problem if there is one. */
export function storedTargetProblem({ chain, options }: Miner): string | undefined {
  for (const { block, height } of chain.tree.arrivedSince(1)) {
    const parent = chain.tree.get(block.parent)
    if (parent === undefined || block.bits === nextBits(parent, chain.tree, options)) continue

    const { blockInterval, period, timedFrom } = options
    return (
      `the target of block ${height} does not follow from \`blockInterval\` ${blockInterval}, \`period\` ${period} ` +
      `and \`timedFrom\` ${timedFrom}`
    )
  }
  return undefined
}
