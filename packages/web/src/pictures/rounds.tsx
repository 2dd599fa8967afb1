import type { NodeId } from 'synod/internal/core'
import type { LockStepSettings } from 'synod/internal/lab'
import type { JSX } from 'preact'
import type { LockStepLook, LockStepMeaning } from '../lenses/parts/lock-step.ts'
import type { Message } from '../recording/message.ts'
import { lastLookAt, type Recorded } from '../recording/recording.ts'
import { Arrow, clamp, fitted, hasArrived, Lane, namesWidth } from './lanes/lanes.tsx'
import type { PictureProps } from './picture.ts'
import './rounds.css'

// All sizes are in pixels.
const titlesHeight = 30
const roundWidthMin = 80
/** The space to the right and to the left of the decision cards. */
const rightMargin = 6
const decisionGap = 8

/**
 * A message that passes a value on. `said` holds the value, its round, and its _chain_: the members through which the
 * value claims to have come. A chain should begin with the commander, who has the original value.
 */
type Relay = Message & { readonly said: NonNullable<LockStepMeaning['said']> }

interface Layout {
  readonly roundWidth: number
  readonly laneHeight: number
  readonly cardWidth: number
  readonly cardHeight: number
  /** The vertical position of a member's line. */
  readonly yOf: (id: NodeId) => number
}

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

/** The commander (`sender`) and f, the number of traitors to tolerate. A model checker's run gets the defaults. */
function settingsOf({ plan, members }: Recorded): Pick<LockStepSettings, 'sender' | 'faults'> {
  return { sender: members[0] ?? '', faults: 0, ...(plan?.settings as Partial<LockStepSettings> | undefined) }
}

/** The numbers of all f + 1 rounds. If more than `countMax` exist, a window of them that includes the current one. */
function roundsShown(record: Recorded, at: number, countMax: number): readonly number[] {
  // The current round is the highest that a member is in. A member increments its `round` once more when it decides, so
  // that last increment is taken back. For a traitor that cannot be done, because it reports no decision.
  const honest = record.members.filter((id) => !record.liars.includes(id))
  const states = honest.flatMap((id) => (lastLookAt(record, id, at) as LockStepLook | undefined) ?? [])
  const current = Math.max(1, ...states.map(({ round, decision }) => (decision === undefined ? round : round - 1)))

  const roundCount = Math.max(current, settingsOf(record).faults + 1)
  const shownCount = Math.min(countMax, roundCount)
  const lastShown = Math.max(current, shownCount)
  const firstShown = lastShown - shownCount + 1
  return Array.from({ length: shownCount }, (_, i) => firstShown + i)
}

/**
 * Whether a receiver accepts the chain of a message. The chain must start with the commander. In round r, it must have
 * exactly r members, or at least r if they have signed.
 */
function isValid(record: Recorded, { said: { chain, round, isSigned } }: Relay): boolean {
  return chain[0] === settingsOf(record).sender && (isSigned ? chain.length >= round : chain.length === round)
}

type MemberProps = PictureProps & Layout & { readonly id: NodeId }

/** The messages of one round to one member. If they do not all fit, the last card counts the rest. */
function Inbox(props: MemberProps & { readonly left: number; readonly relays: readonly Relay[] }): JSX.Element {
  const { record, at, part, id, left, relays, roundWidth, laneHeight, cardWidth, cardHeight, yOf } = props
  const cardsMax = Math.max(2, Math.floor(laneHeight / (cardHeight + 4)))
  // The cards are stacked in the order of their senders' lanes, so that the arrows do not cross.
  const shown = relays.toSorted((a, b) => yOf(a.from) - yOf(b.from)).slice(0, cardsMax)

  // A card normally has two lines: the value, and its chain. A card that is squeezed too low for that has one line,
  // and is made wide enough for both if the column allows it.
  const height = Math.min(cardHeight, laneHeight / shown.length - 4)
  const isOneLine = height < 30
  const isWidened = isOneLine && roundWidth > 200
  const width = isWidened ? 130 : cardWidth
  const x = left + roundWidth - width - 7

  const linesOf = ({ said: { value, chain, isSigned } }: Relay): string[] => {
    // A narrow card has no space for a check mark before each of three or more signers.
    const separator = width > 60 || chain.length < 3 ? ' ✓' : ' '
    const chainText = isSigned ? `✓${chain.join(separator)}` : chain.join(' › ')

    if (!isOneLine) return [value, chainText]
    return [isWidened ? `${value} ${chainText}` : value]
  }

  return (
    <>
      {shown.map((relay, i) => {
        const { value, round } = relay.said
        // The stack is centered on the member's line.
        const y = yOf(id) + (i - (shown.length - 1) / 2) * (height + 5)
        const isOverflowCard = i === cardsMax - 1 && relays.length > cardsMax
        const lines = isOverflowCard ? [`${relays.length - i} more`] : linesOf(relay)

        return (
          <>
            <Arrow {...props} message={relay} from={[left + 5, yOf(relay.from)]} to={[x, y]} />
            {hasArrived(relay, at) && (
              <g class={`value-card is-${isValid(record, relay) ? value : 'rejected'}`}>
                <rect
                  class={part('card', `to-${id}`, `from-${relay.from}`, `in-${round}`, value)}
                  x={x}
                  y={y - height / 2}
                  width={width}
                  height={height}
                  rx={5}
                />
                {lines.map((line, row) => (
                  <text x={x + width / 2} y={y + (row - (lines.length - 1) / 2) * 0.43 * height}>
                    {fitted(line, width)}
                  </text>
                ))}
              </g>
            )}
          </>
        )
      })}
    </>
  )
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
