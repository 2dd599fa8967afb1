import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import { isCut, isFrozen } from '../recording/faults.ts'
import type { Message } from '../recording/message.ts'
import { inFlight, lookAt, timeoutAt, type Recorded } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import {
  along,
  centerOf,
  Disc,
  lineHeight,
  Link,
  placeOf,
  ringBox,
  round,
  SchedulerMark,
  type Ellipse,
  type Line,
  type Place,
} from './ring-parts.tsx'
import { statusText } from './status-text.ts'

/** From this many members on, discs are smaller and have no text below them. */
const crowd = 8
/** A longer text would overlap that of the next member. */
const wordsMax = 20
const captionsMax = 2
/** On a phone, the ring has this width in SVG units, and this many pixels per unit. */
const [phoneWidth, phoneScale] = [496, 0.72]

interface RingProps extends PictureProps {
  /** Draws each member's timer as an arc. A full circle stands for this many milliseconds. */
  readonly timerSpan?: number
  /** On a phone, the height in pixels that the rest of the picture needs. */
  readonly below?: number
}

/**
 * The members and the messages in flight.
 *
 * Parts: `member ID`, `timer ID`, `message from-ID to-ID`.
 */
export function Ring(props: RingProps): JSX.Element {
  const { record, at, part } = props
  const { members } = record
  const isCrowded = members.length >= crowd
  const radius = isCrowded ? 20 : members.length > 5 ? 23 : 27
  const ellipse = props.isPhone === true ? flattened(props) : round
  const links = latest(record.cuts, at)?.links ?? new Set<string>()
  const lineOf = (from: NodeId, to: NodeId): Line => ({
    from: placeOf(members.indexOf(from), members.length, ellipse),
    to: placeOf(members.indexOf(to), members.length, ellipse),
    radius,
  })
  const pairs = members.flatMap((one, i) => members.slice(i + 1).map((other) => [one, other] as const))
  const messages = inFlight(record, at).filter(({ kind, isResponse }) => !(isResponse === true && kind === 'beat'))
  return (
    <div class="network">
      <svg
        class={`ring${isCrowded ? ' crowded' : ''}`}
        viewBox={ringBox(members.length, 18, ellipse)}
        style={props.isPhone === true ? { maxWidth: phoneWidth * phoneScale } : {}}
        role="group"
        aria-label="Members"
      >
        {pairs.map(([one, other]) => (
          <Link key={`${one} ${other}`} line={lineOf(one, other)} isCut={isCut(links, one, other)} />
        ))}
        {messages.map((message) => (
          <Arrow message={message} at={at} line={lineOf(message.from, message.to)} part={part} />
        ))}
        {record.scheduler !== undefined && <SchedulerMark held={heldAt(record, at)} ellipse={ellipse} />}
        {members.map((id) => (
          <Member {...props} key={id} id={id} radius={radius} ellipse={ellipse} />
        ))}
      </svg>
      <Captions messages={messages} hasCut={links.size > 0} part={part} />
    </div>
  )
}

/** A phone lacks height. The ring gets flatter instead of smaller, so that its text stays readable. */
function flattened({ record: { members }, height, below = 290 }: RingProps): Ellipse {
  const count = members.length
  // The ring is this many vertical semi-axes high, plus the discs and their words.
  const span = count % 2 === 0 ? 2 : 1 + Math.cos(Math.PI / count)
  const fitting = ((height - below) / phoneScale - 112) / Math.max(1, span)
  return { width: phoneWidth, axes: { x: 164, y: Math.min(round.axes.y, Math.max(count > 3 ? 64 : 48, fitting)) } }
}

/** A member's words are outside the ring, where no messages pass. At the sides, that takes two short lines. */
function wordsLayout(words: string, { x, y }: Place, radius: number, ellipse: Ellipse): { lines: string[]; at: Place } {
  const center = centerOf(ellipse)
  const isAtSide = Math.abs(x - center.x) > 0.9 * ellipse.axes.x
  const lines = isAtSide ? words.split(/, (?=[^,]{3,}$)/) : [words]
  const top = y < center.y - 1 ? -radius - 14 - lineHeight * (lines.length - 1) : radius + 23
  return { lines, at: { x: isAtSide ? 8 * Math.sign(x - center.x) : 0, y: top } }
}

function Member(
  props: RingProps & { readonly id: NodeId; readonly radius: number; readonly ellipse: Ellipse },
): JSX.Element {
  const { record, at, part, select, timerSpan, id, radius, ellipse } = props
  const look = lookAt(record, id, at)
  const isStill = isFrozen(record.plan, id, at)
  const words = statusText(look, isStill)
  const shown = words.length > wordsMax ? (look?.words ?? '') : words
  const { x, y } = placeOf(record.members.indexOf(id), record.members.length, ellipse)
  const layout = wordsLayout(shown, { x, y }, radius, ellipse)
  const due = look?.role === 'leads' ? undefined : timeoutAt(record, id, at)
  return (
    <g
      class={`member ${look?.role ?? 'down'}${isStill ? ' frozen' : ''} ${part('member', id)}`}
      transform={`translate(${x} ${y})`}
      role="img"
      aria-label={`${id}, ${words}`}
      onClick={select && (() => select(id))}
    >
      <Disc
        name={id}
        words={layout.lines}
        radius={radius}
        isByzantine={record.liars.includes(id)}
        wordsAt={layout.at}
      />
      {due !== undefined && timerSpan !== undefined && (
        <circle
          class={`timer ${part('timer', id)}`}
          r={radius + 3}
          pathLength={timerSpan}
          stroke-dasharray={`${Math.max(0, due - at)} ${timerSpan}`}
          transform="rotate(-90)"
        />
      )}
    </g>
  )
}

/** Counts the messages that have left and have not arrived. */
function heldAt({ messages }: Recorded, at: number): number {
  return messages.filter(({ from, to, sent, arrives = Infinity }) => from !== to && sent <= at && arrives > at).length
}

interface ArrowProps extends Pick<PictureProps, 'at' | 'part'> {
  readonly message: Message
  readonly line: Line
}

/** A dot with a trail back to its sender. */
function Arrow({ message, at, line, part }: ArrowProps): JSX.Element {
  const { sent, arrives = sent + 1, kind } = message
  const [start, { x, y }] = [along(line, 0, 8), along(line, (at - sent) / (arrives - sent), 12)]
  const isSmall = kind === 'beat' || kind === 'other'
  const radius = isSmall ? 3.5 : 6
  return (
    <>
      {!isSmall && <line class={`trail ${classesOf(message)}`} x1={start.x} y1={start.y} x2={x} y2={y} />}
      {isLit(message, part) && <circle class="message-halo lit" cx={x} cy={y} r={radius + 5} />}
      <circle class={`message ${classesOf(message)}`} cx={x} cy={y} r={radius} />
    </>
  )
}

function classesOf({ kind, isResponse, isRefusal }: Message): string {
  if (isRefusal === true) return 'refusal'
  return isResponse === true ? `${kind} answer` : kind
}

function isLit({ from, to }: Message, part: PictureProps['part']): boolean {
  return part('message', `from-${from}`, `to-${to}`) !== ''
}

interface CaptionsProps extends Pick<PictureProps, 'part'> {
  readonly messages: readonly Message[]
  readonly hasCut: boolean
}

/** Names the messages below the ring, where labels cannot overlap. */
function Captions({ messages, hasCut, part }: CaptionsProps): JSX.Element {
  const rank = (message: Message): number => {
    if (isLit(message, part)) return 3
    return message.isRefusal === true ? 2 : message.kind === 'beat' ? 0 : 1
  }
  const named = messages.filter(({ kind }) => kind !== 'other').toSorted((a, b) => rank(b) - rank(a))
  // Each kind of dot gets a caption before any gets a second one.
  const firsts = named.filter((message) => message === named.find((other) => classesOf(other) === classesOf(message)))
  const byText = new Map([...firsts, ...named].map((each) => [each.kind === 'beat' ? 'heartbeat' : each.text, each]))
  return (
    <p class="key">
      {[...byText].slice(0, captionsMax).map(([text, message]) => (
        <span>
          <i class={`dot ${classesOf(message)}`} /> {text === '' ? 'message' : text}
        </span>
      ))}
      {hasCut && (
        <span>
          <i class="cut-key" /> link is cut
        </span>
      )}
    </p>
  )
}
