import type { Figures, Measured } from './figures.ts'

// Draws the SVG file of `synod simulate --svg`. A series is what was measured, such as one failure detector with one
// timeout. A quantity is what was measured about it, such as its detection time.

const width = 760
const height = 480
/** The right margin holds the legend. */
const margin = { left: 80, right: 200, top: 40, bottom: 60 }
const plotRight = width - margin.right
const plotBottom = height - margin.bottom
const colors = ['#0b6e99', '#c2410c', '#4d7c0f', '#7e22ce', '#b91c1c', '#334155']
/** The lowest value on the logarithmic scale. Zero is drawn there too. */
const least = 0.1

interface Point {
  readonly name: string
  /** The series' name without its parameter. Points of one family are joined by a line. */
  readonly family: string
  readonly x: Measured
  readonly y: Measured
}

/**
 * Plots the first quantity's median against the second's mean, on logarithmic scales, with one point per series. For a
 * failure detector, these are the detection time and the mistake rate. The mean is used because most mistake rates are
 * zero.
 */
export function plotOf(figures: Figures, title: string): string {
  const [xQuantity = '', yQuantity = ''] = figures.quantities
  const points = pointsOf(figures, xQuantity, yQuantity)

  const xValues = points.map(({ x }) => x.median)
  const yValues = points.map(({ y }) => y.mean)
  const axes = { x: scaleOf(xValues, margin.left, plotRight), y: scaleOf(yValues, plotBottom, margin.top) }

  const xLabel = `${xQuantity}, ${points[0]?.x.unit ?? ''}`
  const yLabel = `${yQuantity}, ${points[0]?.y.unit ?? ''}`
  const families = [...new Set(points.map(({ family }) => family))]

  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">
<title>${escaped(title)}</title>
<rect width="${width}" height="${height}" fill="white"/>
${text(margin.left, 22, title, 'font-weight="bold"')}
${axes.x.ticks.map((tick) => verticalGridLine(tick, axes.x.place(tick))).join('\n')}
${axes.y.ticks.map((tick) => horizontalGridLine(tick, axes.y.place(tick))).join('\n')}
${text((margin.left + plotRight) / 2, height - 16, xLabel, 'text-anchor="middle"')}
<g transform="translate(20 ${(margin.top + plotBottom) / 2}) rotate(-90)">${text(0, 0, yLabel, 'text-anchor="middle"')}</g>
${families.map((family, i) => drawFamily(family, i, points, axes)).join('\n')}
</svg>
`
}

/** Returns a point for each series that has measured both quantities. */
function pointsOf(figures: Figures, xQuantity: string, yQuantity: string): Point[] {
  return figures.series.flatMap((name): Point[] => {
    const x = figures.measured(name, xQuantity)
    const y = figures.measured(name, yQuantity)
    if (x === undefined || y === undefined) return []

    // The parameter is a number at the end of the name, which may have a unit.
    const family = name.replace(/ [\d.]+( \w+)?$/, '')
    return [{ name, family, x, y }]
  })
}

/** Draws a family's line, its labeled points, and its row of the legend. */
function drawFamily(family: string, row: number, points: readonly Point[], axes: Record<'x' | 'y', Scale>): string {
  const color = colors[row % colors.length] ?? 'black'
  const placed = points
    .filter((point) => point.family === family)
    .map(({ name, x, y }) => ({ name, x: axes.x.place(x.median), y: axes.y.place(y.mean) }))

  const corners = placed.map(({ x, y }) => `${x},${y}`)
  const line = `<polyline points="${corners.join(' ')}" fill="none" stroke="${color}"/>`

  const dots = placed.map(({ name, x, y }) => {
    const parameter = name.slice(family.length + 1)
    const dot = `<circle cx="${x}" cy="${y}" r="4" fill="${color}"><title>${escaped(name)}</title></circle>`
    return dot + text(x + 7, y - 6, parameter, 'font-size="10"')
  })

  const legendY = margin.top + row * 20
  const swatch = `<rect x="${plotRight + 20}" y="${legendY - 9}" width="10" height="10" fill="${color}"/>`

  return line + dots.join('') + swatch + text(plotRight + 36, legendY, family)
}

function verticalGridLine(tick: number, x: number): string {
  const line = `<path d="M${x} ${margin.top}V${plotBottom}" stroke="#ddd"/>`
  return line + text(x, plotBottom + 18, tickText(tick), 'text-anchor="middle"')
}

function horizontalGridLine(tick: number, y: number): string {
  const line = `<path d="M${margin.left} ${y}H${plotRight}" stroke="#ddd"/>`
  return line + text(margin.left - 8, y + 4, tickText(tick), 'text-anchor="end"')
}

interface Scale {
  readonly ticks: readonly number[]
  /** Converts a value to a coordinate. */
  place(value: number): number
}

/**
 * A logarithmic scale with ticks at 0.1, 0.2, 0.5, 1, 2, 5 and so on. It runs from the last tick below all values, at
 * the coordinate `from`, to the first tick above them, at `to`.
 */
function scaleOf(values: readonly number[], from: number, to: number): Scale {
  const allTicks = Array.from({ length: 12 }, (_, i) => [1, 2, 5].map((digit) => digit * 10 ** (i - 1))).flat()
  const lastBelow = allTicks.findLastIndex((tick) => values.every((value) => value >= tick))
  const firstAbove = allTicks.findIndex((tick) => values.every((value) => value <= tick))
  const first = Math.max(0, lastBelow)
  const last = Math.max(first + 1, firstAbove)

  const low = allTicks[first] ?? least
  const high = allTicks[last] ?? 1
  const share = (value: number): number => Math.log10(Math.max(low, value) / low) / Math.log10(high / low)

  return { ticks: allTicks.slice(first, last + 1), place: (value) => Math.round(from + share(value) * (to - from)) }
}

function tickText(tick: number): string {
  return tick <= least ? `≤ ${tick}` : String(tick)
}

function text(x: number, y: number, content: string, attributes = ''): string {
  return `<text x="${x}" y="${y}" ${attributes}>${escaped(content)}</text>`
}

function escaped(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
