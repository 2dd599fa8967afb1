// A small experiment that shows why delegated proof of stake needs two safeguards.
//
// With each block, its producer confirms a range of heights. A block is _proposed_ once more than two thirds of the
// producers have confirmed it. The first safeguard is a second stage: the block is _irreversible_ only once that many
// know it to be proposed. The second safeguard is that a producer never confirms a height twice. If either one is
// missing, delayed blocks can make two conflicting branches irreversible, which is called a _split_.

import {
  agreementAfter,
  BlockTree,
  confirmableFrom,
  firstAgreement,
  initialTree,
  longestAboveIrreversible,
  type Agreement,
  type BlockTreeState,
  type ProducedBlock,
  type TreeBlock,
  type TreeEntry,
} from '../../chain/index.ts'
import { choose, present, type NodeId, type RandomState } from '../../core/index.ts'

interface Block extends TreeBlock, ProducedBlock {}

/** The safeguards to disable, in order to show why they are needed. */
export interface SplitFlaws {
  /** A proposed block counts as irreversible. */
  readonly oneStage?: boolean
  /** A producer may confirm heights that it has already confirmed on another branch. */
  readonly confirmsAgain?: boolean
}

const producers: readonly NodeId[] = ['a', 'b', 'c', 'd']
const turns = 24
const genesisId = 'g'

/**
 * One producer's view of the chain. The tree derives an `Agreement` (proposed and irreversible heights) for each block.
 */
class Producer {
  /** The greatest height at which this producer has made a block, on any branch. */
  highestProduced = 0
  /** The last block that this producer regards as irreversible. */
  irreversibleId = genesisId
  readonly state: BlockTreeState<Block, Agreement> = initialTree<Block, Agreement>(
    { id: genesisId, parent: '', producer: '', confirmsFrom: 0 },
    firstAgreement,
  )
  readonly tree: BlockTree<Block, Agreement>
  private readonly flaws: SplitFlaws

  constructor(flaws: SplitFlaws) {
    this.flaws = flaws
    const derive = (block: Block, parent: Agreement): Agreement | undefined => agreementAfter(parent, block, producers)
    // An orphan is a block that has arrived before its parent. The limit is high enough to keep all of them.
    this.tree = new BlockTree(() => this.state, { orphansMax: 100, derive })
  }

  /** The tip of the longest branch that contains the irreversible block. */
  get head(): TreeEntry<Block, Agreement> {
    const blocks = this.tree
      .byArrival()
      .map(({ block, height, arrival }) => ({ id: block.id, parent: block.parent, height, arrival }))
    return present(this.tree.get(longestAboveIrreversible(blocks, this.irreversibleId)), 'the head is in the tree')
  }

  receive(block: Block): void {
    this.tree.add(block)

    const { head } = this
    // `proposed` and `irreversible` are the greatest heights on the head's branch that have reached those stages.
    const finalHeight = this.flaws.oneStage === true ? head.proposed : head.irreversible
    const ancestors = [...this.tree.ancestry(head.block.id)]
    this.irreversibleId = ancestors.find(({ height }) => height === finalHeight)?.block.id ?? this.irreversibleId
  }

  /** Returns a new block on top of the head. It confirms the heights above those that the producer has confirmed. */
  produce(id: string, producer: NodeId): Block {
    const { head } = this
    // `last` holds each producer's latest block on the head's branch.
    const highestOnBranch = head.last[producer]?.height ?? 0
    const highestConfirmed =
      this.flaws.confirmsAgain === true ? highestOnBranch : Math.max(highestOnBranch, this.highestProduced)

    this.highestProduced = Math.max(this.highestProduced, head.height + 1)
    return { id, parent: head.block.id, producer, confirmsFrom: confirmableFrom(highestConfirmed) }
  }
}

/**
 * Runs four honest producers that follow the longest branch, while some blocks are delivered several turns late.
 * Returns whether two producers end up with conflicting irreversible blocks.
 */
export function producersSplit(flaws: SplitFlaws, stream: RandomState): boolean {
  const nodes = producers.map(() => new Producer(flaws))
  const inFlight: { readonly block: Block; readonly to: Producer; readonly at: number }[] = []

  for (let turn = 1; turn <= turns; turn++) {
    const current = present(nodes[turn % nodes.length], 'every turn has a producer')
    const name = present(producers[turn % nodes.length], 'every producer has a name')
    const block = current.produce(String(turn), name)
    current.receive(block)

    for (const to of nodes) {
      if (to === current) continue
      // Half of the deliveries are immediate, and the rest take 0 to 5 turns, so that a producer often builds on a
      // chain that lacks the newest blocks.
      const delay = choose(stream, 2) === 0 ? 0 : choose(stream, 6)
      inFlight.push({ block, to, at: turn + delay })
    }

    const arriving = inFlight.filter(({ at }) => at === turn)
    for (const delivery of arriving) delivery.to.receive(delivery.block)
  }

  return haveConflict(nodes)
}

/** Whether two producers have irreversible blocks of which neither descends from the other. */
function haveConflict(nodes: readonly Producer[]): boolean {
  const entries = nodes.flatMap(({ tree }) => tree.byArrival())
  const parents = new Map(entries.map(({ block }) => [block.id, block.parent]))
  const descends = (id: string | undefined, from: string): boolean =>
    id === from || (id !== undefined && descends(parents.get(id), from))

  const finals = nodes.map(({ irreversibleId }) => irreversibleId)
  return finals.some((one) => finals.some((other) => !descends(one, other) && !descends(other, one)))
}
