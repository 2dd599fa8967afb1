import { grouped } from 'synod/internal/simulator'
import { axisFont, LanesCanvas, type Colors } from './lanes-canvas.ts'
import { axisHeight, type LanesGeometry } from './lanes-geometry.ts'
import { MemberPainter } from './lanes-member-painter.ts'
import { MessagePainter } from './lanes-message-painter.ts'
import { RequestPainter } from './lanes-request-painter.ts'

/**
 * The possible times between two labels of the axis. The smallest that keeps them `tickGapMin` pixels apart is used.
 */
const tickSteps = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000]
const tickGapMin = 84

/**
 * Paints the timeline of free play on a canvas. Time runs to the right. Each member has a horizontal lane, each message
 * is a line between two lanes, and each client request is a box at the top. A painter is used for one frame only.
 *
 * Bare numbers are pixels. Vertical lines are offset by half a pixel, which keeps them sharp.
 */
export class LanesPainter {
  private readonly canvas: LanesCanvas
  /** Converts times and members to pixels. Its `view` has the recorded run, and the current moment `at`. */
  private readonly lanes: LanesGeometry

  constructor(pen: CanvasRenderingContext2D, lanes: LanesGeometry, colors: Colors) {
    this.canvas = new LanesCanvas(pen, colors)
    this.lanes = lanes
  }

  draw(): void {
    const { lanes } = this
    const { pen, colors } = this.canvas
    const { bottom, view } = lanes
    const { record, width, at } = view

    pen.fillStyle = colors.back
    pen.fillRect(0, 0, width, bottom + axisHeight)
    this.drawTicks()
    this.drawFolds()

    const memberPainter = new MemberPainter(this.canvas, lanes)
    for (const id of record.members) {
      memberPainter.drawOutages(id)
      memberPainter.drawLane(id)
    }

    // The messages of one broadcast share a label, so all their texts are collected before any label is drawn.
    const messages = lanes.messages()
    const messagePainter = new MessagePainter(this.canvas, lanes)
    for (const message of messages) {
      messagePainter.drawMessage(message)
      messagePainter.collectText(message)
    }

    const requestPainter = new RequestPainter(this.canvas, lanes)
    for (const call of record.calls) requestPainter.drawRequest(call)

    // The labels come last, so that they are not faded where they reach into the future.
    this.fadeFuture()
    for (const message of messages) if (message.sent <= at) messagePainter.drawLabel(message)
  }

  /** Fades everything after the current moment, and marks that moment with a vertical line. */
  private fadeFuture(): void {
    const { lanes } = this
    const { pen, colors } = this.canvas
    const present = Math.round(lanes.x(lanes.view.at)) + 0.5

    pen.globalAlpha = 0.75
    pen.fillStyle = colors.back
    pen.fillRect(present, 0, lanes.view.width - present, lanes.bottom)
    pen.globalAlpha = 1
    this.canvas.drawLine(colors.text, 1, [present, 0], [present, lanes.bottom + 4])
  }

  /** Draws grid lines at regular times, except within a fold: a long quiet period that the timeline draws short. */
  private drawTicks(): void {
    const { lanes } = this
    const { colors } = this.canvas
    const { from, to, bottom, view } = lanes
    const { scale, width } = view
    // `density` is in pixels per unit of time. If even the largest step is too dense, it is used anyway.
    const step = tickSteps.find((each) => each * scale.density >= tickGapMin) ?? 60_000

    for (let time = Math.ceil(from / step) * step; time < to; time += step) {
      if (scale.isFolded(time)) continue

      const x = Math.round(lanes.x(time)) + 0.5
      this.canvas.drawLine(colors.quiet, 1, [x, 0], [x, bottom])
      const isClearOfEdges = x > 12 && x < width - 18
      // `grouped` formats a number with separators between the thousands.
      if (isClearOfEdges) this.writeOnAxis(grouped(time), x)
    }
  }

  /** Shades each visible fold, and labels it with its duration. */
  private drawFolds(): void {
    const { lanes } = this
    const { pen, colors } = this.canvas
    for (const fold of lanes.view.scale.folds) {
      if (fold.to < lanes.from || fold.from > lanes.to) continue

      const left = lanes.x(fold.from)
      const right = lanes.x(fold.to)
      pen.fillStyle = colors.quiet
      pen.fillRect(left, 0, right - left, lanes.bottom)
      this.writeOnAxis(`+${grouped(fold.to - fold.from)}`, (left + right) / 2)
    }
  }

  private writeOnAxis(text: string, centerX: number): void {
    const { pen } = this.canvas
    pen.textAlign = 'center'
    pen.font = axisFont
    pen.fillStyle = this.canvas.colors.soft
    pen.fillText(text, centerX, this.lanes.bottom + 18)
    pen.textAlign = 'start'
  }
}
