// A model of finality in delegated proof of stake with a fixed set of producers, for the model checker (`synod
// explore`).
//
// The producers take turns, and each turn adds one block. So a block is identified by the number of its turn, and the
// genesis block is 0. The model's whole state is the list of each block's parent. For example, [0, 1, 1] means that
// block 1 follows the genesis block, and that blocks 2 and 3 both follow block 1.
//
// Everything else is computed from that list with the production rules. With each block, its producer confirms a range
// of heights. A block's `Agreement` holds its height, how far its branch is _proposed_ (confirmed by more than two
// thirds of the producers), and how far it is _irreversible_ (known by that many to be proposed).

import { agreementAfter, compareBranches, confirmableFrom, firstAgreement, type Agreement } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { Model } from '../../explorer/index.ts'
import type { SplitFlaws } from './split.ts'

/** The bounds of the model. `SplitFlaws` adds two switches that turn safeguards off: `oneStage` and `confirmsAgain`. */
export interface RotationBounds extends SplitFlaws {
  readonly producers: number
  readonly turns: number
}

/** The block of one turn. It refers to other blocks by their turns. */
interface TurnBlock {
  readonly parent: number
  readonly agreement: Agreement
  /** The last irreversible block, for a node whose head is this block. */
  readonly lastIrreversible: number
}

const names: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e']

function producerAt(turn: number, { producers }: RotationBounds): NodeId {
  return present(names[turn % producers], 'each turn has a producer')
}

/** The blocks of one run, rebuilt from the list of their parents. */
class Run {
  /** The blocks, indexed by turn. The first is the genesis block. */
  readonly blocks: TurnBlock[] = [{ parent: 0, agreement: firstAgreement, lastIrreversible: 0 }]
  private readonly bounds: RotationBounds

  constructor(parents: readonly number[], bounds: RotationBounds) {
    this.bounds = bounds
    for (const parent of parents) this.blocks.push(this.blockAfter(parent))
  }

  at(turn: number): TurnBlock {
    return present(this.blocks[turn], 'each turn has a block')
  }

  /** Returns the block of the next turn, if its producer builds on `parent`. */
  private blockAfter(parent: number): TurnBlock {
    const { producers, oneStage, confirmsAgain } = this.bounds
    const turn = this.blocks.length
    const parentAgreement = this.at(parent).agreement
    const producer = producerAt(turn, this.bounds)

    // A producer confirms only heights above those of its earlier blocks, on any branch. If it has made a block at
    // height 4, it confirms from 5 on, so that it never supports two branches at one height. With the flaw
    // `confirmsAgain`, it considers only its `last` block on this branch.
    const highestOnBranch = parentAgreement.last[producer]?.height ?? 0
    const ownHeights = this.earlierBlocksOfProducer(turn).map((earlier) => this.at(earlier).agreement.height)
    const highestAnywhere = Math.max(...ownHeights)
    const confirmsFrom = confirmableFrom(confirmsAgain === true ? highestOnBranch : highestAnywhere)
    const agreement = present(
      agreementAfter(parentAgreement, { producer, confirmsFrom }, names.slice(0, producers)),
      'an honest producer makes valid blocks',
    )

    // With the flaw `oneStage`, a proposed block already counts as irreversible.
    const irreversibleHeight = oneStage === true ? agreement.proposed : agreement.irreversible
    // The new block is not in `blocks` yet, so `ancestorAt` cannot find it if it is irreversible itself.
    const lastIrreversible =
      irreversibleHeight === agreement.height ? turn : this.ancestorAt(parent, irreversibleHeight)
    return { parent, agreement, lastIrreversible }
  }

  /**
   * Returns the blocks that this turn's producer has made so far. The genesis block counts as everyone's, so the list
   * is never empty.
   */
  private earlierBlocksOfProducer(turn: number): number[] {
    const producer = producerAt(turn, this.bounds)
    return [...this.blocks.keys()].filter((earlier) => earlier === 0 || producerAt(earlier, this.bounds) === producer)
  }

  /** Returns the block at this height on the branch that ends with the block `turn`. */
  private ancestorAt(turn: number, height: number): number {
    let block = turn
    while (this.at(block).agreement.height > height) block = this.at(block).parent
    return block
  }

  areOnOneBranch(one: number, other: number): boolean {
    const height = this.at(one).agreement.height
    const otherHeight = this.at(other).agreement.height
    return height >= otherHeight ? this.ancestorAt(one, otherHeight) === other : this.ancestorAt(other, height) === one
  }

  /**
   * Returns the blocks on which the next turn's producer may build. Messages can be delayed for any time, so there are
   * two cases:
   *
   * - It has seen nothing since its own last block, and builds on that.
   * - It has seen a better branch (by `compareBranches`, the protocol's rule for switching). It builds on that only if
   *   the branch contains the block that the producer already regards as irreversible.
   */
  possibleParents(): number[] {
    const nextTurn = this.blocks.length
    const lastOwnTurn = Math.max(...this.earlierBlocksOfProducer(nextTurn))
    const { agreement, lastIrreversible } = this.at(lastOwnTurn)
    const irreversibleHeight = this.at(lastIrreversible).agreement.height

    return [...this.blocks.keys()].filter((turn) => {
      const isBetter = compareBranches(this.at(turn).agreement, agreement) > 0
      return turn === lastOwnTurn || (isBetter && this.ancestorAt(turn, irreversibleHeight) === lastIrreversible)
    })
  }
}

/**
 * Builds the model, which tries every order in which honest producers can receive each other's blocks. No producer
 * misses a turn. The list of parents is the state's field `shared`, and the other fields are unused.
 *
 * `actions` calls `take` with the description and the result of each possible step. An `always` property must hold in
 * every state, and a `sometimes` property in at least one.
 */
export function rotationModel(bounds: RotationBounds): Model<null, readonly number[], never> {
  return {
    initial: [{ processes: [], shared: [], messages: [] }],
    actions({ shared }, take) {
      if (shared.length === bounds.turns) return

      const turn = shared.length + 1
      const name = producerAt(turn, bounds)
      for (const parent of new Run(shared, bounds).possibleParents())
        take(`turn ${turn}: ${name} builds on block ${parent}`, { shared: [...shared, parent] })
    },
    properties: [
      {
        kind: 'always',
        name: 'one branch is irreversible',
        broken: ({ shared }) => {
          // Only the newest block needs to be compared with the others. The rest were compared in earlier states.
          const run = new Run(shared, bounds)
          const last = run.at(shared.length).lastIrreversible
          const other = run.blocks.find(({ lastIrreversible }) => !run.areOnOneBranch(last, lastIrreversible))
          return other && `blocks ${other.lastIrreversible} and ${last} are irreversible, on two branches`
        },
      },
      {
        kind: 'sometimes',
        name: 'a block is irreversible',
        seen: ({ shared }) => new Run(shared, bounds).at(shared.length).lastIrreversible > 0,
      },
    ],
  }
}
