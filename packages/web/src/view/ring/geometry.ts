import type { Place } from '../ring-parts.tsx'

// Points and line segments in the ring's drawing. Lengths are in SVG units, and y grows downward.

export function distance(one: Place, other: Place): number {
  return Math.sqrt((one.x - other.x) ** 2 + (one.y - other.y) ** 2)
}

/** The point at a share of the way from `from` to `to`, by default the middle. A share above 1 lies beyond `to`. */
export function between(from: Place, to: Place, share = 0.5): Place {
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share }
}

/** The unit vector that points to the left, as seen on the screen, of someone who walks from `from` to `to`. */
export function normal(from: Place, to: Place): Place {
  // Two equal points give the zero vector, instead of a division by 0.
  const length = distance(from, to) || 1
  return { x: (to.y - from.y) / length, y: (from.x - to.x) / length }
}

export function shifted({ x, y }: Place, direction: Place, by: number): Place {
  return { x: x + direction.x * by, y: y + direction.y * by }
}

type Segment = readonly [Place, Place]

/** Two segments cross if each has its ends on different sides of the other. */
export function crosses(one: Segment, other: Segment): boolean {
  return separates(one, other) && separates(other, one)
}

/** Whether the second segment's ends are on different sides of the line through the first, or one is on that line. */
function separates([from, to]: Segment, [one, other]: Segment): boolean {
  // This cross product is positive on one side of the line, and negative on the other.
  const side = ({ x, y }: Place): number => (to.x - from.x) * (y - from.y) - (to.y - from.y) * (x - from.x)
  return side(one) * side(other) <= 1e-6
}

/** A point in the syntax of SVG. */
export function xy({ x, y }: Place): string {
  return `${x.toFixed(1)} ${y.toFixed(1)}`
}
