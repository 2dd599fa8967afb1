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
  readonly name: string
  /** Where its trail begins, beside the sender. `place` is its current position. */
  readonly start: Place
  readonly place: Place
  readonly hue: string
  /** Heartbeats and housekeeping messages are `small`. */
  readonly shape: 'request' | 'response' | 'refusal' | 'small'
  /** Whether the lesson highlights it, or the student has selected it. */
  readonly isLit: boolean
}

export interface Label {
  readonly dot: Dot
  readonly box: Box
  readonly lines: readonly string[]
}

const kindHues = { asks: '--asks', gives: '--gives', client: '--text', beat: '--soft', other: '--soft' }
/** Messages in opposite directions pass each other at twice this distance. */
const laneOffset = 5
/** With up to this many dots, each gets its own label. With more, those that have the same name share one. */
const dotsFew = 2

/** The dots at the moment `at`. Leaves out the responses to heartbeats, and messages from a member to itself. */
export function dotsOf({ record, at, part, selectedMessage }: PictureProps, seating: Seating): readonly Dot[] {
  return inFlight(record, at)
    .filter(({ from, to, kind, isResponse }) => from !== to && !(isResponse === true && kind === 'beat'))
    .map((message) => {
      const { from, to, sent, arrives = sent + 1, kind, text } = message
      const line = seating.line(from, to)
      const aside = (place: Place): Place => shifted(place, normal(line.from, line.to), laneOffset)
      const shape = shapeOf(message)
      return {
        message,
        name: kind === 'beat' ? 'heartbeat' : text || 'message',
        start: aside(along(line, 0, 8)),
        place: aside(along(line, (at - sent) / (arrives - sent), 14)),
        hue: dotHue(message, shape),
        shape,
        // `part` returns a CSS class if the lesson highlights this message, and otherwise ''.
        isLit: part('message', `from-${from}`, `to-${to}`) !== '' || message === selectedMessage,
      }
    })
}

/** A dot has the color of the value that it carries, or else that of its kind. */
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

/** Whether another message looks the same, but has another name. */
function isAmbiguous({ hue, shape, name }: Dot, dots: readonly Dot[]): boolean {
  return shape !== 'small' && dots.some((other) => other.hue === hue && other.shape === shape && other.name !== name)
}

/** Names every dot: with a label if there is space, otherwise in the legend. */
export function nameDots(
  dots: readonly Dot[],
  space: Space,
): { labels: readonly Label[]; legend: ReadonlyMap<string, Dot> } {
  const labels: Label[] = []
  const isNamed = (dot: Dot): boolean =>
    labels.some((label) => label.dot === dot || (label.dot.name === dot.name && !isAmbiguous(dot, dots)))

  for (const dot of dots) space.take(square(dot.place, radiusOf(dot)))

  // Highlighted dots choose first. A label is tried on one line, and then on two.
  const litFirst = dots.toSorted((a, b) => Number(b.isLit) - Number(a.isLit))
  for (const dot of litFirst)
    for (const lines of [[dot.name], dot.name.replace(' ', '\n').split('\n')]) {
      const hasLabel = dots.length > dotsFew ? isNamed(dot) : labels.at(-1)?.dot === dot
      if (hasLabel || (dot.shape === 'small' && !dot.isLit)) break

      const box = space.takeBeside(dot.place, radiusOf(dot), space.sizeOf(lines))
      if (box !== undefined) labels.push({ dot, box, lines })
    }

  const unlabeled = dots.filter((dot) => !isNamed(dot))
  const smallNames = new Set(unlabeled.filter(({ shape }) => shape === 'small').map(({ name }) => name))
  const entryOf = (dot: Dot): string => {
    // Small dots all look the same, so they share one entry.
    if (dot.shape === 'small') return [...smallNames].join(' or ')

    const links = unlabeled.filter(({ name }) => name === dot.name).map(({ message: { from, to } }) => `${from}→${to}`)
    return isAmbiguous(dot, dots) ? `${dot.name} (${[...new Set(links)].join(', ')})` : dot.name
  }

  return { labels, legend: new Map(unlabeled.map((dot) => [entryOf(dot), dot])) }
}

function Shape({ shape }: Pick<Dot, 'shape'>): JSX.Element {
  if (shape === 'refusal') return <path class="message refusal" d="M-6-6 6 6M-6 6 6-6" />
  return <circle class={`message ${shape}`} r={shape === 'small' ? 2.5 : 6} />
}

/** A dot with a trail back to its sender. It is selected on the press, because it may have moved before the release. */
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
