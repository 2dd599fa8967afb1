import type { ValenceTree } from './exhibit.ts'

const colors: Readonly<Record<string, string>> = { bivalent: '#8250df', '0-valent': '#0969da', '1-valent': '#bc4c00' }
/** The layout, in pixels. */
const left = 24
const top = 60
const columnWidth = 330
const rowHeight = 22
const branchIndent = 60
const labelOffset = 14
const legendY = 24
const legendSpacing = 140

/**
 * Draws one stage of FLP's never-deciding run as SVG. Its configurations go down the left, and the events that are
 * possible in each branch off to the right. A dot's color is its valence: whether 0, 1 or both can still be decided.
 */
export function pictureOf({ depth, waiting, steps }: ValenceTree): string {
  const lines: string[] = []
  let y = top

  for (const [i, { branches }] of steps.entries()) {
    const stepY = y
    const caption = i === 0 ? `after ${depth} steps` : ''
    lines.push(dot(left, stepY, 'bivalent'), label(left + labelOffset, stepY, caption))

    for (const { event, valence, isTaken } of branches) {
      y += rowHeight
      const x = left + branchIndent
      const stroke = isTaken ? colors['bivalent'] : '#afb8c1'
      const strokeWidth = isTaken ? 3 : 1
      const note = event === waiting ? '  (has waited for the longest time)' : ''
      lines.push(
        `<path d="M${left} ${stepY} V${y} H${x}" fill="none" stroke="${stroke}" stroke-width="${strokeWidth}"/>`,
        dot(x, y, valence),
        label(x + labelOffset, y, `${abbreviate(event)}${note}`, isTaken),
      )
    }

    // The line to the next configuration comes first, so that the dots cover it.
    y += rowHeight * 2
    lines.unshift(`<path d="M${left} ${stepY} V${y}" stroke="${colors['bivalent']}" stroke-width="3"/>`)
  }
  lines.push(dot(left, y, 'bivalent'), label(left + labelOffset, y, 'and so on, for ever'))

  const legend = Object.keys(colors).map((valence, i) => {
    const x = left + i * legendSpacing
    return `${dot(x, legendY, valence)}${label(x + labelOffset, legendY, valence)}`
  })

  const width = left + 2 * columnWidth
  const height = y + 30
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13">
<rect width="100%" height="100%" fill="white"/>
${[...legend, ...lines].join('\n')}
</svg>
`
}

function dot(x: number, y: number, valence: string): string {
  return `<circle cx="${x}" cy="${y}" r="7" fill="${colors[valence] ?? 'black'}"/>`
}

function label(x: number, y: number, text: string, isBold = false): string {
  const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  return `<text x="${x}" y="${y + 4}"${isBold ? ' font-weight="bold"' : ''}>${escaped}</text>`
}

/** Abbreviates a delivery to the message's type, ballot and value, as in `b receives accept 1.a 0 from a`. */
function abbreviate(event: string): string {
  const [, to = '', json = '', from = ''] = /^(\w+) receives (\{.*\}) from (\w+)$/.exec(event) ?? []
  if (json === '') return event

  // The event's text shows bytes as `<…>`, which is not JSON.
  const { type, ballot, value } = JSON.parse(json.replaceAll(/"bytes":<[^>]*>/g, '"bytes":0')) as {
    type: string
    ballot: { round: number; id: string }
    value?: { origin: string }
  }
  const valueText = value === undefined ? '' : ` ${value.origin}`
  return `${to} receives ${type} ${ballot.round}.${ballot.id}${valueText} from ${from}`
}
