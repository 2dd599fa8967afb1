import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { LockStepLook } from '../lenses/parts/lock-step.ts'
import { lastLookAt, type Recorded } from '../recording/recording.ts'
import { clamp, fitted, Lane, namesWidth } from './lanes/lanes.tsx'
import type { PictureProps } from './picture.ts'
import { Inbox, isValid, settingsOf, type Layout, type MemberProps, type Relay } from './rounds/inbox.tsx'
import './rounds.css'

// All sizes are in pixels.
const titlesHeight = 30
const roundWidthMin = 80
/** The space to the right and to the left of the decision cards. */
const rightMargin = 6
const decisionGap = 8

/**
 * The playground's picture for the Byzantine generals and Dolev-Strong, at the moment `at` of a recorded run. Each
 * member has a horizontal line (a lane), and each round has a column. Each message is an arrow that ends in a card with
 * its value. A last column has the members' decisions.
 *
 * `part(...names)` names an element, and returns a CSS class if the current step of a lesson highlights it. The names
 * are `member ID`, `round-ROUND`, `card to-ID from-ID in-ROUND VALUE` and `decision ID`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, width, height, part } = props
  const { members } = record
  // A relay is a message that passes a value on. Its `said` has the value, its round, and the members it came through.
  const relays = record.messages.filter((message): message is Relay => message.sent <= at && 'said' in message)

  const isRoomy = width > 760 && height > 130 * members.length
  const cardWidth = isRoomy ? 92 : 58
  const cardHeight = isRoomy ? 46 : 32

  // The rounds share the width between the members' names and their decisions.
  const roundsWidth = width - namesWidth - cardWidth - (decisionGap + rightMargin)
  const rounds = roundsShown(record, at, Math.max(1, Math.floor(roundsWidth / roundWidthMin)))
  const roundWidth = roundsWidth / rounds.length
  const leftOf = (column: number): number => namesWidth + column * roundWidth

  // The lanes share the height between the titles and the legend.
  const legendHeight = 70
  const laneHeight = clamp(44, (height - titlesHeight - legendHeight) / members.length, 150)
  const yOf = (id: NodeId): number => titlesHeight + (members.indexOf(id) + 0.5) * laneHeight
  const bottom = titlesHeight + members.length * laneHeight

  const layout: Layout = { roundWidth, laneHeight, cardWidth, cardHeight, yOf }

  return (
    <div class="rounds">
      <svg
        class={`lane-diagram ${isRoomy ? 'roomy' : ''}`}
        width={width}
        height={bottom}
        role="img"
        aria-label="Messages by round, and each member’s decision"
      >
        {rounds.map((round, i) => (
          <g transform={`translate(${leftOf(i)} 0)`}>
            <rect
              class={`band ${part(`round-${round}`)}`}
              x={2}
              y={2}
              width={roundWidth - 4}
              height={bottom - 4}
              rx={6}
            />
            <text class="band-title" x={roundWidth / 2} y={17}>
              Round {round}
            </text>
          </g>
        ))}
        <text class="band-title" x={width - rightMargin - cardWidth / 2} y={17}>
          Decision
        </text>
        {members.map((id) => (
          <>
            <Lane {...props} id={id} y={yOf(id)} end={width - rightMargin - cardWidth} />
            <Decision {...props} {...layout} id={id} />
          </>
        ))}
        {rounds.flatMap((round, i) =>
          members.map((id) => {
            const received = relays.filter(({ to, said }) => to === id && said.round === round)
            return <Inbox {...props} {...layout} id={id} left={leftOf(i)} relays={received} />
          }),
        )}
      </svg>
      <Legend record={record} relays={relays} />
    </div>
  )
}

function Legend({ record, relays }: Pick<PictureProps, 'record'> & { readonly relays: readonly Relay[] }): JSX.Element {
  // Of the protocols with this picture, only the generals' oral messages have no signatures.
  const isSigned = record.plan?.protocol !== 'byzantine-generals'

  return (
    <p class="key">
      <span>
        <i class="faulty-key" /> traitor (thick arrows)
      </span>
      <span>{isSigned ? '✓a ✓b: signed by a, then by b' : 'a › b: b says that a said so'}</span>
      {relays.some((relay) => !isValid(record, relay)) && (
        <span>
          <s>value</s>: rejected
        </span>
      )}
    </p>
  )
}

/** The numbers of all f + 1 rounds. If more than `countMax` exist, a window of them that includes the current one. */
function roundsShown(record: Recorded, at: number, countMax: number): readonly number[] {
  // The current round is the highest that an honest member is in. A member increments its `round` once more when it
  // decides, so that last increment is taken back. The traitors (`liars`) are left out, since they report no decision.
  const honest = record.members.filter((id) => !record.liars.includes(id))
  const states = honest.flatMap((id) => (lastLookAt(record, id, at) as LockStepLook | undefined) ?? [])
  const current = Math.max(1, ...states.map(({ round, decision }) => (decision === undefined ? round : round - 1)))

  // For example, if 3 of 5 rounds fit, rounds 1 to 3 are shown until round 4 begins, and then rounds 2 to 4.
  const roundCount = Math.max(current, settingsOf(record).faults + 1)
  const shownCount = Math.min(countMax, roundCount)
  const lastShown = Math.max(current, shownCount)
  const firstShown = lastShown - shownCount + 1
  return Array.from({ length: shownCount }, (_, i) => firstShown + i)
}

/** The card at the end of a member's line. */
function Decision({ record, at, part, id, width, cardWidth, cardHeight, yOf }: MemberProps): JSX.Element {
  // "the default" is shortened to "default", which fits the card and names a CSS class.
  const decision = (lastLookAt(record, id, at) as LockStepLook | undefined)?.decision?.replace('the ', '')
  const isTraitor = record.liars.includes(id)
  const x = width - rightMargin - cardWidth
  return (
    <g class={`value-card decision is-${isTraitor ? 'traitor' : (decision ?? 'undecided')}`}>
      <rect
        class={part('decision', id)}
        x={x}
        y={yOf(id) - cardHeight / 2}
        width={cardWidth}
        height={cardHeight}
        rx={5}
      />
      <text x={x + cardWidth / 2} y={yOf(id)}>
        {isTraitor ? 'traitor' : fitted(decision ?? '', cardWidth)}
      </text>
    </g>
  )
}
