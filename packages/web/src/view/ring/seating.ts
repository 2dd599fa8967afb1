import type { NodeId } from 'synod/internal/core'
import { isCut, sides } from '../../recording/faults.ts'
import { centerOf, placeOf, type Ellipse, type Line, type Place } from '../ring-parts.tsx'
import { between, normal, shifted } from './geometry.ts'

/** How far a wall reaches out of the ring. */
const wallReach = 40
/** How far the wall across a single cut link reaches to each side. */
const barReach = 21

/**
 * The members' places on the playground's ring, and the walls that show where the network is cut.
 *
 * A partition splits the members into sides: groups whose members can still reach each other. Every side but the
 * largest is enclosed by a wall. A link that is cut within a side gets a short wall across it.
 */
export class Seating {
  readonly ellipse: Ellipse
  readonly center: Place
  /** The radius of a member's disc. */
  readonly radius: number
  /** The members in clockwise order. */
  readonly seats: readonly NodeId[]
  private readonly places: ReadonlyMap<NodeId, Place>
  /** Smallest first. Without a partition, there is one side. */
  private readonly sides: readonly (readonly NodeId[])[]
  /** The links that are cut, each written `a>b`. */
  private readonly cuts: ReadonlySet<string>

  constructor(members: readonly NodeId[], cuts: ReadonlySet<string>, ellipse: Ellipse, radius: number) {
    this.ellipse = ellipse
    this.center = centerOf(ellipse)
    this.radius = radius
    this.cuts = cuts
    this.sides = sides(members, cuts)

    // A wall can enclose a side only if its members sit next to each other, so that the side has exactly two borders.
    // The members keep their usual order if that holds. Otherwise they change seats, so that each side sits together.
    const canKeepSeats = this.walledSides().every((side) => borders(members, side).length === 2)
    this.seats = canKeepSeats ? members : [...new Set(members.flatMap((id) => this.sideOf(id)))]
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

  /** All walls, each as the list of its corners. */
  walls(): readonly (readonly Place[])[] {
    const around = this.walledSides().map((side) => this.wallAround(side))
    const across = this.links()
      .filter((link) => link.isCut)
      .map((link) => wallAcross(link.line))
    return [...around, ...across]
  }

  /** Every side but the largest. */
  private walledSides(): readonly (readonly NodeId[])[] {
    return this.sides.slice(0, -1)
  }

  /**
   * A side has two borders, where one of its members sits next to an outsider. The wall passes through the gap at each
   * border, and so has four corners: outside the ring, the first gap, the second gap, and outside again.
   */
  private wallAround(side: readonly NodeId[]): readonly Place[] {
    const borderLines = borders(this.seats, side).map(([one, next]) => this.line(one, next))
    // A wall normally bends outward at each gap. To cut one member off a triangle, a straight wall is enough.
    const isStraight = this.seats.length === 3 && this.sides.length === 2

    // There are two borders, so `neighbors` pairs each of them with the other.
    return neighbors(borderLines).flatMap(([{ from, to }, otherBorder], i) => {
      const gap = between(from, to)
      const otherGap = between(otherBorder.from, otherBorder.to)
      // A straight wall continues 18% beyond each gap. A bent one leaves the ring at a right angle to the border.
      const outside = isStraight ? between(otherGap, gap, 1.18) : shifted(gap, normal(from, to), wallReach)

      // The wall enters the ring at the first border, and leaves it at the second.
      return i === 0 ? [outside, gap] : [gap, outside]
    })
  }

  get isPartitioned(): boolean {
    return this.sides.length > 1
  }

  private sideOf(id: NodeId): readonly NodeId[] {
    return this.sides.find((side) => side.includes(id)) ?? []
  }
}

/** A short wall through the middle of a link, at a right angle to it. */
function wallAcross({ from, to }: Line): readonly Place[] {
  return [-barReach, barReach].map((by) => shifted(between(from, to), normal(from, to), by))
}

/** Each item with the next one, and the last with the first. */
export function neighbors<Item>(items: readonly Item[]): (readonly [Item, Item])[] {
  return items.map((item, i) => [item, items[(i + 1) % items.length] ?? item])
}

/** The pairs of neighbors of which only one belongs to the side. */
function borders(seats: readonly NodeId[], side: readonly NodeId[]): (readonly [NodeId, NodeId])[] {
  return neighbors(seats).filter(([one, next]) => side.includes(one) !== side.includes(next))
}
