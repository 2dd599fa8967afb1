import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PictureProps } from '../../pictures/picture.ts'
import type { Tally } from '../../recording/lens.ts'
import { lastLookAt, lookAt, type Call } from '../../recording/recording.ts'
import { hueOf } from '../hues.ts'
import { dotsOf } from './messages.tsx'
import type { Seating } from './seating.ts'
import { between, square, xy, type Box, type Space } from './space.ts'

const clientsMax = 2
/** A longer line of a client's card is shortened to this many characters. */
const textMax = 16

/**
 * A note beside a member on the ring. It shows a client's request, or the member's tally (the votes it has counted).
 */
export interface Card {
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
  /** Quorum sizes by `Tally.of`, for runs whose settings choose them. A member's state does not show those. */
  readonly needs?: Readonly<Record<string, number>>
}

/** Makes the cards for the current moment, and reserves a place in `space` for each. */
export function placeCards(props: CardsProps, seating: Seating, space: Space): readonly Card[] {
  const { record, at, part } = props
  // A pip is the small circle for one vote.
  const pipSize = space.fontSize + 4
  const traffic = trafficOf(props, seating)
  const placeCard = (card: Omit<Card, 'box'>, headWidth: number): Card => {
    // The empty first line leaves space for the head.
    const { width, height } = space.sizeOf(['', ...card.lines])
    const size = { width: Math.max(width, headWidth) + 10, height: height + 10 }
    return { ...card, box: space.takeBest(seating.place(card.owner), size, seating.costNear(card.owner), traffic) }
  }

  // The members at the bottom have the least space around them, so they choose first.
  const lowestFirst = (a: NodeId, b: NodeId): number => seating.place(b).y - seating.place(a).y

  const tallies = record.members.toSorted(lowestFirst).flatMap((owner) => {
    const tally = lookAt(record, owner, at)?.tally
    if (tally === undefined) return []

    // `of` names what is counted, such as `votes`, and `from` lists the members that have given one.
    const { of, from } = tally
    const needed = props.needs?.[of] ?? tally.needed
    const lines = [
      `${from.length} ${from.length === 1 ? of.replace(/s$/, '') : of}`,
      from.length < needed ? `needs ${needed}` : 'enough',
    ] as const
    const classes = `${from.length >= needed ? 'is-ok' : 'is-open'} ${part('tally', owner)}`
    const head = <Pips tally={{ of, from, needed }} size={pipSize} />
    return placeCard({ owner, classes, head, lines }, pipSize * Math.max(needed, from.length) + 4)
  })

  const calls = shownCalls(props).toSorted((a, b) => lowestFirst(a.node, b.node))
  const clients = calls.map((call) => {
    const decision = lastLookAt(record, call.node, at)?.tells
    const [status, outcome] = outcomeOf(call, at, decision)
    const classes = `${status} ${part('client', `call-${record.calls.indexOf(call)}`)}`
    const lines = [shortened(decision === undefined ? call.text : `wants ${call.text}`), shortened(outcome)] as const
    return placeCard(
      {
        owner: call.node,
        value: status === 'is-ok' ? decision : undefined,
        classes,
        head: <ClientHead size={space.fontSize} />,
        lines,
      },
      4.6 * space.fontSize,
    )
  })

  return [...tallies, ...clients]
}

/**
 * The boxes that messages and their trails will cover when a lesson's step has finished its animation. Cards avoid
 * these instead of the current positions, so that they stay still during the animation.
 */
function trafficOf(props: PictureProps, seating: Seating): readonly Box[] {
  if (props.scene === undefined) return []
  return dotsOf({ ...props, at: props.scene.at }, seating).flatMap(({ start, place, shape }) =>
    shape === 'small'
      ? square(place, 5)
      : [0.2, 0.4, 0.6, 0.8].map((share) => square(between(start, place, share), 6)).concat(square(place, 14)),
  )
}

/**
 * The client requests that get a card. A lesson's step (`scene`) may list them. Otherwise they are those that still
 * wait, or have ended since the previous step.
 *
 * A request that only gives a member its input is acknowledged at once, which is not worth a card. In free play it gets
 * one nevertheless if the protocol will tell the client a decision (`tells`).
 */
function shownCalls({ record, at, since, scene }: PictureProps): readonly Call[] {
  const { calls } = record
  const picked = scene?.clients?.flatMap((index) => calls[index] ?? [])
  if (picked !== undefined) return picked.filter((call) => call.at <= at)

  const isCurrent = ({ at: asked, ended }: Call): boolean =>
    ended === undefined || (ended.at > since && (ended.at > asked || ended.how !== 'ok' || ended.told !== undefined))
  const wantsDecision = ({ node }: Call): boolean =>
    scene === undefined && lastLookAt(record, node, at)?.tells !== undefined

  return calls.filter((call) => call.at <= at && (isCurrent(call) || wantsDecision(call))).slice(-clientsMax)
}

/**
 * The CSS class and the last line of a client's card. `decision` is empty while the member has not decided, and
 * undefined if the protocol does not decide a single value.
 */
function outcomeOf({ ended }: Call, at: number, decision: string | undefined): readonly [status: string, text: string] {
  if (ended === undefined || ended.at > at || (ended.how === 'ok' && decision === '')) return ['is-open', 'waiting']
  if (ended.how === 'ok')
    return [ended.isStale === true ? 'is-failed' : 'is-ok', `told: ${decision ?? ended.told ?? 'ok'}`]
  return ['is-failed', { rejected: 'rejected', unknown: 'no reply', unsent: 'not sent' }[ended.how]]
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

export function CardMark({ card: { box, classes, value, head, lines } }: { readonly card: Card }): JSX.Element {
  const [width, height] = [box.width - 4, box.height - 4]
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
