import type { JSX } from 'preact'
import type { PictureProps } from '../../pictures/picture.ts'
import type { Message } from '../../recording/message.ts'
import { inFlight } from '../../recording/recording.ts'
import { hueOf } from '../hues.ts'
import { along, type Place } from '../ring-parts.tsx'
import type { Seating } from './seating.ts'
import { normal, shifted, xy } from './geometry.ts'

/** A message in flight on the ring, drawn as a dot that travels from its sender to its receiver. */
export interface Dot {
  readonly message: Message
  /** The text of its label, such as `heartbeat`. */
  readonly name: string
  /** Where its trail begins, beside the sender. */
  readonly start: Place
  /** Its current position. */
  readonly place: Place
  readonly hue: string
  /** Heartbeats and housekeeping messages are `small`. */
  readonly shape: 'request' | 'response' | 'refusal' | 'small'
  /** Whether the lesson highlights it, or the student has selected it. */
  readonly isLit: boolean
}

/**
 * The CSS color variable for each kind of message. `asks` is a request for support, such as a vote, and `gives` carries
 * data. `client` forwards a client's request, `beat` is a heartbeat, and `other` is housekeeping.
 */
const kindHues = { asks: '--asks', gives: '--gives', client: '--text', beat: '--soft', other: '--soft' }
/** A dot travels this far to the left of its link, so that dots in opposite directions do not collide. */
const laneOffset = 5

/** The dots at the moment `at`. Leaves out the responses to heartbeats, and messages from a member to itself. */
export function dotsOf({ record, at, part, selectedMessage }: PictureProps, seating: Seating): readonly Dot[] {
  return inFlight(record, at)
    .filter(({ from, to, kind, isResponse }) => from !== to && !(isResponse === true && kind === 'beat'))
    .map((message) => {
      // Only a lost message has no arrival time, and `inFlight` leaves those out. The default is for the type checker.
      const { from, to, sent, arrives = sent + 1, kind, text } = message
      const progress = (at - sent) / (arrives - sent)
      const line = seating.line(from, to)
      // `normal` is the direction to the left of the link.
      const inLane = (place: Place): Place => shifted(place, normal(line.from, line.to), laneOffset)
      const shape = shapeOf(message)

      return {
        message,
        name: kind === 'beat' ? 'heartbeat' : text || 'message',
        // `along` returns the point at a share of the line, which here ends 8 or 14 SVG units short of the members'
        // discs. The trail starts where the drawn link does. The dot's center stays its radius of 6 further in.
        start: inLane(along(line, 0, 8)),
        place: inLane(along(line, progress, 14)),
        hue: dotHue(message, shape),
        shape,
        // `part` returns a CSS class if the lesson highlights this message, and otherwise ''.
        isLit: part('message', `from-${from}`, `to-${to}`) !== '' || message === selectedMessage,
      }
    })
}

/** A dot that is not small has the color of the value that it carries, if any. Otherwise its shape and kind decide. */
function dotHue({ kind, value = '' }: Message, shape: Dot['shape']): string {
  if (value !== '' && shape !== 'small') return hueOf(value)
  return `var(${shape === 'refusal' ? '--text' : kindHues[kind]})`
}

function shapeOf({ kind, isResponse, isRefusal }: Message): Dot['shape'] {
  if (isRefusal === true) return 'refusal'
  if (kind === 'beat' || kind === 'other') return 'small'
  return isResponse === true ? 'response' : 'request'
}

function Shape({ shape }: Pick<Dot, 'shape'>): JSX.Element {
  if (shape === 'refusal') return <path class="message refusal" d="M-6-6 6 6M-6 6 6-6" />
  return <circle class={`message ${shape}`} r={shape === 'small' ? 2.5 : 6} />
}

/**
 * Draws a dot with a trail back to its sender. The message is selected as soon as the pointer is pressed, because the
 * dot may have moved away before a click is complete.
 */
export function DotMark({
  dot,
  selectMessage,
}: Pick<PictureProps, 'selectMessage'> & { readonly dot: Dot }): JSX.Element {
  const { message, name, start, place, hue, shape, isLit } = dot
  return (
    <g style={{ '--hue': hue }}>
      {shape !== 'small' && <path class="trail" d={`M${xy(start)}L${xy(place)}`} />}
      <g transform={`translate(${xy(place)})`}>
        <title>{`${message.from} → ${message.to}: ${name}`}</title>
        {isLit && <circle class="message-halo lit" r={shape === 'small' ? 8 : 11} />}
        <Shape shape={shape} />
        {selectMessage && <circle class="message-target" r="16" onPointerDown={() => selectMessage(message)} />}
      </g>
    </g>
  )
}

/** An entry of the legend. */
export function DotKey({ dot: { hue, shape }, text }: { readonly dot: Dot; readonly text: string }): JSX.Element {
  return (
    <span>
      <svg class="dot-key" viewBox="-8 -8 16 16" style={{ '--hue': hue }} aria-hidden="true">
        <Shape shape={shape} />
      </svg>{' '}
      {text}
    </span>
  )
}
