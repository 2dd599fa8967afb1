import { BlockTree, initialTree, type BlockId, type BlockTreeState, type TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { mostWork, type Branch } from '../../protocols/proof-of-work/index.ts'

/** A block reduced to its position in the tree and its miner. */
export interface RacingBlock {
  readonly id: BlockId
  readonly parent: BlockId
  readonly miner: string
}

export type RacingEntry = TreeEntry<RacingBlock, Branch>

const first: RacingBlock = { id: 'first', parent: '', miner: '' }

const blocks = new Map<string, RacingBlock[]>()

/**
 * Returns the block at this height on one miner's private branch. Blocks are cached, so that a million races allocate
 * little.
 */
export function racingBlock(miner: string, height: number): RacingBlock {
  const own = blocks.get(miner) ?? [first]
  blocks.set(miner, own)
  for (let next = own.length; next <= height; next++)
    own.push({ id: `${miner} ${next}`, parent: own[next - 1]?.id ?? first.id, miner })
  return own[height] ?? first
}

/**
 * A node's view of a chain whose blocks all have equal work. It uses the production block tree and fork choice rule,
 * without payments or messages.
 */
export class RaceTree {
  readonly state: BlockTreeState<RacingBlock, Branch> = initialTree(first, { work: 0n })
  readonly tree: BlockTree<RacingBlock, Branch>
  head: RacingEntry

  constructor() {
    const derive = (_: RacingBlock, { work }: Branch): Branch => ({ work: work + 1n })
    this.tree = new BlockTree(() => this.state, { orphansMax: 0, derive })
    this.head = present(this.tree.get(first.id), 'the tree begins with a block')
  }

  /** Adds a block whose parent is known, and updates the head. */
  add(block: RacingBlock): void {
    for (const entry of this.tree.add(block)) this.head = mostWork(this.head, entry)
  }
}
