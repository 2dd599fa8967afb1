import type { JSX } from 'preact'
import { rounded, timeAgo } from './format.ts'

interface ChartProps {
  readonly title: string
  readonly unit: string
  /** Oldest first. `ago` is a point's age in milliseconds. A point without a value leaves a gap. */
  readonly points: readonly { readonly ago: number; readonly value: number | undefined }[]
}

/** The time axis covers at least this long, so that the first few points are not stretched over the whole width. */
const spanMinMs = 60_000

/** A small line chart that starts at zero, with the latest value above it. */
export function Chart({ title, unit, points }: ChartProps): JSX.Element {
  const newest = points.at(-1)
  const newestAgo = newest?.ago ?? 0
  const spanMs = Math.max(spanMinMs, (points[0]?.ago ?? 0) - newestAgo)
  const peak = Math.max(0, ...points.map(({ value }) => value ?? 0))

  // The SVG is 100 by 100 units. The newest point is at the right edge, and the peak at the top.
  const path = points.map(({ ago, value }, i) => {
    if (value === undefined) return ''

    const x = 100 * (1 - (ago - newestAgo) / spanMs)
    // If all values are 0, avoid dividing by zero.
    const y = 100 * (1 - value / (peak || 1))

    // After a gap, move to the point (M), and draw a line of length zero (h0). That appears as a dot, so that a point
    // between two gaps is visible. Otherwise continue the line (L).
    const followsGap = points[i - 1]?.value === undefined
    return followsGap ? `M${x} ${y}h0` : `L${x} ${y}`
  })

  return (
    <figure class="chart">
      <figcaption>
        <h2>{title}</h2>
        <b>{newest?.value === undefined ? '–' : `${rounded(newest.value)}${unit}`}</b>
      </figcaption>
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
        <path d={path.join('')} />
      </svg>
      <p class="axis">
        <span>{timeAgo(spanMs)}</span>
        {peak > 0 && <span>{`peak ${rounded(peak)}${unit}`}</span>}
        <span>now</span>
      </p>
    </figure>
  )
}
