// Draws one member on the playground's ring: a disc, and a status text such as "leader, term 2".
//
// `record` is the recorded run, `at` is the moment that is drawn, and a look is a member's visible state. `scene` is
// the lesson's current step, if any. A step may draw outlines around quorums, and the status text must keep clear of
// them.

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
import { xy } from './geometry.ts'
import { square, type Space } from './space.ts'

/** A status with more characters would overlap that of the next member, so only the role is shown. */
const statusLengthMax = 20

// Distances in SVG units.
/** How much a quorum's outline adds to the radius of a disc. */
const outlineAllowance = 5
/** The least distance between a disc and its status text. */
const statusGap = 9
/** How far the text of a member at the side is shifted outward, if no outline is in its way. */
const sideShift = 8
/** Two members count as level if their heights differ by no more than this. */
const levelTolerance = 1

export interface MemberProps extends PictureProps {
  readonly id: NodeId
  /** The places of all members. */
  readonly seating: Seating
  /** The areas of the drawing that are taken. */
  readonly space: Space
  /** Draws the member's timer as an arc. A full circle stands for this many milliseconds. */
  readonly timerSpan?: number
}

interface StatusLayout {
  readonly lines: readonly string[]
  /** The middle of the first line's baseline, relative to the member's center. */
  readonly offset: Place
}

/** A side of a quorum's outline. It runs from this member toward the member at `to`, at the distance `margin`. */
interface OutlineEdge {
  readonly to: Place
  readonly margin: number
}

/**
 * Places the status text outside the ring, where no messages pass: above a member in the upper half, and below any
 * other. A member at the far left or right has little width, so its text takes two lines and is shifted outward.
 */
function layOutStatus(props: MemberProps): StatusLayout {
  const { scene, id, seating, space } = props
  const { center, ellipse } = seating
  const { x, y } = seating.place(id)
  const isAtSide = Math.abs(x - center.x) > 0.9 * ellipse.axes.x
  const isAbove = y < center.y - levelTolerance

  // Only at the sides can an outline run through the text.
  const edges = isAtSide ? edgesNearStatus(props, isAbove) : []
  const status = shortStatus(props)
  const lines = isAtSide ? splitStatus(status, edges.length > 0) : [status]

  const radius = seating.radius + (scene?.quorums === undefined ? 0 : outlineAllowance)

  // To clear an edge, the text first moves outward, as far as the drawing's border allows.
  const halfWidth = space.sizeOf(lines).width / 2
  const spaceToBorder = center.x - Math.abs(x - center.x) - halfWidth + 4
  const outward = edges.length === 0 ? sideShift : Math.min(radius, spaceToBorder)

  // Then it moves up or down, until the end that points into the ring is past every edge. `edgeHeight` returns how far
  // above or below the member an edge passes at that end.
  const inwardReach = halfWidth - outward
  const edgeHeights = edges.map(({ to, margin }) => edgeHeight({ x, y }, to, margin, inwardReach))
  const gap = Math.max(radius + statusGap, ...edgeHeights)

  // Above the member, the last line is at the distance `gap`. Below it, the top of the first line is.
  const firstBaseline = isAbove ? -gap - 5 - lineHeight * (lines.length - 1) : gap + space.fontSize + 1
  return { lines, offset: { x: isAtSide ? outward * Math.sign(x - center.x) : 0, y: firstBaseline } }
}

function shortStatus({ record, at, id }: MemberProps): string {
  const status = statusText(record, id, at, isFrozen(record.plan, id, at))
  const role = lookAt(record, id, at)?.words ?? ''
  return status.length > statusLengthMax ? role : status
}

/**
 * Breaks a status at its last comma. Beside an outline, a status without a comma breaks at its last space. Neither
 * break is made if fewer than three characters would follow it.
 */
function splitStatus(status: string, isBesideOutline: boolean): string[] {
  const lastSpace = / (?=\S{3,}$)/
  const lastComma = /, (?=[^,]{3,}$)/
  return status.split(isBesideOutline && !status.includes(',') ? lastSpace : lastComma)
}

/** The edges that may cross a member's status: those that lead up if the text is above the member, and else down. */
function edgesNearStatus({ record, scene, id, seating }: MemberProps, isAbove: boolean): OutlineEdge[] {
  if (scene === undefined) return []

  const { y } = seating.place(id)
  // The outlines appear only at the step's own moment. Using that moment keeps the text still during the animation.
  return groupsOf({ record, scene, at: scene.at }).flatMap(({ members }, i) => {
    if (!members.includes(id)) return []
    return members
      .map((other) => ({ to: seating.place(other), margin: marginOf(seating, i) }))
      .filter(({ to }) => (isAbove ? to.y < y - levelTolerance : to.y > y + levelTolerance))
  })
}

/** Marks a member's disc and status text as taken, so that no label is placed on them. */
export function reserveMember(props: MemberProps): void {
  const { id, seating, space } = props
  const place = seating.place(id)
  const { lines, offset } = layOutStatus(props)
  const { width, height } = space.sizeOf(lines)
  space.take(square(place, seating.radius + 11))

  // A box is given by its center, whereas the offset refers to the first baseline.
  const centerY = place.y + offset.y + height / 2 - space.fontSize
  space.take({ x: place.x + offset.x, y: centerY, width: 1.08 * width, height })
}

/** One member on the ring: its disc, its status, its timer, and a badge if it is in both outlined quorums. */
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
