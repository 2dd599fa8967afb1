// Geometry and SVG elements for the pictures that place the members in a ring. Each member is drawn as a disc. All
// lengths are in SVG units, and y grows downward.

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

/** The place of member `i` of `count`. The members go clockwise from the top, except that two stand side by side. */
export function placeOf(i: number, count: number, ellipse = round): Place {
  // An angle of 0 points right, π points left, and -π/2 points up.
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

/**
 * A point on the visible part of a line, which begins and ends `margin` away from the two discs. A `share` of 0 is the
 * beginning of that part, and 1 is its end.
 */
export function along({ from, to, radius }: Line, share: number, margin = 0): Place {
  // The share of the whole line that the disc and the margin take up at each end.
  const insetShare = (radius + margin) / Math.hypot(to.x - from.x, to.y - from.y)
  const shareOfLine = insetShare + share * (1 - 2 * insetShare)
  return { x: from.x + (to.x - from.x) * shareOfLine, y: from.y + (to.y - from.y) * shareOfLine }
}

/** The network link between two members. */
export function Link({ line, isCut }: { readonly line: Line; readonly isCut: boolean }): JSX.Element {
  const start = along(line, 0, 8)
  const end = along(line, 1, 8)
  return <line class={isCut ? 'link cut' : 'link'} x1={start.x} y1={start.y} x2={end.x} y2={end.y} />
}

/** The distance between two lines of a member's status. */
export const lineHeight = 17

interface DiscProps {
  readonly name: string
  /** The member's status, such as `leader, term 2`, in one or more lines. */
  readonly words: string | readonly string[] | undefined
  readonly radius: number
  readonly isByzantine?: boolean
  /**
   * Where the status goes, relative to the disc's center: the middle of its first baseline. Default: below the disc.
   */
  readonly wordsAt?: Place
}

/** A member with its name and status, centered on the origin. The caller moves it to its place. */
export function Disc({
  name,
  words,
  radius,
  isByzantine = false,
  wordsAt = { x: 0, y: radius + 19 },
}: DiscProps): JSX.Element {
  const statusLines = [words].flat()

  return (
    <>
      <circle class="halo" r={radius + 7} />
      {isByzantine && <circle class="liar" r={radius + 4} />}
      <circle class="disc" r={radius} />
      <text class="name" y="0.35em">
        {name}
      </text>
      {statusLines.map((line, i) => (
        <text class="state" x={wordsAt.x} y={wordsAt.y + i * lineHeight}>
          {line}
        </text>
      ))}
    </>
  )
}

interface SchedulerMarkProps {
  /** The number of messages that the scheduler has not delivered yet. */
  readonly held: number
  readonly place: Place
}

/** The box for the hostile scheduler that delays messages in the lesson on the FLP impossibility result. */
export function SchedulerMark({ held, place: { x, y } }: SchedulerMarkProps): JSX.Element {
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
