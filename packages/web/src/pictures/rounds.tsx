import type { NodeId } from 'synod/internal/core'
import type { LockStepSettings } from 'synod/internal/lab'
import type { JSX } from 'preact'
import type { LockStepLook, LockStepMeaning } from '../lenses/parts/lock-step.ts'
import type { Message } from '../recording/message.ts'
import { lastLookAt, type Recorded } from '../recording/recording.ts'
import { Arrow, clamp, fitted, hasArrived, Lane, namesWidth } from './lanes/lanes.tsx'
import type { PictureProps } from './picture.ts'

const titlesHeight = 30
const roundWidthMin = 80

/** A message that passes a value on. `said` holds the value, its round, and the chain of members that it claims. */
type Relay = Message & { readonly said: NonNullable<LockStepMeaning['said']> }

interface Layout {
  readonly roundWidth: number
  readonly laneHeight: number
  readonly cardWidth: number
  readonly cardHeight: number
  readonly yOf: (id: NodeId) => number
}

/**
 * The picture for the Byzantine generals and Dolev-Strong: a line for each member and a column for each round, with a
 * card for each message that a member received.
 *
 * A lesson can highlight `member ID`, `round-ROUND`, `card to-ID from-ID in-ROUND VALUE` and `decision ID`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, width, height, part } = props
  const { members } = record
  const relays = record.messages.filter((message): message is Relay => message.sent <= at && 'said' in message)

  const isRoomy = width > 760 && height > 130 * members.length
  const cardWidth = isRoomy ? 92 : 58
  const space = width - namesWidth - cardWidth - 14
  const rounds = roundsShown(record, at, Math.max(1, Math.floor(space / roundWidthMin)))
  const laneHeight = clamp(44, (height - titlesHeight - 70) / members.length, 150)
  const yOf = (id: NodeId): number => titlesHeight + (members.indexOf(id) + 0.5) * laneHeight
  const layout = { roundWidth: space / rounds.length, laneHeight, cardWidth, cardHeight: isRoomy ? 46 : 32, yOf }
  const bottom = titlesHeight + members.length * laneHeight
  const leftOf = (column: number): number => namesWidth + column * layout.roundWidth
  const isSigned = record.plan?.protocol !== 'byzantine-generals'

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
              width={layout.roundWidth - 4}
              height={bottom - 4}
              rx={6}
            />
            <text class="band-title" x={layout.roundWidth / 2} y={17}>
              Round {round}
            </text>
          </g>
        ))}
        <text class="band-title" x={width - 6 - cardWidth / 2} y={17}>
          Decision
        </text>
        {members.map((id) => (
          <>
            <Lane {...props} id={id} y={yOf(id)} end={width - 6 - cardWidth} />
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
    </div>
  )
}

/** The run's settings. A model checker path has none, and gets the defaults. */
function settingsOf({ plan, members }: Recorded): Pick<LockStepSettings, 'sender' | 'faults'> {
  return { sender: members[0] ?? '', faults: 0, ...(plan?.settings as Partial<LockStepSettings> | undefined) }
}

/** All f + 1 rounds, or as many as fit up to the current one. */
function roundsShown(record: Recorded, at: number, countMax: number): readonly number[] {
  // A traitor reports no decision, so its round counter says nothing about the end.
  const honest = record.members.filter((id) => !record.liars.includes(id))
  const looks = honest.flatMap((id) => (lastLookAt(record, id, at) as LockStepLook | undefined) ?? [])
  // A member that has decided has already counted past its last round.
  const current = Math.max(1, ...looks.map(({ round, decision }) => (decision === undefined ? round : round - 1)))

  const count = Math.min(countMax, Math.max(current, settingsOf(record).faults + 1))
  return Array.from({ length: count }, (_, i) => Math.max(current, count) - count + i + 1)
}

/** A chain must start with the sender. In round r, a path has exactly r members, and a signed value at least r. */
function isValid(record: Recorded, { said: { chain, round, isSigned } }: Relay): boolean {
  return chain[0] === settingsOf(record).sender && (isSigned ? chain.length >= round : chain.length === round)
}

type MemberProps = PictureProps & Layout & { readonly id: NodeId }

/** The messages of one round to one member. If they do not all fit, the last card counts the rest. */
function Inbox(props: MemberProps & { readonly left: number; readonly relays: readonly Relay[] }): JSX.Element {
  const { record, at, part, id, left, relays, roundWidth, laneHeight, cardWidth, cardHeight, yOf } = props
  const cardsMax = Math.max(2, Math.floor(laneHeight / (cardHeight + 4)))
  const shown = relays.toSorted((a, b) => yOf(a.from) - yOf(b.from)).slice(0, cardsMax)
  const height = Math.min(cardHeight, laneHeight / shown.length - 4)
  const isOneLine = height < 30
  const width = isOneLine && roundWidth > 200 ? 130 : cardWidth
  const x = left + roundWidth - width - 7

  return (
    <>
      {shown.map((relay, i) => {
        const { value, chain, round, isSigned } = relay.said
        const y = yOf(id) + (i - (shown.length - 1) / 2) * (height + 5)
        const isOverflowCard = i === cardsMax - 1 && relays.length > cardsMax

        const separator = width > 60 || chain.length < 3 ? ' ✓' : ' '
        const path = isSigned ? `✓${chain.join(separator)}` : chain.join(' › ')
        const singleLine = width > cardWidth ? `${value} ${path}` : value
        const lines = isOneLine ? [singleLine] : [value, path]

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
                {(isOverflowCard ? [`${relays.length - i} more`] : lines).map((line, row, { length }) => (
                  <text x={x + width / 2} y={y + (row - (length - 1) / 2) * 0.43 * height}>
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

function Decision({ record, at, part, id, width, cardWidth, cardHeight, yOf }: MemberProps): JSX.Element {
  // "the default" is shortened to "default", which fits the card and names a CSS class.
  const decision = (lastLookAt(record, id, at) as LockStepLook | undefined)?.decision?.replace('the ', '')
  const isTraitor = record.liars.includes(id)
  const x = width - 6 - cardWidth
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
