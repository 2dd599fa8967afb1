// A card is a small note beside a member on the playground's ring. It shows either a client's request to that member,
// or the member's tally: the votes that it has counted so far.
//
// The functions here share these props:
// - `record` is the recorded run, and `at` is the moment that is drawn.
// - `scene` is the current step of a lesson. It is undefined in free play, where there is no lesson.
// - `part` returns the CSS class of a card that the lesson highlights.
//
// `lookAt` returns a member's visible state. `lastLookAt` also does so for a member that is down, with its last state.

import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PictureProps } from '../../pictures/picture.ts'
import type { Tally } from '../../recording/lens.ts'
import { lastLookAt, lookAt, type Call } from '../../recording/recording.ts'
import { hueOf } from '../hues.ts'
import { dotsOf } from './messages.tsx'
import type { Seating } from './seating.ts'
import { between, square, xy, type Box, type Space } from './space.ts'

/** Unless a lesson picks the requests, only the latest few get a card. */
const clientsMax = 2
/** A longer line of a client's card is shortened to this many characters. */
const textMax = 16

export interface Card {
  /** The member beside which the card stands. */
  readonly owner: NodeId
  readonly box: Box
  readonly classes: string
  /** The decided value that the card reports, which gives it its color. */
  readonly value?: string | undefined
  /** The graphic at the top of the card. The two lines of text follow below it. */
  readonly head: JSX.Element
  readonly lines: readonly [string, string]
}

export interface CardsProps extends PictureProps {
  /**
   * How many votes are needed, by the name of what is counted, such as `promises`. This overrides the tally's own
   * number in runs whose settings choose the quorum sizes, because a member's state does not show those settings.
   */
  readonly needs?: Readonly<Record<string, number>>
}

/** A card that has no place yet. */
interface Draft extends Omit<Card, 'box'> {
  readonly headWidth: number
}

/** Makes the cards for the current moment, and reserves a place in `space` for each. */
export function placeCards(props: CardsProps, seating: Seating, space: Space): readonly Card[] {
  const messageBoxes = messageBoxesOf(props, seating)

  // Earlier cards get better places. The members at the bottom have the least space around them, so they go first.
  const lowestFirst = (a: NodeId, b: NodeId): number => seating.place(b).y - seating.place(a).y
  const tallyCards = props.record.members
    .toSorted(lowestFirst)
    .flatMap((owner) => tallyCard(props, owner, space.fontSize) ?? [])
  const clientCards = shownCalls(props)
    .toSorted((a, b) => lowestFirst(a.node, b.node))
    .map((call) => clientCard(props, call, space.fontSize))

  const place = ({ headWidth, ...card }: Draft): Card => {
    // The empty first line leaves space for the head.
    const { width, height } = space.sizeOf(['', ...card.lines])
    const size = { width: Math.max(width, headWidth) + 10, height: height + 10 }
    return { ...card, box: space.takeBest(seating.place(card.owner), size, seating.costNear(card.owner), messageBoxes) }
  }
  return [...tallyCards, ...clientCards].map(place)
}

/** For example, "2 votes, needs 3". Undefined if the member is not counting anything. */
function tallyCard({ record, at, part, needs }: CardsProps, owner: NodeId, fontSize: number): Draft | undefined {
  const tally = lookAt(record, owner, at)?.tally
  if (tally === undefined) return undefined

  const { of: pluralNoun, from: voters } = tally
  const needed = needs?.[pluralNoun] ?? tally.needed
  const noun = voters.length === 1 ? pluralNoun.replace(/s$/, '') : pluralNoun
  const isEnough = voters.length >= needed

  // A pip is the small circle for one vote.
  const pipSize = fontSize + 4
  return {
    owner,
    classes: `${isEnough ? 'is-ok' : 'is-open'} ${part('tally', owner)}`,
    head: <Pips tally={{ ...tally, needed }} size={pipSize} />,
    headWidth: pipSize * Math.max(needed, voters.length) + 4,
    lines: [`${voters.length} ${noun}`, isEnough ? 'enough' : `needs ${needed}`],
  }
}

/** A client's request (a call), and its outcome so far. */
function clientCard({ record, at, part }: CardsProps, call: Call, fontSize: number): Draft {
  const decision = decisionToTell(record, call.node, at)
  // Where only one value is decided, a request is just a wish, because another client's value may win.
  const request = decision === undefined ? call.text : `wants ${call.text}`
  const [status, outcome] = outcomeOf(call, at, decision)

  return {
    owner: call.node,
    value: status === 'is-ok' ? decision : undefined,
    classes: `${status} ${part('client', `call-${record.calls.indexOf(call)}`)}`,
    head: <ClientHead size={fontSize} />,
    headWidth: 4.6 * fontSize,
    lines: [shortened(request), shortened(outcome)],
  }
}

/**
 * Some protocols decide a single value, and tell that decision to every client. Returns the member's decision, or '' if
 * it has not decided yet. For all other protocols, returns undefined.
 */
function decisionToTell(record: PictureProps['record'], member: NodeId, at: number): string | undefined {
  return lastLookAt(record, member, at)?.tells
}

/**
 * The boxes that messages and their trails will cover when a lesson's step has finished its animation. Cards avoid
 * these instead of the current positions, so that they stay still during the animation.
 */
function messageBoxesOf(props: PictureProps, seating: Seating): readonly Box[] {
  if (props.scene === undefined) return []

  return dotsOf({ ...props, at: props.scene.at }, seating).flatMap(({ start, place, shape }) => {
    // A small dot, such as a heartbeat, has no trail.
    if (shape === 'small') return [square(place, 5)]

    const trail = [0.2, 0.4, 0.6, 0.8].map((share) => square(between(start, place, share), 6))
    return trail.concat(square(place, 14))
  })
}

/** The client requests that get a card. */
function shownCalls({ record, at, since: previousStepAt, scene }: PictureProps): readonly Call[] {
  const { calls } = record

  // A lesson's step may pick the requests itself, by index.
  const picked = scene?.clients?.flatMap((index) => calls[index] ?? [])
  if (picked !== undefined) return picked.filter((call) => call.at <= at)

  // Otherwise a request is shown if it still waits, or has ended since the previous step.
  const isCurrent = (call: Call): boolean =>
    call.ended === undefined || (call.ended.at > previousStepAt && !isMereInput(call))

  // In free play, any request to a protocol that decides a single value is shown, so that its card can tell the
  // decision.
  const isFreePlay = scene === undefined
  const getsDecision = ({ node }: Call): boolean => isFreePlay && decisionToTell(record, node, at) !== undefined

  return calls.filter((call) => call.at <= at && (isCurrent(call) || getsDecision(call))).slice(-clientsMax)
}

/** Whether a request only gave a member its input. Such a request is acknowledged at once, and has no result. */
function isMereInput({ at: startedAt, ended }: Call): boolean {
  return ended !== undefined && ended.at <= startedAt && ended.how === 'ok' && ended.told === undefined
}

/** The CSS class and the last line of a client's card. */
function outcomeOf({ ended }: Call, at: number, decision: string | undefined): readonly [status: string, text: string] {
  // A request that was acknowledged still waits while its member has not decided.
  const awaitsDecision = ended?.how === 'ok' && decision === ''
  if (ended === undefined || ended.at > at || awaitsDecision) return ['is-open', 'waiting']

  if (ended.how !== 'ok')
    return ['is-failed', { rejected: 'rejected', unknown: 'no reply', unsent: 'not sent' }[ended.how]]

  // `told` is the result of a read. A stale read has missed a confirmed write, so it is shown as a failure.
  return [ended.isStale === true ? 'is-failed' : 'is-ok', `told: ${decision ?? ended.told ?? 'ok'}`]
}

function shortened(text: string): string {
  return text.length > textMax ? `${text.slice(0, textMax - 1)}…` : text
}

/** The symbol for a client, around the origin. */
export function Figure({ transform }: { readonly transform: string }): JSX.Element {
  return <path class="client-figure" transform={transform} d="M-6 6a6 6 0 0 1 12 0zM0-1a3.2 3.2 0 1 1 .1 0z" />
}

function ClientHead({ size }: { readonly size: number }): JSX.Element {
  return (
    <>
      <Figure transform={`translate(${-1.6 * size} 0)`} />
      <text x={0.6 * size} y="0.35em">
        client
      </text>
    </>
  )
}

/** A small circle for each vote that is needed. Those that have been counted show the voter's name. */
function Pips({ tally: { from, needed }, size }: { readonly tally: Tally; readonly size: number }): JSX.Element {
  const count = Math.max(needed, from.length)
  return (
    <>
      {Array.from({ length: count }, (_, i) => (
        <g
          class={i < from.length ? 'pip is-counted' : 'pip'}
          transform={`translate(${(i - (count - 1) / 2) * size} 0)`}
        >
          <circle r={size / 2 - 1} />
          <text y="0.33em">{from[i]}</text>
        </g>
      ))}
    </>
  )
}

/** Draws a card that has been placed. */
export function CardMark({ card: { box, classes, value, head, lines } }: { readonly card: Card }): JSX.Element {
  // The card is a little smaller than its box, which leaves a gap between neighboring cards.
  const width = box.width - 4
  const height = box.height - 4

  return (
    <g
      class={`ring-card ${classes}`}
      style={value === undefined ? {} : { '--hue': hueOf(value) }}
      transform={`translate(${xy(box)})`}
    >
      <rect x={-width / 2} y={-height / 2} width={width} height={height} rx="7" />
      <g transform={`translate(0 ${-0.29 * height})`}>{head}</g>
      <text y="0.45em">{lines[0]}</text>
      <text class="outcome" y="1.6em">
        {lines[1]}
      </text>
    </g>
  )
}
