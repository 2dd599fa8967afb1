import type { JSX } from 'preact'
import { rounded, timeAgo } from './format.ts'

interface ChartProps {
  readonly title: string
  readonly unit: string
  /** Oldest first. `ago` is a point's age in milliseconds. A point without a value leaves a gap. */
  readonly points: readonly { readonly ago: number; readonly value: number | undefined }[]
}

const spanMinMs = 60_000

/** A small line chart that starts at zero, with the latest value above it. */
export function Chart({ title, unit, points }: ChartProps): JSX.Element {
  const newest = points.at(-1)
  const newestAgo = newest?.ago ?? 0
  const span = Math.max(spanMinMs, (points[0]?.ago ?? 0) - newestAgo)
  const peak = Math.max(0, ...points.map(({ value }) => value ?? 0))

  // The SVG is 100 by 100 units. The newest point is at the right edge, and the peak at the top.
  const path = points.map(({ ago, value }, i) => {
    if (value === undefined) return ''

    const x = 100 * (1 - (ago - newestAgo) / span)
    const y = 100 * (1 - value / (peak || 1))
    const place = `${x} ${y}`
    // A line of length zero is drawn as a dot, so that a point between two gaps is visible.
    return points[i - 1]?.value === undefined ? `M${place}h0` : `L${place}`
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
        <span>{timeAgo(span)}</span>
        {peak > 0 && <span>{`peak ${rounded(peak)}${unit}`}</span>}
        <span>now</span>
      </p>
    </figure>
  )
}
