import type { JSX } from 'preact'
import { xy } from './geometry.ts'
import type { Dot } from './messages.tsx'
import { square, type Box, type Space } from './space.ts'

// Names the dots (messages in flight) on the ring. A dot's name goes into a label beside it if there is space, or else
// into the legend.
//
// `space` tracks which parts of the drawing are taken. A dot `isLit` if the lesson highlights it, or the student has
// selected it. Sizes are in SVG units.

/** A dot's name, in a box beside the dot. */
export interface Label {
  readonly dot: Dot
  readonly box: Box
  readonly lines: readonly string[]
}

/** With up to this many dots, each gets its own label. With more, those that have the same name share one. */
const separateLabelsMax = 2

/** The radius around a dot that labels must leave free. */
function radiusOf({ isLit, shape }: Dot): number {
  if (isLit) return 13
  return shape === 'small' ? 4 : 9
}

/** Whether another dot looks the same, but has another name. Small dots are exempt: they all look the same anyway. */
function isAmbiguous({ hue, shape, name }: Dot, dots: readonly Dot[]): boolean {
  return shape !== 'small' && dots.some((other) => other.hue === hue && other.shape === shape && other.name !== name)
}

/** Whether the student can tell a dot's name: from its own label, or from that of a dot that has the same name. */
function isExplained(dot: Dot, labels: readonly Label[], dots: readonly Dot[]): boolean {
  return labels.some((label) => label.dot === dot || (label.dot.name === dot.name && !isAmbiguous(dot, dots)))
}

/** Puts labels beside the dots where `space` has room. The dots that remain unexplained go into the legend. */
export function placeLabels(
  dots: readonly Dot[],
  space: Space,
): { labels: readonly Label[]; legend: ReadonlyMap<string, Dot> } {
  for (const dot of dots) space.take(square(dot.place, radiusOf(dot)))

  // Earlier labels get better places, so the highlighted dots go first.
  const labels: Label[] = []
  for (const dot of dots.toSorted((a, b) => Number(b.isLit) - Number(a.isLit))) {
    const sharesLabel = dots.length > separateLabelsMax && isExplained(dot, labels, dots)
    const isUnimportant = dot.shape === 'small' && !dot.isLit
    if (sharesLabel || isUnimportant) continue

    const onTwoLines = dot.name.replace(' ', '\n').split('\n')
    const label = tryLabel(dot, [dot.name], space) ?? tryLabel(dot, onTwoLines, space)
    if (label !== undefined) labels.push(label)
  }

  const unexplained = dots.filter((dot) => !isExplained(dot, labels, dots))
  return { labels, legend: new Map(unexplained.map((dot) => [legendText(dot, unexplained, dots), dot])) }
}

/** Takes a place for a label beside its dot. Returns undefined if no place is free. */
function tryLabel(dot: Dot, lines: readonly string[], space: Space): Label | undefined {
  const box = space.takeBeside(dot.place, radiusOf(dot), space.sizeOf(lines))
  return box && { dot, box, lines }
}

/** A dot's text in the legend. Dots that get the same text share one entry. */
function legendText(dot: Dot, unexplained: readonly Dot[], dots: readonly Dot[]): string {
  // Small dots all look the same, so one entry lists all their names.
  if (dot.shape === 'small') {
    const names = unexplained.filter(({ shape }) => shape === 'small').map(({ name }) => name)
    return [...new Set(names)].join(' or ')
  }

  if (!isAmbiguous(dot, dots)) return dot.name

  // The symbol alone does not identify these dots, so add the links on which they travel, as in `a→b`.
  const links = unexplained.filter(({ name }) => name === dot.name).map(({ message: { from, to } }) => `${from}→${to}`)
  return `${dot.name} (${[...new Set(links)].join(', ')})`
}

/**
 * Draws a label around the center of its box. The lines are 1.15 em apart. SVG places text by its baseline, so each
 * line is moved down by 0.33 em to center it.
 */
export function LabelMark({ label: { dot, box, lines } }: { readonly label: Label }): JSX.Element {
  return (
    <g class="message-label" style={{ '--hue': dot.hue }} transform={`translate(${xy(box)})`}>
      <rect x={-box.width / 2} y={-box.height / 2} width={box.width} height={box.height} rx="5" />
      {lines.map((line, i) => (
        <text y={`${0.33 + 1.15 * (i - (lines.length - 1) / 2)}em`}>{line}</text>
      ))}
    </g>
  )
}
