// Draws a figure for the impossibility proof by Fischer, Lynch and Paterson (FLP). The proof builds a run in which a
// consensus protocol never decides, by keeping every configuration (state of the system) "bivalent": both 0 and 1 can
// still be decided from it. From a "0-valent" or "1-valent" configuration, only that one value can.

import type { ValenceTree } from './valence-tree.ts'

/** The color of a configuration's dot, by its valence. */
const colors: Readonly<Record<string, string>> = { bivalent: '#8250df', '0-valent': '#0969da', '1-valent': '#bc4c00' }

// The layout, in pixels.
const left = 24
const top = 60
const columnWidth = 330
const rowHeight = 22
const branchIndent = 60
const labelOffset = 14
const legendY = 24
const legendSpacing = 140

/**
 * Draws one stage of the run as SVG. The run consists of stages, each of which ends with the event that has waited
 * longest. Here that event is `waiting`, and the stage begins after `depth` steps.
 *
 * The configurations that the run passes through go down the left side. From each, a branch leads to the right for
 * every possible event, and the branch that the run takes is bold.
 */
export function pictureOf({ depth, waiting, steps }: ValenceTree): string {
  const shapes: string[] = []
  let y = top

  for (const [i, { branches }] of steps.entries()) {
    const stepY = y
    const caption = i === 0 ? `after ${depth} steps` : ''
    shapes.push(dot(left, stepY, 'bivalent'), label(left + labelOffset, stepY, caption))

    for (const { event, valence, isTaken } of branches) {
      y += rowHeight
      const x = left + branchIndent
      const stroke = isTaken ? colors['bivalent'] : '#afb8c1'
      const strokeWidth = isTaken ? 3 : 1
      const note = event === waiting ? '  (has waited for the longest time)' : ''
      shapes.push(
        `<path d="M${left} ${stepY} V${y} H${x}" fill="none" stroke="${stroke}" stroke-width="${strokeWidth}"/>`,
        dot(x, y, valence),
        label(x + labelOffset, y, `${abbreviate(event)}${note}`, isTaken),
      )
    }

    // Connect this configuration to the next. SVG paints in order, so the line goes first and the dots cover it.
    y += rowHeight * 2
    shapes.unshift(`<path d="M${left} ${stepY} V${y}" stroke="${colors['bivalent']}" stroke-width="3"/>`)
  }
  shapes.push(dot(left, y, 'bivalent'), label(left + labelOffset, y, 'and so on, for ever'))

  const legend = Object.keys(colors).map((valence, i) => {
    const x = left + i * legendSpacing
    return `${dot(x, legendY, valence)}${label(x + labelOffset, legendY, valence)}`
  })

  const width = left + 2 * columnWidth
  const height = y + 30
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13">
<rect width="100%" height="100%" fill="white"/>
${[...legend, ...shapes].join('\n')}
</svg>
`
}

function dot(x: number, y: number, valence: string): string {
  return `<circle cx="${x}" cy="${y}" r="7" fill="${colors[valence] ?? 'black'}"/>`
}

/** Returns a text element. Its baseline is 4 pixels below `y`, which centers it beside a dot. */
function label(x: number, y: number, text: string, isBold = false): string {
  const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  return `<text x="${x}" y="${y + 4}"${isBold ? ' font-weight="bold"' : ''}>${escaped}</text>`
}

/**
 * Shortens the text of a delivery. `b receives {…} from a`, with the message as JSON, becomes
 * `b receives accept 1.a 0 from a`: the message's type, its ballot and its value. Other events stay as they are.
 */
function abbreviate(event: string): string {
  const delivery = /^(?<to>\w+) receives (?<json>\{.*\}) from (?<from>\w+)$/.exec(event)
  if (delivery === null) return event
  const { to, json, from } = delivery.groups as { to: string; json: string; from: string }

  // The event's text shows bytes as `<…>`, which is not valid JSON. They are not needed, so replace them with 0.
  const { type, ballot, value } = JSON.parse(json.replaceAll(/"bytes":<[^>]*>/g, '"bytes":0')) as {
    type: string
    ballot: { round: number; id: string }
    value?: { origin: string }
  }
  // In this model, the `origin` of a proposed value is the proposed bit itself.
  const valueText = value === undefined ? '' : ` ${value.origin}`
  return `${to} receives ${type} ${ballot.round}.${ballot.id}${valueText} from ${from}`
}
