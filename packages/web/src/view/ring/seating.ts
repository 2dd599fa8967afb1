import type { NodeId } from 'synod/internal/core'
import { isCut, sides } from '../../recording/faults.ts'
import { centerOf, placeOf, type Ellipse, type Line, type Place } from '../ring-parts.tsx'
import { between, crosses, distance, normal, shifted } from './space.ts'

/** How far a wall reaches out of the ring. */
const wallReach = 40
/** How far the wall across a single cut link reaches to each side. */
const barReach = 21

/**
 * The members' places on the ring, and the walls that show a network partition. A side is a group of members that can
 * still reach each other. The sides are ordered by size, smallest first.
 */
export class Seating {
  readonly ellipse: Ellipse
  readonly center: Place
  /** The radius of a member's disc. */
  readonly radius: number
  /** Clockwise. Members change seats only if no wall could otherwise separate the sides of a partition. */
  readonly seats: readonly NodeId[]
  private readonly places: ReadonlyMap<NodeId, Place>
  private readonly sides: readonly (readonly NodeId[])[]
  /** The links that are cut, each written `a>b`. */
  private readonly cuts: ReadonlySet<string>

  constructor(members: readonly NodeId[], cuts: ReadonlySet<string>, ellipse: Ellipse, radius: number) {
    this.ellipse = ellipse
    this.center = centerOf(ellipse)
    this.radius = radius
    this.cuts = cuts
    this.sides = sides(members, cuts)

    // A wall can enclose a side only if its members sit next to each other, so that it has exactly two borders. The
    // largest side needs no wall. If a side is scattered, the members are seated side by side, in groups.
    const isSeparable = this.sides.slice(0, -1).every((side) => borders(members, side).length === 2)
    this.seats = isSeparable ? members : [...new Set(members.flatMap((id) => this.sideOf(id)))]
    this.places = new Map(this.seats.map((id, i) => [id, placeOf(i, members.length, ellipse)]))
  }

  place(id: NodeId): Place {
    return this.places.get(id) ?? this.center
  }

  line(from: NodeId, to: NodeId): Line {
    return { from: this.place(from), to: this.place(to), radius: this.radius }
  }

  /** The links within each side. */
  links(): readonly { readonly line: Line; readonly isCut: boolean }[] {
    return this.sides.flatMap((side) =>
      side.flatMap((one, i) =>
        side.slice(i + 1).map((other) => ({ line: this.line(one, other), isCut: isCut(this.cuts, one, other) })),
      ),
    )
  }

  /** The corners of each wall: one around each side but the largest, and a short one across each other cut link. */
  walls(): readonly (readonly Place[])[] {
    const around = this.sides.slice(0, -1).map((side) => this.wallAround(side))
    const across = this.links()
      .filter((link) => link.isCut)
      .map(({ line: { from, to } }) =>
        [-barReach, barReach].map((by) => shifted(between(from, to), normal(from, to), by)),
      )
    return [...around, ...across]
  }

  /** A wall passes between the side and its two neighbors, and bends outward there. A triangle needs no bend. */
  private wallAround(side: readonly NodeId[]): readonly Place[] {
    const lines = borders(this.seats, side).map(([one, next]) => this.line(one, next))
    const isStraight = this.seats.length === 3 && this.sides.length === 2
    return neighbors(lines).flatMap(([{ from, to }, other], i) => {
      const gap = between(from, to)
      const otherGap = between(other.from, other.to)
      // A straight wall continues 18% beyond each gap.
      const outside = isStraight ? between(otherGap, gap, 1.18) : shifted(gap, normal(from, to), wallReach)
      return i === 0 ? [outside, gap] : [gap, outside]
    })
  }

  get isPartitioned(): boolean {
    return this.sides.length > 1
  }

  /**
   * Returns a cost function for the place of a member's card (a note beside it). Lower is better. Being behind a wall
   * costs most, then being where messages pass, or nearer to another member.
   */
  costNear(id: NodeId): (place: Place) => number {
    const ownerPlace = this.place(id)
    const places = [...this.places.values()]
    const walls = this.walls().flatMap((corners) => neighbors(corners).slice(0, -1))
    const edges = neighbors(places).flatMap(([from, to]) => [0.3, 0.5, 0.7].map((share) => between(from, to, share)))

    return (place) => {
      const ownerDistance = distance(place, ownerPlace)
      const isBehindWall = walls.some((wall) => crosses(wall, [ownerPlace, place]))
      const isNearerToOther = places.some((other) => distance(place, other) < ownerDistance)

      // Messages pass through the middle of the ring and along its edges.
      const trafficDistance = edges.reduce(
        (least, edge) => Math.min(least, distance(place, edge)),
        distance(place, this.center) / 2,
      )

      // Without a preference, a card would jump between two equally good sides when its text changes.
      const bias = place.x < this.center.x ? 8 : 0
      return bias + 3 * Math.max(0, 60 - trafficDistance) + (isNearerToOther ? 80 : 0) + (isBehindWall ? 600 : 0)
    }
  }

  private sideOf(id: NodeId): readonly NodeId[] {
    return this.sides.find((side) => side.includes(id)) ?? []
  }
}

/** Each item with the next one, and the last with the first. */
export function neighbors<Item>(items: readonly Item[]): (readonly [Item, Item])[] {
  return items.map((item, i) => [item, items[(i + 1) % items.length] ?? item])
}

/** The pairs of neighbors of which only one belongs to the side. */
function borders(seats: readonly NodeId[], side: readonly NodeId[]): (readonly [NodeId, NodeId])[] {
  return neighbors(seats).filter(([one, next]) => side.includes(one) !== side.includes(next))
}
