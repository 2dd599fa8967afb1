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
    const producer = this.producerOf(turn)
    const own = before.last[producer]?.height ?? 0
    const highest = Math.max(...this.turnsOf(turn).map((earlier) => this.at(earlier).agreement.height))
    const confirmsFrom = confirmableFrom(confirmsAgain === true ? own : highest)
    const agreement = present(
      agreementAfter(before, { producer, confirmsFrom }, names.slice(0, producers)),
      'an honest producer makes valid blocks',
    )
    const height = oneStage === true ? agreement.proposed : agreement.irreversible
    return { parent, agreement, final: height === agreement.height ? turn : this.ancestor(parent, height) }
  }

  private producerOf(turn: number): NodeId {
    return names[turn % this.bounds.producers] ?? ''
  }

  /** Returns the earlier turns of this turn's producer, and 0 for the genesis block. */
  private turnsOf(turn: number): number[] {
    return [0, ...this.blocks.keys()].filter(
      (earlier) => earlier === 0 || this.producerOf(earlier) === this.producerOf(turn),
    )
  }

  private ancestor(turn: number, height: number): number {
    let block = turn
    while (this.at(block).agreement.height > height) block = this.at(block).parent
    return block
  }

  agree(one: number, other: number): boolean {
    const [a, b] = [this.at(one).agreement.height, this.at(other).agreement.height]
    return a >= b ? this.ancestor(one, b) === other : this.ancestor(other, a) === one
  }

  /** The blocks on which the next producer may build. */
  parents(): number[] {
    const own = Math.max(...this.turnsOf(this.blocks.length))
    const { agreement, final } = this.at(own)
    return [...this.blocks.keys()].filter((block) => {
      const isBetter = compareBranches(this.at(block).agreement, agreement) > 0
      return block === own || (isBetter && this.ancestor(block, this.at(final).agreement.height) === final)
    })
  }
}

/** A fixed set of honest producers that miss no turn, with every order in which they can receive each other's blocks. */
export function rotationModel(bounds: RotationBounds): Model<null, readonly number[], never> {
  return {
    initial: [{ processes: [], shared: [], messages: [] }],
    actions({ shared }, take) {
      if (shared.length === bounds.turns) return
      const turn = shared.length + 1
      const name = names[turn % bounds.producers] ?? ''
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
          const other = run.blocks.find(({ final }) => !run.agree(last, final))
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
