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
import { Stages } from './producers/stages.tsx'
import './producers.css'
import './staking.css'

/** The panel `turns` shows this many slots. */
const turnsMax = 8

/**
 * The playground's picture for delegated proof of stake: the tree of blocks, and below it a panel that a lesson's step
 * can choose.
 * - `election` counts the stakeholders' votes that the chain records.
 * - `turns` shows whose turn each time slot was.
 * - `stages` follows the first block until it is irreversible.
 *
 * Each panel draws the longest chain that a member has, which `chainAt` returns. Its last block is called the tip.
 *
 * `part(...names)` names an element, and returns a CSS class if the lesson highlights it. A lesson can refer to:
 * - `voters`: the bar with all stakes.
 * - `candidate ID votes-N`, followed by `elected` or `out`: a candidate's row.
 * - `turn-SLOT ID`, followed by `filled` or `missed`: a slot and its producer.
 * - `stage-N IDS`: a stage and the producers that count toward it.
 * - `schedule`: the list of producers.
 */
export function Picture(props: PictureProps): JSX.Element {
  return <Chain {...props} panels={{ election: Election, turns: Turns, stages: Stages }} />
}

/** The holders' stakes, and for each candidate the stake that votes for it. */
function Election(props: PictureProps): JSX.Element {
  const { record, part } = props
  const tip = chainAt<Block, Branch>(props).at(-1)
  if (tip === undefined) return <p>No member is running.</p>

  const options = producerOptions(record.plan?.settings as Json, record.members)
  const { stakes } = options.genesis
  // If the votes produce no new schedule, the current producers remain.
  const elected = electedSchedule(tip, options) ?? tip.schedule
  const supporters = supportersOf(tip, stakes)
  // `choices` holds the vote of each holder that has voted.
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
      <Schedule {...props} />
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
    </>
  )
}

/** The current producers, and those that are due to replace them, if any. */
function Schedule(props: PictureProps): JSX.Element {
  const { schedule = [], nominated, next } = chainAt<Block, Branch>(props).at(-1) ?? {}
  return (
    <p class={`producer-schedule ${props.part('schedule')}`}>
      <span>
        <Words of={phrase`Producers now: ${schedule}`} />
      </span>
      {nominated && (
        <span>
          <Words of={phrase`Once they are ready: ${nominated}`} />
        </span>
      )}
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
    // Whose turn a slot is depends on the schedule of the last block before it.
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
