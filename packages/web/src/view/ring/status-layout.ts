import type { NodeId } from 'synod/internal/core'
import type { PictureProps } from '../../pictures/picture.ts'
import { isFrozen } from '../../recording/faults.ts'
import { lookAt } from '../../recording/recording.ts'
import { groupsOf } from '../quorums.tsx'
import { lineHeight, type Place } from '../ring-parts.tsx'
import { statusText } from '../status-text.ts'
import { edgeHeight, marginOf } from './outline.ts'
import type { Seating } from './seating.ts'
import type { Space } from './space.ts'

// Places a member's status text, such as "leader, term 2", beside its disc on the playground's ring.
//
// `record` is the recorded run, and `at` is the moment that is drawn. `scene` is the lesson's current step, if any. A
// step may draw outlines around quorums, and the text must keep clear of them.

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
/** How far the last baseline of a text above a member is raised, which leaves space for letters such as "g". */
const baselineLift = 5
/** How far a text at the side may reach beyond the drawing's border. */
const borderOverhang = 4

/** A member is at the far left or right if its distance from the center exceeds this share of the ring's half width. */
const sideShare = 0.9

export interface StatusProps extends PictureProps {
  readonly id: NodeId
  /** The places of all members. */
  readonly seating: Seating
  /** The areas of the drawing that are taken. */
  readonly space: Space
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
 * other. The text is centered on its member, except at the far left and right of the ring.
 */
export function layOutStatus(props: StatusProps): StatusLayout {
  const { scene, id, seating, space } = props
  const { center, ellipse } = seating
  const { x, y } = seating.place(id)
  const isAtSide = Math.abs(x - center.x) > sideShare * ellipse.axes.x
  const isAbove = y < center.y - levelTolerance
  const radius = seating.radius + (scene?.quorums === undefined ? 0 : outlineAllowance)

  const { lines, shiftX, gap }: Placement = isAtSide
    ? placeAtSide(props, radius, isAbove)
    : { lines: [shortStatus(props)], shiftX: 0, gap: radius + statusGap }

  // Above the member, the last line is at the distance `gap`. Below it, the top of the first line is.
  const lastBaselineIfAbove = -gap - baselineLift
  const firstBaselineIfAbove = lastBaselineIfAbove - lineHeight * (lines.length - 1)
  const firstBaselineIfBelow = gap + space.fontSize + 1
  const firstBaseline = isAbove ? firstBaselineIfAbove : firstBaselineIfBelow
  return { lines, offset: { x: shiftX, y: firstBaseline } }
}

interface Placement {
  readonly lines: readonly string[]
  /** How far the middle of the text is to the right of the member's center. */
  readonly shiftX: number
  /** The vertical distance between the member's center and the text. */
  readonly gap: number
}

/**
 * A member at the far left or right has little width, so its text takes two lines and is shifted outward. Only here can
 * a quorum's outline run through the text.
 */
function placeAtSide(props: StatusProps, radius: number, isAbove: boolean): Placement {
  const { id, seating, space } = props
  const { center } = seating
  const place = seating.place(id)
  const outwardSign = Math.sign(place.x - center.x)

  const edges = edgesNearStatus(props, isAbove)
  const isBesideOutline = edges.length > 0
  const lines = splitStatus(shortStatus(props), isBesideOutline)
  if (!isBesideOutline) return { lines, shiftX: sideShift * outwardSign, gap: radius + statusGap }

  // To clear the edges, the text first moves outward, as far as the drawing's border allows.
  const halfWidth = space.sizeOf(lines).width / 2
  const spaceToBorder = center.x - Math.abs(place.x - center.x) - halfWidth + borderOverhang
  const outward = Math.min(radius, spaceToBorder)

  // Then it moves up or down, until the end that points into the ring is past every edge. `edgeHeight` returns how far
  // above or below the member an edge passes at that end.
  const inwardReach = halfWidth - outward
  const edgeHeights = edges.map(({ to, margin }) => edgeHeight(place, to, margin, inwardReach))
  return { lines, shiftX: outward * outwardSign, gap: Math.max(radius + statusGap, ...edgeHeights) }
}

function shortStatus({ record, at, id }: StatusProps): string {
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
function edgesNearStatus({ record, scene, id, seating }: StatusProps, isAbove: boolean): OutlineEdge[] {
  if (scene === undefined) return []

  const { y } = seating.place(id)
  // The outlines appear only at the step's own moment. Using that moment keeps the text still during the animation.
  const outlinedQuorums = groupsOf({ record, scene, at: scene.at })
  return outlinedQuorums.flatMap(({ members }, quorumIndex) => {
    if (!members.includes(id)) return []
    return members
      .map((other) => ({ to: seating.place(other), margin: marginOf(seating, quorumIndex) }))
      .filter(({ to }) => (isAbove ? to.y < y - levelTolerance : to.y > y + levelTolerance))
  })
}
