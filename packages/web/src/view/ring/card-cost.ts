// Rates the places for a card, which is a small note beside a member on the playground's ring. Lengths are in SVG units.

import type { NodeId } from 'synod/internal/core'
import type { Place } from '../ring-parts.tsx'
import { between, crosses, distance } from './geometry.ts'
import { neighbors, type Seating } from './seating.ts'

/** A wall shows where the network is cut. A card behind one would seem to belong to the other side. */
const costBehindWall = 600
/** For a place that is nearer to another member than to the card's owner. */
const costNearerToOther = 80
/** Slightly prefers the right half. Otherwise a card would jump between two equal places when its text changes. */
const costOnLeft = 8
/** A place should be this far from where messages pass. Each unit that it falls short costs `costPerUnitInTraffic`. */
const trafficClearance = 60
const costPerUnitInTraffic = 3

/** Returns a function that rates a place for a card of the member `owner`. A lower cost is better. */
export function cardCost(seating: Seating, owner: NodeId): (place: Place) => number {
  const { center } = seating
  const ownerPlace = seating.place(owner)
  const places = seating.seats.map((id) => seating.place(id))
  // `neighbors` pairs each item with the next, and the last with the first. A wall is not closed, so drop that pair.
  const wallSegments = seating.walls().flatMap((corners) => neighbors(corners).slice(0, -1))
  // Three points on the line between each two neighboring members.
  const rimPoints = neighbors(places).flatMap(([from, to]) => [0.3, 0.5, 0.7].map((share) => between(from, to, share)))

  return (place) => {
    const ownerDistance = distance(place, ownerPlace)
    const isBehindWall = wallSegments.some((wall) => crosses(wall, [ownerPlace, place]))
    const isNearerToOther = places.some((other) => distance(place, other) < ownerDistance)

    // Messages pass along the rim of the ring and through its middle. Halving the distance from the center keeps cards
    // twice as far from the center as from the rim.
    const trafficDistance = rimPoints.reduce(
      (least, point) => Math.min(least, distance(place, point)),
      distance(place, center) / 2,
    )
    const trafficCost = costPerUnitInTraffic * Math.max(0, trafficClearance - trafficDistance)

    const leftCost = place.x < center.x ? costOnLeft : 0
    return leftCost + trafficCost + (isNearerToOther ? costNearerToOther : 0) + (isBehindWall ? costBehindWall : 0)
  }
}
