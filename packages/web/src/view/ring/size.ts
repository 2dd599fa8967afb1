import type { PictureProps } from '../../pictures/picture.ts'
import { round, type Ellipse } from '../ring-parts.tsx'
import type { Seating } from './seating.ts'
import type { Box } from './space.ts'

// Sizes the ring of members for their number and for the screen.

/** From this many members on, discs are smaller, and have neither a status text nor cards. */
export const crowdedFrom = 8
/** The ring's width on a phone, in SVG units. */
export const phoneWidth = 496
/** Pixels per SVG unit on a phone. */
export const phoneScale = 0.72
/** The height in pixels of a line of the legend on a phone. */
const legendLineHeight = 17
/** The height in SVG units that the top and bottom discs, with their status texts, add to the ring on a phone. */
const discsHeight = 120

export interface RingSizeProps extends PictureProps {
  /** On a phone, the height in pixels that the rest of the picture needs. */
  readonly below?: number
}

export function discRadius(memberCount: number): number {
  if (memberCount >= crowdedFrom) return 20
  return memberCount > 5 ? 23 : 27
}

/** A phone lacks height. The ring gets flatter instead of smaller, so that its text stays readable. */
export function phoneEllipse({ record: { members }, height, scene, below = 290 }: RingSizeProps): Ellipse {
  // If the lesson's step (`scene`) outlines quorums, the legend needs another line.
  const freePixels = height - below - (scene?.quorums === undefined ? 0 : legendLineHeight)

  // Find the vertical radius with which the ring just fits. The top member is one radius above the center. With an even
  // count, another member is as far below it. With an odd count, the lowest two are a little higher.
  const count = members.length
  const heightInRadii = count % 2 === 0 ? 2 : 1 + Math.cos(Math.PI / count)
  const fittingRadius = (freePixels / phoneScale - discsHeight) / Math.max(1, heightInRadii)

  // The ring is never taller than the usual, `round` one, and never flatter than `radiusMin`.
  const radiusMin = count > 3 ? 64 : 48
  const verticalRadius = Math.min(round.axes.y, Math.max(radiusMin, fittingRadius))
  return { width: phoneWidth, axes: { x: 164, y: verticalRadius } }
}

/** The area of the drawing: the members with their status texts, and margins for cards. */
export function boundsOf(seating: Seating, { isPhone = false, height }: PictureProps): Box {
  const sideMargin = isPhone ? 0 : 12

  // A tall picture gets extra space at the top. On a phone, only a ring of five does, because there the top member's
  // neighbors leave no other place for its card.
  const hasTopMargin = height >= 500 && (!isPhone || seating.seats.length === 5)
  const top = hasTopMargin ? -40 : -22

  const lowestMemberY = Math.max(...seating.seats.map((id) => seating.place(id).y))
  const discAndStatusHeight = isPhone ? 62 : 60
  const bottom = lowestMemberY + discAndStatusHeight

  // A box is given by its center.
  const width = seating.ellipse.width + 2 * sideMargin
  return { x: seating.center.x, y: (top + bottom) / 2, width, height: bottom - top }
}
