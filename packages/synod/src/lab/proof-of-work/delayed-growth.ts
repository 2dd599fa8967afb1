import { choose, ln, random, type RandomState } from '../../core/index.ts'
import { mostWork } from '../../protocols/proof-of-work/index.ts'
import { RaceTree, type RacingEntry } from './race-tree.ts'

export interface DelayedGrowth {
  /** The mean number of blocks that are mined during one propagation delay. */
  readonly blocksPerDelay: number
  /** The number of miners, which have equal hash power. Each sees its own blocks immediately. */
  readonly miners: number
}

/** A block on its way to the other miners, and the time at which it reaches them. */
interface InFlight {
  readonly entry: RacingEntry
  readonly arrives: number
}

/** The depth below the head at which blocks are pruned. Pruning also happens once per this many blocks. */
const pruneDepth = 200

/**
 * Simulates how propagation delays waste work: miners that have not yet received a block build a competing one. Every
 * block takes the same time to reach the others. Yields the height of the chain after each block that is found.
 */
export function* delayedGrowth(
  { blocksPerDelay, miners }: DelayedGrowth,
  stream: RandomState,
): Generator<number, never> {
  const allBlocks = new RaceTree()
  /** The best block that has reached all miners. */
  let bestDelivered = allBlocks.head
  const latestByMiner = new Map<number, RacingEntry>()
  const inFlight: InFlight[] = []
  /** The time, in propagation delays. */
  let now = 0

  for (let found = 1; ; found++) {
    // Advance to the next block. The time between two blocks is exponentially distributed.
    const timeToNextBlock = -ln(1 - random(stream)) / blocksPerDelay
    now += timeToNextBlock

    // Deliver the blocks that have arrived by now. `mostWork` returns the block with the longer chain.
    while (inFlight[0] !== undefined && inFlight[0].arrives <= now) {
      bestDelivered = mostWork(bestDelivered, inFlight[0].entry)
      inFlight.shift()
    }

    // The miner builds on the best block that it knows: a delivered one, or its own latest.
    const miner = choose(stream, miners)
    const parent = mostWork(bestDelivered, latestByMiner.get(miner) ?? bestDelivered)
    const id = String(found)
    allBlocks.add({ id, parent: parent.block.id, miner: String(miner) })

    // The block is not in the tree if its parent has been pruned.
    const entry = allBlocks.tree.get(id)
    if (entry === undefined) continue
    latestByMiner.set(miner, entry)
    inFlight.push({ entry, arrives: now + 1 })

    if (found % pruneDepth === 0) pruneOld(allBlocks)
    yield allBlocks.head.height
  }
}

/** Prunes the tree at the block that is `pruneDepth` below the head, so that a long run needs little memory. */
function pruneOld({ tree, head }: RaceTree): void {
  let generations = 0
  for (const { block } of tree.ancestry(head.block.id)) {
    generations++
    if (generations === pruneDepth) {
      tree.prune(block.id)
      return
    }
  }
}
