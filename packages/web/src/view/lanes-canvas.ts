import { hueNames } from './hues.ts'
import type { Point } from './lanes-geometry.ts'

// The colors, fonts and basic drawing operations that the painters of the timeline share. Bare numbers are pixels.

/**
 * The names of the CSS variables that hold the timeline's colors. Most are neutral shades, such as `back` for the
 * background. `asks` colors requests for support, such as votes, and `gives` colors leaders and the data that they
 * send. `hueNames` adds further colors, such as `broken`, the red of a failure.
 */
export const colorNames = [
  'back',
  'text',
  'soft',
  'line',
  'quiet',
  'box',
  'edge',
  'gives',
  'asks',
  ...hueNames,
] as const
export type Colors = Readonly<Record<(typeof colorNames)[number], string>>

export const axisFont = '400 12px system-ui, sans-serif'
export const labelFont = '500 12px system-ui, sans-serif'

/** Two texts are on different rows if their baselines are at least this far apart, which is the size of the font. */
const rowHeight = 12
/** Texts on the same row need a larger gap than this. */
const textGap = 8
/** A text fits into a space only if this much is left over. */
const textPadding = 12

interface TextStyle {
  readonly color: string
  /** The available width. A text that needs more is not drawn. */
  readonly widthMax?: number
  /** A text on a filled box needs no outline to be readable. */
  readonly isOnBox?: boolean
}

/** Draws lines and texts for one frame of the timeline. It remembers the texts, so that none is drawn over another. */
export class LanesCanvas {
  readonly pen: CanvasRenderingContext2D
  readonly colors: Colors
  /** Where texts have been drawn, so that later ones can avoid them. `y` is the baseline. */
  private readonly written: { readonly left: number; readonly right: number; readonly y: number }[] = []

  constructor(pen: CanvasRenderingContext2D, colors: Colors) {
    this.pen = pen
    this.colors = colors
  }

  /** Whether a text at this place would keep clear of all texts drawn so far. */
  isFree(left: number, right: number, y: number): boolean {
    return this.written.every((other) => {
      const isOnOtherRow = Math.abs(other.y - y) >= rowHeight
      const isBeside = left > other.right + textGap || right < other.left - textGap
      return isOnOtherRow || isBeside
    })
  }

  /** Draws a text with its baseline at `y`, unless the text is too wide or would overlap an earlier one. */
  write(text: string, x: number, y: number, { color, widthMax = Infinity, isOnBox = false }: TextStyle): void {
    const { pen, colors } = this
    pen.font = labelFont
    const { width } = pen.measureText(text)
    if (width + textPadding > widthMax || !this.isFree(x, x + width, y)) return

    this.written.push({ left: x, right: x + width, y })

    // An outline in the background color keeps the text readable on top of lines.
    pen.lineJoin = 'round'
    pen.lineWidth = 4
    pen.strokeStyle = colors.back
    if (!isOnBox) pen.strokeText(text, x, y)
    pen.fillStyle = color
    pen.fillText(text, x, y)
  }

  drawLine(color: string, width: number, from: Point, to: Point): void {
    const { pen } = this
    pen.strokeStyle = color
    pen.lineWidth = width
    pen.beginPath()
    pen.moveTo(...from)
    pen.lineTo(...to)
    pen.stroke()
  }
}
