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
const lowestTick = 0.1

interface Point {
  readonly name: string
  /** The series' name without its parameter. Points of one family are joined by a line. */
  readonly family: string
  readonly x: Measured
  readonly y: Measured
}

/**
 * Returns an SVG plot with one point for each series, on logarithmic scales. The x axis shows the median of the first
 * quantity, and the y axis the mean of the second. For failure detectors, these are the detection time and the mistake
 * rate. Most runs have a mistake rate of zero, so its median would say nothing.
 */
export function plotSvg(figures: Figures, title: string): string {
  const [xQuantity = '', yQuantity = ''] = figures.quantities
  const points = pointsOf(figures, xQuantity, yQuantity)

  const xValues = points.map(({ x }) => x.median)
  const yValues = points.map(({ y }) => y.mean)
  const axes = { x: scaleOf(xValues, margin.left, plotRight), y: scaleOf(yValues, plotBottom, margin.top) }

  const xLabel = `${xQuantity}, ${points[0]?.x.unit ?? ''}`
  const yLabel = `${yQuantity}, ${points[0]?.y.unit ?? ''}`
  const families = [...new Set(points.map(({ family }) => family))]

  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">
<title>${escapeXml(title)}</title>
<rect width="${width}" height="${height}" fill="white"/>
${textElement(margin.left, 22, title, 'font-weight="bold"')}
${axes.x.ticks.map((tick) => verticalGridLine(tick, axes.x.coordinateOf(tick))).join('\n')}
${axes.y.ticks.map((tick) => horizontalGridLine(tick, axes.y.coordinateOf(tick))).join('\n')}
${textElement((margin.left + plotRight) / 2, height - 16, xLabel, 'text-anchor="middle"')}
<g transform="translate(20 ${(margin.top + plotBottom) / 2}) rotate(-90)">${textElement(0, 0, yLabel, 'text-anchor="middle"')}</g>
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

    // Remove the parameter, a final number with an optional unit: "timeout 500 ms" would be in the family "timeout".
    const family = name.replace(/ [\d.]+( \w+)?$/, '')
    return [{ name, family, x, y }]
  })
}

/** Draws a family's line, its labeled points, and its row of the legend. */
function drawFamily(family: string, row: number, points: readonly Point[], axes: Record<'x' | 'y', Scale>): string {
  const color = colors[row % colors.length] ?? 'black'
  const placed = points
    .filter((point) => point.family === family)
    .map(({ name, x, y }) => ({ name, x: axes.x.coordinateOf(x.median), y: axes.y.coordinateOf(y.mean) }))

  const corners = placed.map(({ x, y }) => `${x},${y}`)
  const line = `<polyline points="${corners.join(' ')}" fill="none" stroke="${color}"/>`

  const dots = placed.map(({ name, x, y }) => {
    const parameter = name.slice(family.length + 1)
    const dot = `<circle cx="${x}" cy="${y}" r="4" fill="${color}"><title>${escapeXml(name)}</title></circle>`
    return dot + textElement(x + 7, y - 6, parameter, 'font-size="10"')
  })

  const legendY = margin.top + row * 20
  const swatch = `<rect x="${plotRight + 20}" y="${legendY - 9}" width="10" height="10" fill="${color}"/>`

  return line + dots.join('') + swatch + textElement(plotRight + 36, legendY, family)
}

function verticalGridLine(tick: number, x: number): string {
  const line = `<path d="M${x} ${margin.top}V${plotBottom}" stroke="#ddd"/>`
  return line + textElement(x, plotBottom + 18, tickText(tick), 'text-anchor="middle"')
}

function horizontalGridLine(tick: number, y: number): string {
  const line = `<path d="M${margin.left} ${y}H${plotRight}" stroke="#ddd"/>`
  return line + textElement(margin.left - 8, y + 4, tickText(tick), 'text-anchor="end"')
}

interface Scale {
  readonly ticks: readonly number[]
  /** Converts a value to a coordinate. */
  coordinateOf(value: number): number
}

/**
 * A logarithmic scale with ticks at 0.1, 0.2, 0.5, 1, 2, 5 and so on. It runs from the last tick below all values, at
 * the coordinate `from`, to the first tick above them, at `to`.
 */
function scaleOf(values: readonly number[], from: number, to: number): Scale {
  // Twelve decades, starting at 0.1.
  const decades = Array.from({ length: 12 }, (_, i) => 10 ** (i - 1))
  const allTicks = decades.flatMap((decade) => [1, 2, 5].map((digit) => digit * decade))

  const lastBelow = allTicks.findLastIndex((tick) => values.every((value) => value >= tick))
  const firstAbove = allTicks.findIndex((tick) => values.every((value) => value <= tick))
  // If a value is below all ticks, the scale starts at the lowest one. It always has at least two ticks.
  const first = Math.max(0, lastBelow)
  const last = Math.max(first + 1, firstAbove)

  const low = allTicks[first] ?? lowestTick
  const high = allTicks[last] ?? 1
  // How far along the axis a value lies, from 0 to 1.
  const share = (value: number): number => Math.log10(Math.max(low, value) / low) / Math.log10(high / low)

  return {
    ticks: allTicks.slice(first, last + 1),
    coordinateOf: (value) => Math.round(from + share(value) * (to - from)),
  }
}

function tickText(tick: number): string {
  return tick <= lowestTick ? `≤ ${tick}` : String(tick)
}

function textElement(x: number, y: number, content: string, attributes = ''): string {
  return `<text x="${x}" y="${y}" ${attributes}>${escapeXml(content)}</text>`
}

function escapeXml(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
