import type { JSX } from 'preact'
import type { PictureProps } from '../../pictures/picture.ts'
import type { Message } from '../../recording/message.ts'
import { inFlight } from '../../recording/recording.ts'
import { hueOf } from '../hues.ts'
import { along, type Place } from '../ring-parts.tsx'
import type { Seating } from './seating.ts'
import { normal, shifted, square, xy, type Box, type Space } from './space.ts'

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

/** A dot's name, in a box beside the dot. */
export interface Label {
  readonly dot: Dot
  readonly box: Box
  readonly lines: readonly string[]
}

/**
 * The CSS color variable for each kind of message. `asks` is a request for support, such as a vote, and `gives` carries
 * data. `client` forwards a client's request, `beat` is a heartbeat, and `other` is housekeeping.
 */
const kindHues = { asks: '--asks', gives: '--gives', client: '--text', beat: '--soft', other: '--soft' }
/** A dot travels this far to the left of its link, so that dots in opposite directions do not collide. */
const laneOffset = 5
/** With up to this many dots, each gets its own label. With more, those that have the same name share one. */
const separateLabelsMax = 2

/** The dots at the moment `at`. Leaves out the responses to heartbeats, and messages from a member to itself. */
export function dotsOf({ record, at, part, selectedMessage }: PictureProps, seating: Seating): readonly Dot[] {
  return inFlight(record, at)
    .filter(({ from, to, kind, isResponse }) => from !== to && !(isResponse === true && kind === 'beat'))
    .map((message) => {
      // A lost message has no arrival time, and is given a nominal one.
      const { from, to, sent, arrives = sent + 1, kind, text } = message
      const progress = (at - sent) / (arrives - sent)
      const line = seating.line(from, to)
      const inLane = (place: Place): Place => shifted(place, normal(line.from, line.to), laneOffset)
      const shape = shapeOf(message)

      return {
        message,
        name: kind === 'beat' ? 'heartbeat' : text || 'message',
        // The last argument of `along` is the distance to keep from the members' discs.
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

/** The radius around a dot that labels must leave free. */
function radiusOf({ isLit, shape }: Dot): number {
  if (isLit) return 13
  return shape === 'small' ? 4 : 9
}

function shapeOf({ kind, isResponse, isRefusal }: Message): Dot['shape'] {
  if (isRefusal === true) return 'refusal'
  if (kind === 'beat' || kind === 'other') return 'small'
  return isResponse === true ? 'response' : 'request'
}

/** Whether another dot looks the same, but has another name. Small dots are exempt: they all look the same anyway. */
function isAmbiguous({ hue, shape, name }: Dot, dots: readonly Dot[]): boolean {
  return shape !== 'small' && dots.some((other) => other.hue === hue && other.shape === shape && other.name !== name)
}

/** Whether the student can tell a dot's name: from its own label, or from that of a dot that has the same name. */
function isExplained(dot: Dot, labels: readonly Label[], dots: readonly Dot[]): boolean {
  return labels.some((label) => label.dot === dot || (label.dot.name === dot.name && !isAmbiguous(dot, dots)))
}

/** Puts labels beside the dots where `space` has room. The dots that remain unexplained go into the legend. */
export function placeLabels(
  dots: readonly Dot[],
  space: Space,
): { labels: readonly Label[]; legend: ReadonlyMap<string, Dot> } {
  for (const dot of dots) space.take(square(dot.place, radiusOf(dot)))

  // Earlier labels get better places, so the highlighted dots go first.
  const labels: Label[] = []
  for (const dot of dots.toSorted((a, b) => Number(b.isLit) - Number(a.isLit))) {
    const sharesLabel = dots.length > separateLabelsMax && isExplained(dot, labels, dots)
    const isUnimportant = dot.shape === 'small' && !dot.isLit
    if (sharesLabel || isUnimportant) continue

    const onTwoLines = dot.name.replace(' ', '\n').split('\n')
    const label = tryLabel(dot, [dot.name], space) ?? tryLabel(dot, onTwoLines, space)
    if (label !== undefined) labels.push(label)
  }

  const unexplained = dots.filter((dot) => !isExplained(dot, labels, dots))
  return { labels, legend: new Map(unexplained.map((dot) => [legendText(dot, unexplained, dots), dot])) }
}

/** Takes a place for a label beside its dot. Returns undefined if no place is free. */
function tryLabel(dot: Dot, lines: readonly string[], space: Space): Label | undefined {
  const box = space.takeBeside(dot.place, radiusOf(dot), space.sizeOf(lines))
  return box && { dot, box, lines }
}

/** A dot's text in the legend. Dots that get the same text share one entry. */
function legendText(dot: Dot, unexplained: readonly Dot[], dots: readonly Dot[]): string {
  // Small dots all look the same, so one entry lists all their names.
  if (dot.shape === 'small') {
    const names = unexplained.filter(({ shape }) => shape === 'small').map(({ name }) => name)
    return [...new Set(names)].join(' or ')
  }

  if (!isAmbiguous(dot, dots)) return dot.name

  // The symbol alone does not identify these dots, so add the links on which they travel, as in `a→b`.
  const links = unexplained.filter(({ name }) => name === dot.name).map(({ message: { from, to } }) => `${from}→${to}`)
  return `${dot.name} (${[...new Set(links)].join(', ')})`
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

export function LabelMark({ label: { dot, box, lines } }: { readonly label: Label }): JSX.Element {
  return (
    <g class="message-label" style={{ '--hue': dot.hue }} transform={`translate(${xy(box)})`}>
      <rect x={-box.width / 2} y={-box.height / 2} width={box.width} height={box.height} rx="5" />
      {lines.map((line, i) => (
        <text y={`${0.33 + 1.15 * (i - (lines.length - 1) / 2)}em`}>{line}</text>
      ))}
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
