import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { BenOrLook } from '../lenses/ben-or.ts'
import { lookAt } from '../recording/recording.ts'
import { QuorumRows } from '../view/quorums.tsx'
import { clamp } from './lanes/lanes.tsx'
import type { PictureProps } from './picture.ts'
import './coins.css'
import { countedVotes, exchanges, stateOf, type Place } from './coins/counted-votes.ts'

// The size of a member's row, in pixels. The gap must match the one in coins.css.
const rowHeightMin = 50
const rowHeightMax = 100
const rowGap = 4

/**
 * The playground's picture for Ben-Or's protocol, at the moment `at` of a recorded run. Each round has two exchanges of
 * votes: reports, then proposals. Each exchange gets a column, with each member's own vote above the votes that it
 * counted. A vote is 0, 1 or `?`, which is the proposal of a member that saw no majority.
 *
 * `part(...names)` names an element, and returns a CSS class if the current step of a lesson highlights it. The names
 * are `member ID`, `vote ID EXCHANGE-ROUND`, `counted ID EXCHANGE-ROUND` and `decision ID`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, width, height, part } = props
  const currentState = (id: NodeId): BenOrLook | undefined => stateOf(record, id, at)
  const isDown = (id: NodeId): boolean => lookAt(record, id, at) === undefined

  // Show the latest two or three rounds. A member's `said` lists its own votes, by round.
  const roundCount = width > 760 ? 3 : 2
  const lastRound = Math.max(roundCount, ...record.members.map((id) => currentState(id)?.said.length ?? 0))
  const rounds = Array.from({ length: roundCount }, (_, i) => lastRound - roundCount + i + 1)

  // The members' rows share the height that is left by the heading, the legend and any quorums that a lesson shows.
  const reservedHeight = props.scene?.quorums ? 240 : 120
  const rowHeight = clamp(rowHeightMin, (height - reservedHeight) / record.members.length, rowHeightMax)

  return (
    <div class="coins" style={{ '--rounds': roundCount, '--row': `${rowHeight - rowGap}px` }}>
      <div class="voter heads">
        <span />
        {rounds.map((round) => (
          <span class="round">
            <b>Round {round}</b>
            <span>report</span>
            <span>propose</span>
          </span>
        ))}
        <b>Result</b>
      </div>
      {record.members.map((id) => (
        <div class="voter">
          <b class={`${record.liars.includes(id) ? 'traitor' : ''} ${part('member', id)}`}>{id}</b>
          {rounds.map((round) => (
            <span class="round">
              {exchanges.map((exchange) => (
                <Vote {...props} id={id} round={round} exchange={exchange} />
              ))}
            </span>
          ))}
          <span class={`result bit-${currentState(id)?.decided} ${part('decision', id)}`}>
            {isDown(id) ? <small>down</small> : currentState(id)?.decided}
          </span>
        </div>
      ))}
      <p class="key" translate>
        <span>large: own vote</span>
        <span>small: votes counted</span>
        <span>?: saw no majority</span>
        <span>
          <i class="coin" /> coin toss
        </span>
        {record.liars.length > 0 && (
          <span>
            <i class="faulty-key" /> traitor
          </span>
        )}
      </p>
      <QuorumRows {...props} />
    </div>
  )
}

/** One cell: a member's own vote in an exchange, above the votes that it counted. It is empty until it has voted. */
function Vote({ record, at, part, id, round, exchange }: PictureProps & Place): JSX.Element {
  const ownVote = stateOf(record, id, at)?.said[round - 1]?.[exchange]
  if (ownVote === undefined) return <span />

  // A report comes from a coin toss if none of the proposals that the member counted in the previous round had a value.
  const previousProposals =
    exchange === 'report' ? countedVotes(record, at, { id, round: round - 1, exchange: 'proposal' }) : []
  const isTossed = previousProposals.length > 0 && previousProposals.every((value) => value === '?')
  const name = `${exchange}-${round}`

  return (
    <span class="vote">
      <b class={`bit-${ownVote} ${isTossed ? 'coin' : ''} ${part('vote', id, name)}`}>{ownVote}</b>
      <span class={part('counted', id, name)}>
        {countedVotes(record, at, { id, round, exchange }).map((value) => (
          <small class={`bit-${value}`}>{value}</small>
        ))}
      </span>
    </span>
  )
}
