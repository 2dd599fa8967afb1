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

/** One producer's block tree, and the greatest height that it has produced on any branch. */
class Producer {
  lastProduced = 0
  irreversible = 'g'
  readonly state: BlockTreeState<Block, Agreement> = initialTree<Block, Agreement>(
    { id: 'g', parent: '', producer: '', confirmsFrom: 0 },
    firstAgreement,
  )
  readonly tree: BlockTree<Block, Agreement>
  private readonly flaws: SplitFlaws

  constructor(flaws: SplitFlaws) {
    this.flaws = flaws
    const derive = (block: Block, parent: Agreement): Agreement | undefined => agreementAfter(parent, block, producers)
    this.tree = new BlockTree(() => this.state, { orphansMax: 100, derive })
  }

  get head(): TreeEntry<Block, Agreement> {
    const blocks = this.tree
      .byArrival()
      .map(({ block, height, arrival }) => ({ id: block.id, parent: block.parent, height, arrival }))
    return present(this.tree.get(longestAboveIrreversible(blocks, this.irreversible)), 'the head is in the tree')
  }

  receive(block: Block): void {
    this.tree.add(block)
    const { head } = this
    const final = this.flaws.oneStage === true ? head.proposed : head.irreversible
    const ancestors = [...this.tree.ancestry(head.block.id)]
    this.irreversible = ancestors.find(({ height }) => height === final)?.block.id ?? this.irreversible
  }

  produce(id: string, producer: NodeId): Block {
    const { head } = this
    const own = head.last[producer]?.height ?? 0
    const from = this.flaws.confirmsAgain === true ? own : Math.max(own, this.lastProduced)
    this.lastProduced = Math.max(this.lastProduced, head.height + 1)
    return { id, parent: head.block.id, producer, confirmsFrom: confirmableFrom(from) }
  }
}

/**
 * Runs four honest producers that follow the longest branch, with half of the blocks delivered some turns late. Returns
 * whether two producers end up with conflicting irreversible blocks.
 */
export function producersSplit(flaws: SplitFlaws, stream: RandomState): boolean {
  const all = producers.map(() => new Producer(flaws))
  const inFlight: { readonly block: Block; readonly to: Producer; readonly at: number }[] = []
  for (let turn = 1; turn <= turns; turn++) {
    const own = present(all[turn % all.length], 'every turn has a producer')
    const block = own.produce(String(turn), producers[turn % all.length] ?? '')
    own.receive(block)
    for (const to of all) {
      if (to === own) continue
      const delay = choose(stream, 2) === 0 ? 0 : choose(stream, 6)
      inFlight.push({ block, to, at: turn + delay })
    }
    for (const one of inFlight.filter(({ at }) => at === turn)) one.to.receive(one.block)
  }
  const parents = new Map(all.flatMap(({ tree }) => tree.byArrival().map(({ block }) => [block.id, block.parent])))
  const descends = (id: string | undefined, from: string): boolean =>
    id === from || (id !== undefined && descends(parents.get(id), from))
  return all.some((one) =>
    all.some(
      (other) => !descends(one.irreversible, other.irreversible) && !descends(other.irreversible, one.irreversible),
    ),
  )
}
