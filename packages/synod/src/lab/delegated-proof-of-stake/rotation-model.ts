// A model of finality in delegated proof of stake with a fixed set of producers, for `synod explore`. The state is a
// list that gives the parent of each turn's block. All else, including each block's `Agreement` (its height, and how
// far its branch is proposed and irreversible), is recomputed from that list with the production rules.

import { agreementAfter, compareBranches, confirmableFrom, firstAgreement, type Agreement } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { Model } from '../../explorer/index.ts'
import type { SplitFlaws } from './split.ts'

export interface RotationBounds extends SplitFlaws {
  readonly producers: number
  readonly turns: number
}

/** A block, identified by its turn. */
interface TurnBlock {
  readonly parent: number
  readonly agreement: Agreement
  /** The last irreversible block, for a node whose head is this block. */
  readonly final: number
}

const names: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e']

function producerAt(turn: number, { producers }: RotationBounds): NodeId {
  return present(names[turn % producers], 'each turn has a producer')
}

/**
 * A run in which honest producers take turns and messages may be delayed arbitrarily. A producer builds on its own last
 * block, or on any better branch that contains its last irreversible block. The blocks' parents determine the run.
 */
class Run {
  readonly blocks: readonly TurnBlock[]
  private readonly bounds: RotationBounds

  constructor(parents: readonly number[], bounds: RotationBounds) {
    this.bounds = bounds
    const blocks: TurnBlock[] = [{ parent: 0, agreement: firstAgreement, final: 0 }]
    this.blocks = blocks
    for (const parent of parents) blocks.push(this.blockAfter(parent))
  }

  at(turn: number): TurnBlock {
    return present(this.blocks[turn], 'each turn has a block')
  }

  private blockAfter(parent: number): TurnBlock {
    const { producers, oneStage, confirmsAgain } = this.bounds
    const turn = this.blocks.length
    const before = this.at(parent).agreement
    const producer = producerAt(turn, this.bounds)

    const highestOnBranch = before.last[producer]?.height ?? 0
    const highestAnywhere = Math.max(...this.turnsOf(turn).map((earlier) => this.at(earlier).agreement.height))
    const confirmsFrom = confirmableFrom(confirmsAgain === true ? highestOnBranch : highestAnywhere)
    const agreement = present(
      agreementAfter(before, { producer, confirmsFrom }, names.slice(0, producers)),
      'an honest producer makes valid blocks',
    )

    const finalHeight = oneStage === true ? agreement.proposed : agreement.irreversible
    const final = finalHeight === agreement.height ? turn : this.ancestor(parent, finalHeight)
    return { parent, agreement, final }
  }

  /** Returns the earlier turns of this turn's producer, and 0 for the genesis block. */
  private turnsOf(turn: number): number[] {
    const producer = producerAt(turn, this.bounds)
    return [0, ...this.blocks.keys()].filter(
      (earlier) => earlier === 0 || producerAt(earlier, this.bounds) === producer,
    )
  }

  private ancestor(turn: number, height: number): number {
    let block = turn
    while (this.at(block).agreement.height > height) block = this.at(block).parent
    return block
  }

  areOnOneBranch(one: number, other: number): boolean {
    const height = this.at(one).agreement.height
    const otherHeight = this.at(other).agreement.height
    return height >= otherHeight ? this.ancestor(one, otherHeight) === other : this.ancestor(other, height) === one
  }

  /** The blocks on which the next producer may build. */
  parents(): number[] {
    const lastOwnBlock = Math.max(...this.turnsOf(this.blocks.length))
    const { agreement, final } = this.at(lastOwnBlock)

    return [...this.blocks.keys()].filter((block) => {
      const isBetter = compareBranches(this.at(block).agreement, agreement) > 0
      return block === lastOwnBlock || (isBetter && this.ancestor(block, this.at(final).agreement.height) === final)
    })
  }
}

/**
 * A fixed set of honest producers that miss no turn, with every order in which they can receive each other's blocks.
 */
export function rotationModel(bounds: RotationBounds): Model<null, readonly number[], never> {
  return {
    initial: [{ processes: [], shared: [], messages: [] }],
    actions({ shared }, take) {
      if (shared.length === bounds.turns) return

      const turn = shared.length + 1
      const name = producerAt(turn, bounds)
      for (const parent of new Run(shared, bounds).parents())
        take(`turn ${turn}: ${name} builds on block ${parent}`, { shared: [...shared, parent] })
    },
    properties: [
      {
        kind: 'always',
        name: 'one branch is irreversible',
        broken: ({ shared }) => {
          const run = new Run(shared, bounds)
          const last = run.at(shared.length).final
          const other = run.blocks.find(({ final }) => !run.areOnOneBranch(last, final))
          return other && `blocks ${other.final} and ${last} are irreversible, on two branches`
        },
      },
      {
        kind: 'sometimes',
        name: 'a block is irreversible',
        seen: ({ shared }) => new Run(shared, bounds).at(shared.length).final > 0,
      },
    ],
  }
}
