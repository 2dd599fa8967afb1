import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { Message } from '../../recording/message.ts'
import { lookAt } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'
import './lanes.css'

// Parts of the playground's diagrams in which each member is a horizontal line (a lane), and each phase or round is a
// column. They draw the moment `at` of a recorded run, in which `liars` are the Byzantine members. Sizes are in pixels.

export type Point = readonly [x: number, y: number]

/** The space for the members' names. */
export const namesWidth = 34

export function clamp(min: number, value: number, max: number): number {
  return Math.max(min, Math.min(max, value))
}

/**
 * Whether a message has been received. It never is if the network lost it, or if its receiver was down (`isMissed`).
 */
export function hasArrived({ arrives = Infinity, isMissed }: Message, at: number): boolean {
  return arrives <= at && !isMissed
}

/** A member's name, and its line at the height `y` up to the x position `end`. A lesson can highlight `member ID`. */
export function Lane(
  props: PictureProps & { readonly id: NodeId; readonly y: number; readonly end: number },
): JSX.Element {
  const { record, at, part, select, id, y, end } = props
  // A member has a visible state, with its role, only while it is up.
  const role = lookAt(record, id, at)?.role ?? 'down'
  return (
    <g class={`lane-of is-${role} ${record.liars.includes(id) ? 'is-faulty' : ''}`} onClick={() => select?.(id)}>
      <line x1={namesWidth - 4} x2={end} y1={y} y2={y} />
      <circle class="body" cx={17} cy={y} r={12} />
      <circle class={`halo ${part('member', id)}`} cx={17} cy={y} r={16} />
      <text x={17} y={y}>
        {id.slice(0, 3)}
      </text>
    </g>
  )
}

interface ArrowProps extends Pick<PictureProps, 'record' | 'at' | 'selectMessage' | 'selectedMessage'> {
  readonly message: Message
  readonly from: Point
  readonly to: Point
}

/**
 * A lost message ends in a cross after this fraction of its way. Arrows that point down and up get different fractions,
 * to keep the crosses of opposite messages apart.
 */
const lostAt = { down: 0.72, up: 0.36 }
/** A message in flight is drawn up to this fraction of its way at most. Any further, it would look delivered. */
const inFlightMax = 0.85

/** A message, as far as it has traveled. It ends in a dot while in flight, and in a cross if it was lost. */
export function Arrow({ record, at, message, from, to, selectMessage, selectedMessage }: ArrowProps): JSX.Element {
  const [x1, y1] = from
  const [x2, y2] = to
  // A message that the network loses has no time of arrival. It is animated as if it had the typical latency.
  const { sent, arrives = sent + record.typicalLatency } = message
  const isLost = message.arrives === undefined || message.isMissed

  // The arrow grows with time, until it has covered its final fraction of the way to the receiver.
  const finalFraction = isLost ? lostAt[y2 > y1 ? 'down' : 'up'] : 1
  const fraction = at >= arrives ? finalFraction : Math.min(finalFraction, inFlightMax, (at - sent) / (arrives - sent))
  const hasEnded = fraction === finalFraction
  const x = x1 + fraction * (x2 - x1)
  const y = y1 + fraction * (y2 - y1)

  const states = [
    record.liars.includes(message.from) ? 'is-faulty' : '',
    message === selectedMessage ? 'is-selected' : '',
  ]
  return (
    <g class={`arrow ${isLost && hasEnded ? 'is-lost' : ''} ${states.join(' ')}`}>
      <line x1={x1} y1={y1} x2={x} y2={y} />
      {!hasEnded && <circle cx={x} cy={y} r={4} />}
      {hasEnded && isLost && <path d={`M${x - 4} ${y - 4}l8 8m0 -8l-8 8`} />}
      {hasEnded && !isLost && <Arrowhead from={from} to={to} />}
      {selectMessage && (
        <line class="arrow-target" x1={x1} y1={y1} x2={x} y2={y} onPointerDown={() => selectMessage(message)} />
      )}
    </g>
  )
}

export function Arrowhead({ from: [x1, y1], to: [x2, y2] }: Pick<ArrowProps, 'from' | 'to'>): JSX.Element {
  const degrees = (Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI
  return <path d="M0 0l-9 -4v8z" transform={`translate(${x2} ${y2}) rotate(${degrees})`} />
}

/** The width of a character at 12 px, with a margin. */
const characterWidth = 6.8

/** Shortens a text that would not fit. */
export function fitted(text: string, width: number): string {
  const count = Math.floor(width / characterWidth)
  return text.length <= count ? text : `${text.slice(0, count - 1)}…`
}
