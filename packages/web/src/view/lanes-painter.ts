import type { NodeId } from 'synod/internal/core'
import { grouped } from 'synod/internal/simulator'
import { isInMinority } from '../recording/faults.ts'
import type { Look } from '../recording/lens.ts'
import { firstAfter, timeOf } from '../recording/sorted.ts'
import { hueNameOf } from './hues.ts'
import { axisFont, LanesCanvas, type Colors } from './lanes-canvas.ts'
import { axisHeight, type LanesGeometry } from './lanes-geometry.ts'
import { MessagePainter } from './lanes-message-painter.ts'
import { RequestPainter } from './lanes-request-painter.ts'
import { statusText } from './status-text.ts'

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
    for (const id of record.members) {
      this.drawOutages(id)
      this.drawLane(id)
    }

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
    // `density` is in pixels per unit of time.
    const step = tickSteps.find((each) => each * scale.density >= tickGapMin) ?? 60_000

    for (let time = Math.ceil(from / step) * step; time < to; time += step) {
      if (scale.isFolded(time)) continue

      const x = Math.round(lanes.x(time)) + 0.5
      this.canvas.drawLine(colors.quiet, 1, [x, 0], [x, bottom])
      const isClearOfEdges = x > 12 && x < width - 18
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

  /** Draws a grey band while a member is cut off from a majority, or frozen. */
  private drawOutages(id: NodeId): void {
    const { cuts, members, plan } = this.lanes.view.record

    // Each element of `cuts` has the links that are cut from its time until that of the next element.
    for (const [i, { at, links }] of cuts.entries()) {
      const end = cuts[i + 1]?.at ?? Infinity
      if (isInMinority(members, links, id)) this.drawBand(id, at, end, 'cut off')
    }

    // The plan lists the faults that the simulator injects. A `stall` freezes a member for the duration `for`.
    for (const fault of plan?.faults ?? [])
      if (fault.type === 'stall' && fault.node === id) this.drawBand(id, fault.at, fault.at + fault.for, 'frozen')
  }

  private drawBand(id: NodeId, from: number, to: number, name: string): void {
    const { lanes } = this
    const { pen, colors } = this.canvas
    if (from > lanes.to || to < lanes.from) return

    const { laneHeight } = lanes.view
    const left = Math.max(0, lanes.x(from))
    const right = lanes.x(Math.min(to, lanes.to))
    const top = lanes.y(id) - laneHeight / 2

    pen.fillStyle = colors.quiet
    pen.fillRect(left, top + 2, right - left, laneHeight - 4)
    this.canvas.write(name, left + 8, top + 17, { color: colors.soft, widthMax: right - left })
  }

  /**
   * Draws a member's lane as a series of stretches, one for each role that the member has had. The run has recorded a
   * sample for each change of the member's look (its visible state). The look is undefined while the member is down.
   */
  private drawLane(id: NodeId): void {
    const samples = this.lanes.view.record.samples(id)

    // Begin with the sample that is in effect at the left edge.
    let stretchStart = samples[Math.max(0, firstAfter(samples, this.lanes.from, timeOf) - 1)]
    if (stretchStart === undefined) return

    for (const sample of samples.slice(firstAfter(samples, stretchStart.at, timeOf))) {
      if (stretchKeyOf(sample.look) === stretchKeyOf(stretchStart.look)) continue

      this.drawStretch(id, stretchStart.look, stretchStart.at, sample.at)
      const isPastRightEdge = sample.at > this.lanes.to
      if (isPastRightEdge) return
      stretchStart = sample
    }

    this.drawStretch(id, stretchStart.look, stretchStart.at, this.lanes.to)
  }

  private drawStretch(id: NodeId, look: Look | undefined, from: number, to: number): void {
    const { pen, colors } = this.canvas
    const left = Math.max(0, this.lanes.x(from))
    const right = this.lanes.x(to)
    const y = this.lanes.y(id)

    // A leader that proposes a value has that value's color. A member that `asks` is a candidate.
    const value = look?.value ?? ''
    const styles = {
      leads: { color: colors[value === '' ? 'gives' : hueNameOf(value)], width: 5, dash: [] },
      asks: { color: colors.asks, width: 3, dash: [5, 3] },
      follows: { color: colors.edge, width: 1.25, dash: [] },
      down: { color: colors.edge, width: 1, dash: [1, 5] },
    }

    const { color, width, dash } = styles[look?.role ?? 'down']
    pen.setLineDash(dash)
    this.canvas.drawLine(color, width, [left, y], [right, y])
    pen.setLineDash([])

    if (look === undefined) {
      const status = statusText(this.lanes.view.record, id, from)
      this.canvas.write(status, left + 8, y + 18, { color: colors.soft, widthMax: right - left })
    }
  }
}

/** A lane begins a new stretch when this key changes: with a new role, or with a new term unless the member follows. */
function stretchKeyOf(look: Look | undefined): string {
  if (look === undefined) return 'down'

  const { role, number: term } = look
  return role === 'follows' ? role : role + term
}
