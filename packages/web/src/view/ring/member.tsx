// Draws one member on the playground's ring. `seating` gives its place, and `space` records which areas are taken. A
// look is its visible state. An outline is the line that a lesson's step draws around a quorum.

import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PictureProps } from '../../pictures/picture.ts'
import { isFrozen } from '../../recording/faults.ts'
import { lookAt, timeoutAt } from '../../recording/recording.ts'
import { hueOf } from '../hues.ts'
import { groupsOf } from '../quorums.tsx'
import { Disc, lineHeight, type Place } from '../ring-parts.tsx'
import { statusText } from '../status-text.ts'
import { edgeHeight, marginOf } from './outline.ts'
import type { Seating } from './seating.ts'
import { square, xy, type Space } from './space.ts'

/** A status with more characters would overlap that of the next member, so only the role is shown. */
const wordsMax = 20

export interface MemberProps extends PictureProps {
  readonly id: NodeId
  readonly seating: Seating
  readonly space: Space
  /** Draws the member's timer as an arc. A full circle stands for this many milliseconds. */
  readonly timerSpan?: number
}

/**
 * Lays out a member's status text, relative to its center. The text is outside the ring, where no messages pass. At
 * the ring's sides, it takes two short lines.
 */
function layOutStatus(props: MemberProps): { lines: string[]; at: Place } {
  const { record, at, scene, id, seating, space } = props
  const { center, ellipse } = seating
  const radius = seating.radius + (scene?.quorums === undefined ? 0 : 5)
  const { x, y } = seating.place(id)

  const look = lookAt(record, id, at)
  const status = statusText(record, id, at, isFrozen(record.plan, id, at))
  const words = status.length > wordsMax ? (look?.words ?? '') : status

  const isAtSide = Math.abs(x - center.x) > 0.9 * ellipse.axes.x
  const isAbove = y < center.y - 1
  const edges = isAtSide ? edgesAtWords(props, isAbove) : []
  // Break at the last comma. Beside an outline, a text without a comma breaks at its last space.
  const lineBreak = edges.length > 0 && !words.includes(',') ? / (?=\S{3,}$)/ : /, (?=[^,]{3,}$)/
  const lines = isAtSide ? words.split(lineBreak) : [words]

  // To clear an outline, the words move outward as far as they fit, and then away from the disc.
  const halfWidth = space.sizeOf(lines).width / 2
  const outward = edges.length === 0 ? 8 : Math.min(radius, center.x - Math.abs(x - center.x) - halfWidth + 4)
  const gap = Math.max(
    radius + 9,
    ...edges.map(({ to, margin }) => edgeHeight({ x, y }, to, margin, halfWidth - outward)),
  )

  const top = isAbove ? -gap - 5 - lineHeight * (lines.length - 1) : gap + space.fontSize + 1
  return { lines, at: { x: isAtSide ? outward * Math.sign(x - center.x) : 0, y: top } }
}

/** The edges of the step's quorum outlines that lead from a member past its status text. */
function edgesAtWords({ record, scene, id, seating }: MemberProps, isAbove: boolean): { to: Place; margin: number }[] {
  if (scene === undefined) return []

  const { y } = seating.place(id)
  return groupsOf({ record, scene, at: scene.at }).flatMap(({ members }, i) =>
    (members.includes(id) ? members : [])
      .map((other) => ({ to: seating.place(other), margin: marginOf(seating, i) }))
      .filter(({ to }) => (isAbove ? to.y < y - 1 : to.y > y + 1)),
  )
}

/** Keeps labels away from a member's disc and words. */
export function reserveMember(props: MemberProps): void {
  const { id, seating, space } = props
  const place = seating.place(id)
  const { lines, at } = layOutStatus(props)
  const { width, height } = space.sizeOf(lines)
  space.take(square(place, seating.radius + 11))
  space.take({ x: place.x + at.x, y: place.y + at.y + height / 2 - space.fontSize, width: 1.08 * width, height })
}

/** One member on the ring: its disc, its status, its timer, and a badge if it is in both outlined quorums. */
export function Member(props: MemberProps & { readonly isInBoth: boolean }): JSX.Element {
  const { record, at, part, select, timerSpan, id, seating, isInBoth } = props
  const { radius } = seating
  const look = lookAt(record, id, at)
  const isPaused = isFrozen(record.plan, id, at)
  const words = layOutStatus(props)
  const value = look?.value ?? ''
  // A leader's timer is not drawn.
  const due = look?.role === 'leads' ? undefined : timeoutAt(record, id, at)

  const frozenClass = isPaused ? ' frozen' : ''
  const valueClass = value === '' ? '' : ' has-value'
  return (
    <g
      class={`member ${look?.role ?? 'down'}${frozenClass}${valueClass} ${part('member', id)}`}
      style={value === '' ? {} : { '--gives': hueOf(value) }}
      transform={`translate(${xy(seating.place(id))})`}
      role="img"
      aria-label={`${id}, ${statusText(record, id, at, isPaused)}`}
      onClick={select && (() => select(id))}
    >
      <Disc name={id} words={words.lines} radius={radius} isByzantine={record.liars.includes(id)} wordsAt={words.at} />
      {due !== undefined && timerSpan !== undefined && (
        <circle
          class={`timer ${part('timer', id)}`}
          r={radius + 3}
          pathLength={timerSpan}
          stroke-dasharray={`${Math.max(0, due - at)} ${timerSpan}`}
          transform="rotate(-90)"
        />
      )}
      {isInBoth && (
        <g class="in-both" transform={`translate(0 ${radius - 2})`}>
          <rect x="-2.4em" y="-0.7em" width="4.8em" height="1.4em" rx="9" />
          <text y="0.35em">in both</text>
        </g>
      )}
    </g>
  )
}
