import type { NodeId } from 'synod/internal/core'
import type { LockStepSettings } from 'synod/internal/lab'
import type { JSX } from 'preact'
import type { LockStepMeaning } from '../../lenses/parts/lock-step.ts'
import type { Message } from '../../recording/message.ts'
import type { Recorded } from '../../recording/recording.ts'
import { Arrow, fitted, hasArrived } from '../lanes/lanes.tsx'
import type { PictureProps } from '../picture.ts'

// Draws the messages that a member receives in one round, in the playground's picture for the Byzantine generals and
// Dolev-Strong. Each member has a horizontal line (a lane), and each message is an arrow that ends in a card with its
// value. All sizes are in pixels. `part(...names)` names an element, and returns a CSS class if a lesson highlights it.

/**
 * A message that passes a value on. `said` holds the value, its round, and its _chain_: the members through which the
 * value claims to have come. A chain should begin with the commander, who has the original value.
 */
export type Relay = Message & { readonly said: NonNullable<LockStepMeaning['said']> }

export interface Layout {
  readonly roundWidth: number
  readonly laneHeight: number
  readonly cardWidth: number
  readonly cardHeight: number
  /** The vertical position of a member's line. */
  readonly yOf: (id: NodeId) => number
}

/** The commander (`sender`) and f, the number of traitors to tolerate. A model checker's run gets the defaults. */
export function settingsOf({ plan, members }: Recorded): Pick<LockStepSettings, 'sender' | 'faults'> {
  return { sender: members[0] ?? '', faults: 0, ...(plan?.settings as Partial<LockStepSettings> | undefined) }
}

/**
 * Whether a receiver accepts the chain of a message. The chain must start with the commander. In round r, it must have
 * exactly r members, or at least r if they have signed.
 */
export function isValid(record: Recorded, { said: { chain, round, isSigned } }: Relay): boolean {
  return chain[0] === settingsOf(record).sender && (isSigned ? chain.length >= round : chain.length === round)
}

export type MemberProps = PictureProps & Layout & { readonly id: NodeId }

/** The height that is set aside for the space between two cards, when they are fitted into a lane. */
const cardMargin = 4
/** A lower card has space for only one line of text. */
const twoLinesHeightMin = 30
/** A card with one line is widened to `wideCardWidth`, if its round's column is wider than `wideColumnWidth`. */
const wideCardWidth = 130
const wideColumnWidth = 200
/** A card up to this width has no space for a check mark before each of three or more signers. */
const narrowCardWidth = 60
/** The distance between a card's two lines of text, as a share of its height. */
const lineSpacing = 0.43

/** The position of item `i` of `count`, counted from their middle. Three items are at -1, 0 and 1. */
function fromMiddle(i: number, count: number): number {
  return i - (count - 1) / 2
}

/** The size of the cards in one stack. */
interface CardShape {
  readonly width: number
  readonly height: number
  /** A card normally has two lines: the value, and its chain. A card that is squeezed too low for that has one. */
  readonly isOneLine: boolean
  /** Whether a card with one line has been made wide enough for both texts, because the column allows it. */
  readonly isWidened: boolean
}

function cardShape({ roundWidth, laneHeight, cardWidth, cardHeight }: Layout, cardCount: number): CardShape {
  const height = Math.min(cardHeight, laneHeight / cardCount - cardMargin)
  const isOneLine = height < twoLinesHeightMin
  const isWidened = isOneLine && roundWidth > wideColumnWidth
  return { width: isWidened ? wideCardWidth : cardWidth, height, isOneLine, isWidened }
}

/** The text on a message's card: its value, and its chain as `✓a ✓b` if it is signed, or else as `a › b`. */
function linesOf({ said: { value, chain, isSigned } }: Relay, { width, isOneLine, isWidened }: CardShape): string[] {
  const checksEverySigner = width > narrowCardWidth || chain.length < 3
  const separator = checksEverySigner ? ' ✓' : ' '
  const chainText = isSigned ? `✓${chain.join(separator)}` : chain.join(' › ')

  if (!isOneLine) return [value, chainText]
  return [isWidened ? `${value} ${chainText}` : value]
}

/**
 * The messages of one round to member `id`. `left` is the left edge of the round's column, and `at` the moment that is
 * shown. If the messages do not all fit, the last card counts the rest.
 */
export function Inbox(props: MemberProps & { readonly left: number; readonly relays: readonly Relay[] }): JSX.Element {
  const { record, at, part, id, left, relays, roundWidth, laneHeight, cardHeight, yOf } = props
  const cardsMax = Math.max(2, Math.floor(laneHeight / (cardHeight + cardMargin)))
  // The cards are stacked in the order of their senders' lanes, so that the arrows do not cross.
  const shown = relays.toSorted((a, b) => yOf(a.from) - yOf(b.from)).slice(0, cardsMax)

  const shape = cardShape(props, shown.length)
  const { width, height } = shape
  // The arrows start just inside the column's left edge, and the cards end just inside its right edge.
  const arrowX = left + 5
  const x = left + roundWidth - width - 7
  const cardSpacing = height + 5

  return (
    <>
      {shown.map((relay, i) => {
        const { value, round } = relay.said
        // The stack is centered on the member's line.
        const y = yOf(id) + fromMiddle(i, shown.length) * cardSpacing
        const isOverflowCard = i === cardsMax - 1 && relays.length > cardsMax
        const lines = isOverflowCard ? [`${relays.length - i} more`] : linesOf(relay, shape)

        return (
          <>
            <Arrow {...props} message={relay} from={[arrowX, yOf(relay.from)]} to={[x, y]} />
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
                  <text x={x + width / 2} y={y + fromMiddle(row, lines.length) * lineSpacing * height}>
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
