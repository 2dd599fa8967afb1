import type { Call } from '../recording/recording.ts'
import { labelFont, type LanesCanvas } from './lanes-canvas.ts'
import type { LanesGeometry } from './lanes-geometry.ts'

// In the timeline of free play, time runs to the right, and each client request is a box. Bare numbers are pixels.

/** The height of a client request's box, in pixels. */
const requestHeight = 21

/** Paints the clients' requests of one frame, in the strip at the top of the timeline. */
export class RequestPainter {
  private readonly canvas: LanesCanvas
  /** Converts times and members to pixels. Its `view` has the timeline's width, and the current moment `at`. */
  private readonly lanes: LanesGeometry

  constructor(canvas: LanesCanvas, lanes: LanesGeometry) {
    this.canvas = canvas
    this.lanes = lanes
  }

  /** Draws a box for the time that a client waits, with the request's text and its outcome. */
  drawRequest({ at: startedAt, ended, text, row }: Call): void {
    const { lanes } = this
    const { pen, colors } = this.canvas
    const { width, at: present } = lanes.view

    // The box of a request that never ends runs past the right edge.
    const left = lanes.x(startedAt)
    const right = Math.max(left + 4, ended === undefined ? width + 8 : lanes.x(ended.at))
    // Requests that overlap in time are stacked in rows. The strip has space for two.
    if (right < 0 || left > width || row > 1) return

    // The outcome is hidden until its moment.
    const outcome = ended !== undefined && ended.at <= present ? ended.how : undefined
    const hasFailed = outcome !== undefined && outcome !== 'ok'
    const isAnswered = outcome === 'ok' || outcome === 'rejected'
    const top = 3 + row * (requestHeight + 3)
    this.drawRequestBox(left, right, top, hasFailed ? colors.broken : colors.edge, isAnswered)

    // A request that is acknowledged at once shows no outcome.
    const isInstant = outcome === 'ok' && ended?.at === startedAt
    const label = outcome === undefined || isInstant ? text : `${text}: ${outcome}`

    // The label goes inside the visible part of the box if it fits, and otherwise to the right of the box.
    const visibleLeft = Math.max(0, left)
    pen.font = labelFont
    const isOnBox = pen.measureText(label).width + 12 < right - visibleLeft
    const x = isOnBox ? visibleLeft + 7 : right + 6
    this.canvas.write(label, x, top + 15, { color: hasFailed ? colors.broken : colors.text, isOnBox })
  }

  /** Without an answer, the box is dashed, and open at its right end. */
  private drawRequestBox(left: number, right: number, top: number, borderColor: string, isAnswered: boolean): void {
    const { pen } = this.canvas
    pen.beginPath()
    pen.moveTo(right, top)
    pen.lineTo(left, top)
    pen.lineTo(left, top + requestHeight)
    pen.lineTo(right, top + requestHeight)
    if (isAnswered) pen.closePath()
    else pen.setLineDash([4, 3])

    pen.fillStyle = this.canvas.colors.box
    pen.fill()
    pen.lineWidth = 1
    pen.strokeStyle = borderColor
    pen.stroke()
    pen.setLineDash([])
  }
}
