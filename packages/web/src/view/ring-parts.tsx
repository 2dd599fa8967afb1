// Geometry and SVG elements that all pictures with members in a circle share.

import type { JSX } from 'preact'

export interface Place {
  readonly x: number
  readonly y: number
}

/** The ellipse on which the members stand, and the width of the drawing, in SVG units. */
export interface Ellipse {
  readonly width: number
  /** The horizontal and the vertical semi-axis. */
  readonly axes: Place
}

/** The default shape, which is almost a circle. Phones use a flatter one. */
export const round: Ellipse = { width: 392, axes: { x: 137, y: 122 } }

/** The ring's center. There are 38 units above the ellipse, for the top member's disc. */
export function centerOf({ width, axes }: Ellipse): Place {
  return { x: width / 2, y: axes.y + 38 }
}

/** The first member is on top. Two members stand side by side. */
export function placeOf(i: number, count: number, ellipse = round): Place {
  const angle = count === 2 ? Math.PI * (1 - i) : (2 * Math.PI * i) / count - Math.PI / 2
  const center = centerOf(ellipse)
  const { axes } = ellipse
  return { x: center.x + axes.x * Math.cos(angle), y: center.y + axes.y * Math.sin(angle) }
}

/** A line between the centers of two members. `radius` is that of their discs. */
export interface Line {
  readonly from: Place
  readonly to: Place
  readonly radius: number
}

/** A point on a line. A `share` of 0 is `margin` away from the edge of one disc, and 1 as far from the other. */
export function along({ from, to, radius }: Line, share: number, margin = 0): Place {
  const insetShare = (radius + margin) / Math.hypot(to.x - from.x, to.y - from.y)
  const shareOfLine = insetShare + share * (1 - 2 * insetShare)
  return { x: from.x + (to.x - from.x) * shareOfLine, y: from.y + (to.y - from.y) * shareOfLine }
}

export function Link({ line, isCut }: { readonly line: Line; readonly isCut: boolean }): JSX.Element {
  const start = along(line, 0, 8)
  const end = along(line, 1, 8)
  return <line class={isCut ? 'link cut' : 'link'} x1={start.x} y1={start.y} x2={end.x} y2={end.y} />
}

export const lineHeight = 17

interface DiscProps {
  readonly name: string
  /** The member's status, such as `leader, term 2`, in one or more lines. */
  readonly words: string | readonly string[] | undefined
  readonly radius: number
  readonly isByzantine?: boolean
  /** The middle of the first line's baseline, relative to the center. */
  readonly wordsAt?: Place
}

/** A member, around the origin. */
export function Disc({
  name,
  words,
  radius,
  isByzantine = false,
  wordsAt = { x: 0, y: radius + 19 },
}: DiscProps): JSX.Element {
  return (
    <>
      <circle class="halo" r={radius + 7} />
      {isByzantine && <circle class="liar" r={radius + 4} />}
      <circle class="disc" r={radius} />
      <text class="name" y="0.35em">
        {name}
      </text>
      {[words].flat().map((line, i) => (
        <text class="state" x={wordsAt.x} y={wordsAt.y + i * lineHeight}>
          {line}
        </text>
      ))}
    </>
  )
}

/** The box for the FLP lesson's adversary, which delays messages. `held` is the number that it has not delivered. */
export function SchedulerMark({
  held,
  place: { x, y },
}: {
  readonly held: number
  readonly place: Place
}): JSX.Element {
  return (
    <g class="scheduler" transform={`translate(${x} ${y})`}>
      <rect x="-56" y="-24" width="112" height="48" rx="8" />
      <text y="-3">scheduler</text>
      <text class="state" y="15">
        holds {held}
      </text>
    </g>
  )
}
