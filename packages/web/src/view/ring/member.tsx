// Draws one member on the playground's ring: a disc, and a status text such as "leader, term 2".
//
// `record` is the recorded run, `at` is the moment that is drawn, and a look is a member's visible state. `seating` has
// the members' places, and `space` lists the areas that are taken. `part` returns a CSS class if the lesson highlights
// that element. Lengths are in SVG units.

import type { JSX } from 'preact'
import { isFrozen } from '../../recording/faults.ts'
import { lookAt, timeoutAt } from '../../recording/recording.ts'
import { hueOf } from '../hues.ts'
import { Disc } from '../ring-parts.tsx'
import { statusText } from '../status-text.ts'
import { xy } from './geometry.ts'
import { square } from './space.ts'
import { layOutStatus, type StatusProps } from './status-layout.ts'

export interface MemberProps extends StatusProps {
  /** Draws the member's timer as an arc. A full circle stands for this many milliseconds. */
  readonly timerSpan?: number
}

/** The space that is kept free around a disc. It covers the timer's arc and the halo. */
const discMargin = 11
/** A text's width is only an estimate, so this multiple of it is kept free. */
const statusWidthFactor = 1.08

/** Marks a member's disc and status text as taken, so that no label is placed on them. */
export function reserveMember(props: MemberProps): void {
  const { id, seating, space } = props
  const place = seating.place(id)
  const { lines, offset } = layOutStatus(props)
  const { width, height } = space.sizeOf(lines)
  space.take(square(place, seating.radius + discMargin))

  // A box is given by its center, whereas the offset refers to the first baseline.
  const centerY = place.y + offset.y + height / 2 - space.fontSize
  space.take({ x: place.x + offset.x, y: centerY, width: statusWidthFactor * width, height })
}

/**
 * One member on the ring: its disc, its status and its timer. A lesson may outline two quorums to show that they
 * overlap, and a member that `isInBoth` then gets a badge.
 */
export function Member(props: MemberProps & { readonly isInBoth: boolean }): JSX.Element {
  const { record, at, part, select, timerSpan, id, seating, isInBoth } = props
  const { radius } = seating
  const look = lookAt(record, id, at)
  // A frozen member is paused by a fault.
  const isPaused = isFrozen(record.plan, id, at)
  const status = layOutStatus(props)
  // A member that proposes or has decided a value is drawn in that value's color, through the CSS variable `--gives`.
  const value = look?.value ?? ''
  // The arc shows the time until the member's timer expires. A leader's timer is not drawn.
  const expiresAt = look?.role === 'leads' ? undefined : timeoutAt(record, id, at)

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
      <Disc
        name={id}
        words={status.lines}
        radius={radius}
        isByzantine={record.liars.includes(id)}
        wordsAt={status.offset}
      />
      {expiresAt !== undefined && timerSpan !== undefined && (
        <circle
          class={`timer ${part('timer', id)}`}
          r={radius + 3}
          pathLength={timerSpan}
          stroke-dasharray={`${Math.max(0, expiresAt - at)} ${timerSpan}`}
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
