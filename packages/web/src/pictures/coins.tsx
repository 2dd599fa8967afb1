import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { BenOrLook, BenOrMeaning } from '../lenses/ben-or.ts'
import type { Message } from '../recording/message.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import { QuorumRows } from '../view/quorums.tsx'
import { clamp, hasArrived } from './lanes/lanes.tsx'
import type { PictureProps } from './picture.ts'

const exchanges = ['report', 'proposal'] as const
type Exchange = (typeof exchanges)[number]

/**
 * The picture for Ben-Or's protocol. Each round has two exchanges of votes: reports, then proposals. Each exchange gets
 * a column, with each member's own vote above the votes that it counted.
 *
 * A lesson can highlight `member ID`, `vote ID EXCHANGE-ROUND`, `counted ID EXCHANGE-ROUND` and `decision ID`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, width, height, part } = props
  const lookOf = (id: NodeId): BenOrLook | undefined => lastLookAt(record, id, at) as BenOrLook | undefined

  // Show the latest two or three rounds. A member's `said` lists its own votes, by round.
  const count = width > 760 ? 3 : 2
  const last = Math.max(count, ...record.members.map((id) => lookOf(id)?.said.length ?? 0))
  const rounds = Array.from({ length: count }, (_, i) => last - count + i + 1)
  const rowHeight = clamp(50, (height - (props.scene?.quorums ? 240 : 120)) / record.members.length, 100)

  return (
    <div class="coins" style={{ '--rounds': count, '--row': `${rowHeight - 4}px` }}>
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
          <span class={`result bit-${lookOf(id)?.decided} ${part('decision', id)}`}>
            {lookAt(record, id, at) === undefined ? <small>down</small> : lookOf(id)?.decided}
          </span>
        </div>
      ))}
      <p class="key">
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

/** One cell of the picture: a member, in one exchange of one round. */
interface Place {
  readonly id: NodeId
  readonly round: number
  readonly exchange: Exchange
}

function Vote({ record, at, part, id, round, exchange }: PictureProps & Place): JSX.Element {
  const ownVote = (lastLookAt(record, id, at) as BenOrLook | undefined)?.said[round - 1]?.[exchange]
  if (ownVote === undefined) return <span />

  // A report comes from a coin toss if none of the proposals that the member counted in the previous round had a value.
  const proposals =
    exchange === 'report' ? countedVotes(record, at, { id, round: round - 1, exchange: 'proposal' }) : []
  const isTossed = proposals.length > 0 && proposals.every((value) => value === '?')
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

/** The votes that reached a member before it moved on. Its own vote counts unless enough others arrived first. */
function countedVotes(record: Recorded, at: number, { id, round, exchange }: Place): readonly (number | '?')[] {
  const ownVote = (lastLookAt(record, id, at) as BenOrLook | undefined)?.said[round - 1]?.[exchange]
  if (ownVote === undefined) return []

  // The first state in which the member has cast its next vote, or has decided. Later arrivals did not count.
  const movedOn = record.samples(id).find(({ look }) => {
    const { said = [], decided = '' } = (look ?? {}) as Partial<BenOrLook>
    const nextVote = exchange === 'report' ? said[round - 1]?.proposal : said[round]
    return decided !== '' || nextVote !== undefined
  })
  const until = Math.min(at, movedOn?.at ?? at)

  const votes = new Map<NodeId, number | '?'>()
  for (const message of record.messages as readonly (Message & BenOrMeaning)[]) {
    const { from, to, vote } = message
    if (to === id && vote?.type === exchange && vote.round === round && hasArrived(message, until))
      votes.set(from, vote.value)
  }

  const { plan, lens, members } = record
  const quorum = plan && lens.quorum?.(members.length, plan.settings)
  if (votes.size < (quorum ?? members.length)) votes.set(id, ownVote)
  return members.flatMap((member) => votes.get(member) ?? [])
}
