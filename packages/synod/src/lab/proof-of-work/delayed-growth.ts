import { choose, ln, random, type RandomState } from '../../core/index.ts'
import { mostWork } from '../../protocols/proof-of-work/index.ts'
import { RaceTree, type RacingEntry } from './race-tree.ts'

export interface DelayedGrowth {
  /** The mean number of blocks that are mined during one propagation delay. */
  readonly blocksPerDelay: number
  /** The number of miners, which have equal hash power. Each sees its own blocks immediately. */
  readonly miners: number
}

interface InFlight {
  readonly entry: RacingEntry
  readonly arrives: number
}

/** The depth below the head at which blocks are pruned. */
const pruneDepth = 200

/**
 * Yields the height of the chain after each block that is found, in a network in which every block takes the same time
 * to reach the others.
 */
export function* delayedGrowth(
  { blocksPerDelay, miners }: DelayedGrowth,
  stream: RandomState,
): Generator<number, never> {
  const all = new RaceTree()
  /** The best block that has reached all miners. `own` holds each miner's latest block. */
  let known = all.head
  const own = new Map<number, RacingEntry>()
  const inFlight: InFlight[] = []
  let now = 0
  for (let found = 1; ; found++) {
    now -= ln(1 - random(stream)) / blocksPerDelay
    for (; (inFlight[0]?.arrives ?? Infinity) <= now; inFlight.shift())
      if (inFlight[0] !== undefined) known = mostWork(known, inFlight[0].entry)
    const miner = choose(stream, miners)
    const parent = mostWork(known, own.get(miner) ?? known)
    const id = String(found)
    all.add({ id, parent: parent.block.id, miner: String(miner) })
    const entry = all.tree.get(id)
    if (entry === undefined) continue
    own.set(miner, entry)
    inFlight.push({ entry, arrives: now + 1 })
    if (found % pruneDepth === 0) pruneOld(all)
    yield all.head.height
  }
}

function pruneOld({ tree, head }: RaceTree): void {
  let generations = 0
  for (const { block } of tree.ancestry(head.block.id)) if (++generations === pruneDepth) return tree.prune(block.id)
}
