import type { TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { Block, Branch } from 'synod/internal/protocols/delegated-proof-of-stake'
import type { JSX } from 'preact'
import { chainAt, StakeBar } from '../blocks/panel.tsx'
import type { PictureProps } from '../picture.ts'

// A panel in the playground's picture for delegated proof of stake. It draws the longest chain that a member has, which
// `chainAt` returns. `part(...names)` names an element, and returns a CSS class if a lesson highlights it.

/** A block, with its height and the state of the chain that ends in it, such as the votes and the schedule. */
type Entry = TreeEntry<Block, Branch>

/**
 * Follows one block through the two stages of finality. It is the oldest of the longest chain's recent blocks, not
 * counting the genesis block.
 *
 * 1. It is _proposed_ once more than two thirds of the producers have confirmed it.
 * 2. It is _irreversible_ once as many have shown that they know this, by making a block in which it is proposed.
 */
export function Stages(props: PictureProps): JSX.Element {
  const chain = chainAt<Block, Branch>(props).filter(({ height }) => height > 0)
  const [first] = chain
  const tip = chain.at(-1)
  if (first === undefined || tip === undefined) return <p>The chain has no blocks yet.</p>

  // With each block, its producer confirms all blocks from the height `confirmsFrom` on. An entry's `proposed` and
  // `irreversible` are the greatest heights that had reached those stages when that block was made.
  const { height, schedule } = first
  const confirmingBlocks = chain.filter(({ block }) => block.confirmsFrom <= height)
  const knowingBlocks = chain.filter(({ proposed }) => proposed >= height)

  return (
    <>
      <b>Block {height}</b>
      <Stage
        {...props}
        schedule={schedule}
        number={1}
        title="Who confirmed it"
        blocks={confirmingBlocks}
        result={tip.proposed >= height ? 'proposed' : undefined}
      />
      <Stage
        {...props}
        schedule={schedule}
        number={2}
        title="Who showed they know that"
        blocks={knowingBlocks}
        result={tip.irreversible >= height ? 'irreversible' : undefined}
      />
    </>
  )
}

interface StageProps extends PictureProps {
  readonly schedule: readonly NodeId[]
  readonly number: number
  readonly title: string
  /** The blocks whose producers count toward this stage. */
  readonly blocks: readonly Entry[]
  /** What the first block is called once this stage is complete. Undefined until then. */
  readonly result: string | undefined
}

/**
 * A bar that fills up with the producers that count toward a stage. A lesson highlights it by its stage and those
 * producers, such as `stage-1 ab`.
 */
function Stage({ record, part, schedule, number, title, blocks, result }: StageProps): JSX.Element {
  const producers = [...new Set(blocks.map(({ block }) => block.producer))]
  const label = (id: NodeId): string => `in block ${blocks.find(({ block }) => block.producer === id)?.height}`
  // The bar gives each scheduled producer the same weight, whatever its stake.
  const seats = Object.fromEntries(record.members.map((id) => [id, schedule.includes(id) ? 1 : 0]))

  return (
    <div class={`stake-tally ${part(`stage-${number}`, producers.join(''))}`}>
      <p>
        <span>
          {number}. {title}
        </span>
        <b>
          {producers.length} of {schedule.length}
          {result !== undefined && `: ${result}`}
        </b>
      </p>
      <StakeBar stakes={seats} holders={producers} label={label} />
      <small class="stake-threshold">2/3 of the seats</small>
    </div>
  )
}
