// The geometry of the outlines that a lesson draws around a quorum of members on the ring.

import type { NodeId } from 'synod/internal/core'
import type { Place } from '../ring-parts.tsx'
import { neighbors, type Seating } from './seating.ts'
import { between, distance, normal, shifted, xy } from './geometry.ts'

/** The distance of an outline from the centers of its members. The second outline (`index` 1) is wider. */
export function marginOf({ radius }: Seating, index: number): number {
  return radius + 9 + 5 * index
}

/**
 * Tells how far a member's status text must move up or down to clear an outline's edge. The edge runs parallel to the
 * line between two members, at the distance `margin`. Here the text is below the member at `from`:
 *
 * ```text
 *   \     from
 *    \     | \
 *     \    |  \
 *      \   |   \  the line to `to`
 *  edge \  |    \
 *        \ |
 *         \|
 *          \
 *          |\
 *    text text\
 *          |---|  inward
 * ```
 *
 * The text reaches `inward` units horizontally from `from` toward `to`. The result is the vertical distance between
 * `from` and the edge, at that end of the text.
 */
export function edgeHeight(from: Place, to: Place, margin: number, inward: number): number {
  const dx = Math.abs(to.x - from.x)
  const dy = Math.abs(to.y - from.y)
  // The result is the sum of two heights, with `dx` as their common divisor:
  // - margin * distance / dx, the vertical gap between the line and the edge;
  // - inward * dy / dx, by which the line itself has risen or fallen at the end of the text.
  return (margin * distance(from, to) + inward * dy) / dx
}

/** An SVG path around some members, at `margin` from their centers. It bends inward to avoid the other members. */
export function outlineOf(seating: Seating, members: readonly NodeId[], margin: number): string {
  const places = seating.seats.filter((id) => members.includes(id)).map((id) => seating.place(id))
  const others = seating.seats.filter((id) => !members.includes(id)).map((id) => seating.place(id))
  const [first] = places
  if (first === undefined) return ''

  // A single member is treated as two that almost coincide, so that its outline is two half circles.
  if (places.length === 1) places.push({ x: first.x + 0.1, y: first.y })

  // One edge leads from each member to the next. The seats go clockwise, so the normal points out of the group.
  const edges = neighbors(places).map(([from, to]) => {
    const outward = normal(from, to)
    const start = shifted(from, outward, margin)
    const end = shifted(to, outward, margin)
    const middle = between(start, end)

    // The edge bends inward if it would pass within 14 units of the disc of a member that is not in the group. The
    // middle of a quadratic curve moves half as far as its control point, hence the factor 2.
    const bend = Math.max(0, ...others.map((other) => seating.radius + 14 - distance(other, middle)))
    return { start, end, control: shifted(middle, outward, -2 * bend) }
  })

  // Each edge is a quadratic curve (Q), followed by an arc (A) around the member at its end.
  const curves = neighbors(edges).map(([{ start, control, end }, next], i) => {
    const move = i === 0 ? `M${xy(start)}` : ''
    return `${move}Q${xy(control)} ${xy(end)}A${margin} ${margin} 0 0 1 ${xy(next.start)}`
  })
  return `${curves.join('')}Z`
}
