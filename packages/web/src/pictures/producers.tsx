import type { TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import { producerOptions } from 'synod/internal/lab/delegated-proof-of-stake'
import {
  electedSchedule,
  producerOf,
  supportersOf,
  type Block,
  type Branch,
} from 'synod/internal/protocols/delegated-proof-of-stake'
import type { Json } from 'synod/internal/simulator'
import type { JSX } from 'preact'
import { phrase } from '../recording/phrase.ts'
import { Words } from '../view/words.tsx'
import { Chain } from './blocks/chain.tsx'
import { chainAt, colored, StakeBar, stakeOf } from './blocks/panel.tsx'
import type { PictureProps } from './picture.ts'

type Entry = TreeEntry<Block, Branch>

const turnsMax = 8

/**
 * The picture for delegated proof of stake: the block tree, and a panel that a lesson's step can choose. `election`
 * counts the stakeholders' votes that the chain records, `turns` shows who had each slot, and `stages` follows the
 * first block until it is irreversible.
 *
 * A lesson can highlight the chain's parts, and `voters`, `candidate ID votes-N` (`elected` or `out`), `turn-SLOT ID`
 * (`filled` or `missed`), `stage-N IDS` and `schedule`.
 */
export function Picture(props: PictureProps): JSX.Element {
  return <Chain {...props} panels={{ election: Election, turns: Turns, stages: Stages }} />
}

/** The holders' stakes, and for each candidate the stake that votes for it. The tip is the chain's last block. */
function Election(props: PictureProps): JSX.Element {
  const { record, part } = props
  const tip = chainAt<Block, Branch>(props).at(-1)
  if (tip === undefined) return <p>No member is running.</p>

  const options = producerOptions(record.plan?.settings as Json, record.members)
  const { stakes } = options.genesis
  const elected = electedSchedule(tip, options) ?? tip.schedule
  const supporters = supportersOf(tip, stakes)
  const hasVotes = Object.keys(tip.choices).length > 0

  const coins = (id: NodeId): string => String(stakeOf(stakes, [id]))
  const votesFor = (id: NodeId): number => stakeOf(stakes, supporters.get(id) ?? [])
  const byVotes = (ids: readonly NodeId[]): NodeId[] => ids.toSorted((a, b) => votesFor(b) - votesFor(a))
  const renderCandidate = (id: NodeId): JSX.Element => {
    const voters = supporters.get(id) ?? []
    const votes = votesFor(id)
    return (
      <div class={`election-row ${part('candidate', id, `votes-${votes}`, elected.includes(id) ? 'elected' : 'out')}`}>
        <span>
          <Words of={phrase`for ${[id]}`} />
        </span>
        <StakeBar stakes={stakes} holders={voters} label={coins} />
        <b>{votes}</b>
      </div>
    )
  }

  return (
    <>
      <div class={`election-row ${part('voters')}`}>
        <span>stake</span>
        <StakeBar stakes={stakes} holders={record.members} label={coins} />
        <b>{stakeOf(stakes)}</b>
      </div>
      {hasVotes && (
        <>
          <b>Votes, weighted by the voter’s stake</b>
          {byVotes(elected).map(renderCandidate)}
          <small class="election-line">↑ the top {options.producers} are elected</small>
          {record.members.filter((id) => !elected.includes(id)).map(renderCandidate)}
        </>
      )}
      <Schedule {...props} />
    </>
  )
}

function Schedule(props: PictureProps): JSX.Element {
  const { schedule = [], next } = chainAt<Block, Branch>(props).at(-1) ?? {}
  return (
    <p class={`producer-schedule ${props.part('schedule')}`}>
      <span>
        <Words of={phrase`Producers now: ${schedule}`} />
      </span>
      {next && (
        <span>
          <Words of={phrase`Once block ${next.height} is irreversible: ${next.schedule}`} />
        </span>
      )}
    </p>
  )
}

/** The latest slots, each with the producer whose turn it was, and whether it made a block. */
function Turns(props: PictureProps): JSX.Element {
  const { record, part } = props
  const chain = chainAt<Block, Branch>(props)
  const tipSlot = chain.at(-1)?.block.slot ?? 0

  const renderTurn = (slot: number): JSX.Element => {
    const parent = chain.findLast(({ block }) => block.slot < slot)
    const owner = (parent && producerOf(slot, parent)) ?? ''
    const made = chain.find(({ block }) => block.slot === slot)
    const pastStatus = made ? 'filled' : 'missed'
    const status = slot > tipSlot ? 'upcoming' : pastStatus
    return (
      <p class={`is-${status} ${part(`turn-${slot}`, owner, status)}`} style={colored(record.members.indexOf(owner))}>
        <small>slot {slot}</small>
        <b>{owner}</b>
        <span>{made ? `block ${made.height}` : status}</span>
      </p>
    )
  }

  const first = Math.max(1, tipSlot - turnsMax + 1)
  return (
    <>
      <Schedule {...props} />
      <div class="producer-turns">{Array.from({ length: turnsMax }, (_, i) => renderTurn(first + i))}</div>
    </>
  )
}

/**
 * The two stages that make the first block irreversible. It is proposed once more than two thirds of the producers have
 * confirmed it, and irreversible once as many have shown that they know this. A stage's `result` is false until then.
 */
function Stages(props: PictureProps): JSX.Element {
  const { record, part } = props
  const chain = chainAt<Block, Branch>(props).filter(({ height }) => height > 0)
  const [first] = chain
  const tip = chain.at(-1)
  if (first === undefined || tip === undefined) return <p>The chain has no blocks yet.</p>

  const { height, schedule } = first
  // The bar gives each scheduled producer the same weight, whatever its stake.
  const seats = Object.fromEntries(record.members.map((id) => [id, Number(schedule.includes(id))]))
  const renderStage = (
    number: number,
    title: string,
    result: string | false,
    blocks: readonly Entry[],
  ): JSX.Element => {
    const ids = [...new Set(blocks.map(({ block }) => block.producer))]
    const label = (id: NodeId): string => `in block ${blocks.find(({ block }) => block.producer === id)?.height}`
    return (
      <div class={`stake-tally ${part(`stage-${number}`, ids.join(''))}`}>
        <p>
          <span>
            {number}. {title}
          </span>
          <b>
            {ids.length} of {schedule.length}
            {result !== false && `: ${result}`}
          </b>
        </p>
        <StakeBar stakes={seats} holders={ids} label={label} />
        <small class="stake-threshold">2/3 of the seats</small>
      </div>
    )
  }

  return (
    <>
      <b>Block {height}</b>
      {renderStage(
        1,
        'Who confirmed it',
        tip.proposed >= height && 'proposed',
        chain.filter(({ block }) => block.confirmsFrom <= height),
      )}
      {renderStage(
        2,
        'Who showed they know that',
        tip.irreversible >= height && 'irreversible',
        chain.filter(({ proposed }) => proposed >= height),
      )}
    </>
  )
}
