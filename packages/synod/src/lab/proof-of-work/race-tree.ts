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

const genesis: RacingBlock = { id: 'first', parent: '', miner: '' }

/** Each miner's private branch, by height. */
const branches = new Map<string, RacingBlock[]>()

/**
 * Returns the block at this height on a branch that one miner has built alone, from the genesis block. The blocks are
 * the same in every race, and are cached, so that a million races allocate little.
 */
export function racingBlock(miner: string, height: number): RacingBlock {
  const branch = branches.get(miner) ?? [genesis]
  branches.set(miner, branch)

  for (let next = branch.length; next <= height; next++) {
    const parent = present(branch.at(-1), 'a branch begins with the genesis block')
    branch.push({ id: `${miner} ${next}`, parent: parent.id, miner })
  }
  return branch[height] ?? genesis
}

/**
 * A node's view of a chain whose blocks all have equal work, for the simulations of races between miners, such as a
 * double spend. It uses the production block tree and fork choice rule, without payments or messages.
 */
export class RaceTree {
  readonly state: BlockTreeState<RacingBlock, Branch> = initialTree(genesis, { work: 0n })
  readonly tree: BlockTree<RacingBlock, Branch>
  head: RacingEntry

  constructor() {
    // Each block adds one unit to the work of its parent's branch. No block arrives before its parent, as an orphan.
    const derive = (_: RacingBlock, { work }: Branch): Branch => ({ work: work + 1n })
    this.tree = new BlockTree(() => this.state, { orphansMax: 0, derive })
    this.head = present(this.tree.get(genesis.id), 'the tree begins with a block')
  }

  /** Adds a block whose parent is known, and updates the head. */
  add(block: RacingBlock): void {
    for (const entry of this.tree.add(block)) this.head = mostWork(this.head, entry)
  }
}
