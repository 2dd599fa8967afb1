// The geometry of the outlines that a lesson draws around a quorum of members on the ring.

import type { NodeId } from 'synod/internal/core'
import type { Place } from '../ring-parts.tsx'
import { neighbors, type Seating } from './seating.ts'
import { between, distance, normal, shifted, xy } from './space.ts'

/** The distance of an outline from the centers of its members. The second outline (`index` 1) is wider. */
export function marginOf({ radius }: Seating, index: number): number {
  return radius + 9 + 5 * index
}

/**
 * Tells how far a member's status text must move up or down to clear an outline. The outline's edge runs parallel to
 * the line between two members, at the distance `margin`. This returns the edge's vertical distance from the center of
 * the first member, at a point that lies `inward` from that center, horizontally toward the second.
 */
export function edgeHeight(from: Place, to: Place, margin: number, inward: number): number {
  return (margin * distance(from, to) + inward * Math.abs(to.y - from.y)) / Math.abs(to.x - from.x)
}

/** An SVG path around some members, at `margin` from their centers. It bends away from the members between them. */
export function outlineOf(seating: Seating, members: readonly NodeId[], margin: number): string {
  const places = seating.seats.filter((id) => members.includes(id)).map((id) => seating.place(id))
  const others = seating.seats.filter((id) => !members.includes(id)).map((id) => seating.place(id))
  const [first] = places
  if (first === undefined) return ''

  // A single member is treated as two that almost coincide, so that its outline is two half circles.
  if (places.length === 1) places.push({ x: first.x + 0.1, y: first.y })

  const edges = neighbors(places).map(([from, to]) => {
    const outward = normal(from, to)
    const start = shifted(from, outward, margin)
    const end = shifted(to, outward, margin)
    const middle = between(start, end)
    // The edge bends inward if it would pass within 14 units of the disc of a member that is not in the group.
    const bend = Math.max(0, ...others.map((other) => seating.radius + 14 - distance(other, middle)))
    return { start, end, control: shifted(middle, outward, -2 * bend) }
  })

  // Each edge is a curve, followed by an arc around the member at its end.
  const curves = neighbors(edges).map(([{ start, control, end }, next], i) => {
    const move = i === 0 ? `M${xy(start)}` : ''
    return `${move}Q${xy(control)} ${xy(end)}A${margin} ${margin} 0 0 1 ${xy(next.start)}`
  })
  return `${curves.join('')}Z`
}
