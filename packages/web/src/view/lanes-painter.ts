import type { NodeId } from 'synod/internal/core'
import { grouped } from 'synod/internal/simulator'
import { isAlone } from '../recording/faults.ts'
import type { Look } from '../recording/lens.ts'
import type { Message } from '../recording/message.ts'
import type { Call } from '../recording/recording.ts'
import { firstAfter, timeOf } from '../recording/sorted.ts'
import { hueNameOf, hueNames } from './hues.ts'
import { axisHeight, type LanesGeometry, type Point } from './lanes-geometry.ts'
import { statusText } from './status-text.ts'

/** The CSS variables that the painter uses. `back` is the background, and `gives` and `asks` are kinds of message. */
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

/** The height of a client request's box, in pixels. */
const callHeight = 21
/** The possible times between two labels of the axis. The smallest that keeps them 84 pixels apart is used. */
const tickSteps = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000]

/**
 * Paints the timeline of free play on a canvas: time to the right, a lane for each member, a line for each message, and
 * a box for each client request. `Lanes` makes a new painter for every frame.
 *
 * `lanes` converts times and members to pixels. A look is a member's visible state. A fold is a long quiet period that
 * is drawn short. Bare numbers are pixels, and lines are offset by half a pixel to keep them sharp.
 */
export class LanesPainter {
  private readonly pen: CanvasRenderingContext2D
  private readonly lanes: LanesGeometry
  private readonly colors: Colors
  /** The texts drawn so far. `y` is the baseline. */
  private readonly written: { readonly left: number; readonly right: number; readonly y: number }[] = []
  /** The texts that a member sends at one moment. A Byzantine member sends different ones. */
  private readonly textsByMoment = new Map<string, Set<string>>()

  constructor(pen: CanvasRenderingContext2D, lanes: LanesGeometry, colors: Colors) {
    this.pen = pen
    this.lanes = lanes
    this.colors = colors
  }

  draw(): void {
    const { pen, lanes, colors } = this
    const { bottom, view } = lanes
    const { record, width, at } = view

    pen.fillStyle = colors.back
    pen.fillRect(0, 0, width, bottom + axisHeight)
    this.drawAxis()
    for (const id of record.members) {
      this.drawSilence(id)
      this.drawLane(id)
    }

    const messages = lanes.messages()
    for (const message of messages) {
      this.drawMessage(message)
      const broadcast = broadcastKeyOf(message)
      this.textsByMoment.set(broadcast, (this.textsByMoment.get(broadcast) ?? new Set()).add(message.text))
    }
    for (const call of record.calls) this.drawCall(call)

    const present = Math.round(this.lanes.x(at)) + 0.5
    // The future is faded.
    pen.globalAlpha = 0.75
    pen.fillStyle = colors.back
    pen.fillRect(present, 0, width - present, bottom)
    pen.globalAlpha = 1
    this.drawLine(colors.text, 1, [present, 0], [present, bottom + 4])

    for (const message of messages) if (message.sent <= at) this.drawLabel(message)
  }

  private drawAxis(): void {
    const { pen, lanes, colors } = this
    const { from, to, bottom, view } = lanes
    const { scale, width } = view
    const step = tickSteps.find((each) => each * scale.density >= 84) ?? 60_000
    pen.textAlign = 'center'
    pen.font = font(12, 400)

    for (let time = Math.ceil(from / step) * step; time < to; time += step) {
      if (scale.isFolded(time)) continue
      const x = Math.round(this.lanes.x(time)) + 0.5
      this.drawLine(colors.quiet, 1, [x, 0], [x, bottom])
      pen.fillStyle = colors.soft
      if (x > 12 && x < width - 18) pen.fillText(grouped(time), x, bottom + 18)
    }

    for (const fold of scale.folds) {
      if (fold.to < from || fold.from > to) continue
      const [left, right] = [this.lanes.x(fold.from), this.lanes.x(fold.to)]
      pen.fillStyle = colors.quiet
      pen.fillRect(left, 0, right - left, bottom)
      pen.fillStyle = colors.soft
      pen.fillText(`+${grouped(fold.to - fold.from)}`, (left + right) / 2, bottom + 18)
    }
    pen.textAlign = 'start'
  }

  /** Draws a grey band while a member is cut off from a majority, or frozen. */
  private drawSilence(id: NodeId): void {
    const { cuts, members, plan } = this.lanes.view.record
    for (const [i, { at, links }] of cuts.entries()) {
      const end = cuts[i + 1]?.at ?? Infinity
      if (isAlone(members, links, id)) this.drawBand(id, at, end, 'cut off')
    }
    for (const fault of plan?.faults ?? [])
      if (fault.type === 'stall' && fault.node === id) this.drawBand(id, fault.at, fault.at + fault.for, 'frozen')
  }

  private drawBand(id: NodeId, from: number, to: number, name: string): void {
    const { pen, lanes, colors } = this
    if (from > lanes.to || to < lanes.from) return

    const { laneHeight } = lanes.view
    const left = Math.max(0, lanes.x(from))
    const right = lanes.x(Math.min(to, lanes.to))
    const top = lanes.y(id) - laneHeight / 2

    pen.fillStyle = colors.quiet
    pen.fillRect(left, top + 2, right - left, laneHeight - 4)
    this.write(name, left + 8, top + 17, colors.soft, right - left)
  }

  /** Draws a member's lane. A new stretch begins whenever its role changes, or its term while it leads or asks. */
  private drawLane(id: NodeId): void {
    const samples = this.lanes.view.record.samples(id)
    const stretchKey = (look: Look | undefined): string => {
      if (look === undefined) return 'down'
      return look.role === 'follows' ? look.role : look.role + look.number
    }

    let started = samples[Math.max(0, firstAfter(samples, this.lanes.from, timeOf) - 1)]
    if (started === undefined) return

    for (const sample of samples.slice(firstAfter(samples, started.at, timeOf))) {
      if (stretchKey(sample.look) === stretchKey(started.look)) continue
      this.drawStretch(id, started.look, started.at, sample.at)
      if (sample.at > this.lanes.to) return
      started = sample
    }

    this.drawStretch(id, started.look, started.at, this.lanes.to)
  }

  private drawStretch(id: NodeId, look: Look | undefined, from: number, to: number): void {
    const { pen, colors } = this
    const left = Math.max(0, this.lanes.x(from))
    const right = this.lanes.x(to)
    const y = this.lanes.y(id)

    const value = look?.value ?? ''
    const styles = {
      leads: { color: colors[value === '' ? 'gives' : hueNameOf(value)], width: 5, dash: [] },
      asks: { color: colors.asks, width: 3, dash: [5, 3] },
      follows: { color: colors.edge, width: 1.25, dash: [] },
      down: { color: colors.edge, width: 1, dash: [1, 5] },
    }

    const { color, width, dash } = styles[look?.role ?? 'down']
    pen.setLineDash(dash)
    this.drawLine(color, width, [left, y], [right, y])
    pen.setLineDash([])
    if (look === undefined)
      this.write(statusText(this.lanes.view.record, id, from), left + 8, y + 18, colors.soft, right - left)
  }

  private drawMessage(message: Message): void {
    const { pen, colors } = this
    const { arrives, isMissed, isResponse } = message
    const isHairline = message.kind === 'beat' || message.kind === 'other'
    const [start, end] = this.lanes.lineOf(message)
    if (end[0] < 0) return

    const isLost = arrives === undefined || isMissed
    const color = isLost && !isHairline ? colors.broken : this.colorOf(message)
    if (isResponse === true) pen.setLineDash([4, 3])
    this.drawLine(color, isHairline ? 1 : 1.5, start, end)
    pen.setLineDash([])

    if (isHairline) return
    if (isLost) this.drawCross(color, end)
    else this.drawArrowhead(color, start, end)
  }

  private colorOf({ kind, value = '' }: Message): string {
    if (value !== '' && kind !== 'beat') return this.colors[hueNameOf(value)]
    const { asks, gives, text, line } = this.colors
    return { asks, gives, client: text, beat: line, other: line }[kind]
  }

  private drawCross(color: string, [x, y]: Point): void {
    this.drawLine(color, 1.75, [x - 4, y - 4], [x + 4, y + 4])
    this.drawLine(color, 1.75, [x - 4, y + 4], [x + 4, y - 4])
  }

  private drawArrowhead(color: string, from: Point, [x, y]: Point): void {
    const { pen } = this
    const angle = Math.atan2(y - from[1], x - from[0])
    pen.fillStyle = color
    pen.beginPath()
    pen.moveTo(x, y)
    for (const turn of [-0.4, 0.4]) pen.lineTo(x - 8 * Math.cos(angle + turn), y - 8 * Math.sin(angle + turn))
    pen.fill()
  }

  /** Labels a broadcast once, above the sender's lane, if there is space. */
  private drawLabel(message: Message): void {
    if (message.kind === 'beat' || message.kind === 'other') return
    const left = this.lanes.x(message.sent) + 6
    const base = this.lanes.y(message.from) - 9
    if (left < 0 || !this.isFree(left, left, base)) return

    const text = [...(this.textsByMoment.get(broadcastKeyOf(message)) ?? [])].join(' | ')
    this.write(text, left, base, this.colorOf(message), this.lanes.view.width - left)
  }

  /** Draws a box for the time that a client waits. It stays open if no response comes. */
  private drawCall({ at, ended, text, row }: Call): void {
    const { pen, colors } = this
    const { width, at: present } = this.lanes.view
    // The outcome is hidden until its moment.
    const how = ended !== undefined && ended.at <= present ? ended.how : undefined
    const left = this.lanes.x(at)
    const right = Math.max(left + 4, ended === undefined ? width + 8 : this.lanes.x(ended.at))
    // Requests that overlap in time are stacked in rows. The strip has space for two.
    if (right < 0 || left > width || row > 1) return

    const top = 3 + row * (callHeight + 3)
    const isUnharmed = how === undefined || how === 'ok'

    pen.beginPath()
    pen.moveTo(right, top)
    pen.lineTo(left, top)
    pen.lineTo(left, top + callHeight)
    pen.lineTo(right, top + callHeight)
    if (how === 'ok' || how === 'rejected') pen.closePath()
    else pen.setLineDash([4, 3])

    pen.fillStyle = colors.box
    pen.fill()
    pen.lineWidth = 1
    pen.strokeStyle = isUnharmed ? colors.edge : colors.broken
    pen.stroke()
    pen.setLineDash([])

    // A request that is acknowledged at once shows no outcome.
    const isInstant = how === 'ok' && ended?.at === at
    const words = how === undefined || isInstant ? text : `${text}: ${how}`
    pen.font = font(12, 500)
    const isInside = pen.measureText(words).width + 12 < right - Math.max(0, left)
    const start = isInside ? Math.max(0, left) + 7 : right + 6
    this.write(words, start, top + 15, isUnharmed ? colors.text : colors.broken, Infinity, 500, isInside)
  }

  /** Whether a text at this place would keep clear of all texts drawn so far. */
  private isFree(left: number, right: number, y: number): boolean {
    return this.written.every((text) => Math.abs(text.y - y) >= 12 || left > text.right + 8 || right < text.left - 8)
  }

  /**
   * Draws a text with its baseline at `y`. Skips it if it is wider than `widthMax`, or would overlap an earlier one.
   * A text on a filled box (`isOnBox`) needs no outline.
   */
  private write(
    text: string,
    x: number,
    y: number,
    color: string,
    widthMax = Infinity,
    weight = 500,
    isOnBox = false,
  ): void {
    const { pen, colors } = this
    pen.font = font(12, weight)
    const { width } = pen.measureText(text)
    if (width + 12 > widthMax || !this.isFree(x, x + width, y)) return

    this.written.push({ left: x, right: x + width, y })
    // An outline in the background color keeps the text readable on top of lines.
    pen.lineJoin = 'round'
    pen.lineWidth = 4
    pen.strokeStyle = colors.back
    if (!isOnBox) pen.strokeText(text, x, y)
    pen.fillStyle = color
    pen.fillText(text, x, y)
  }

  private drawLine(color: string, width: number, from: Point, to: Point): void {
    const { pen } = this
    pen.strokeStyle = color
    pen.lineWidth = width
    pen.beginPath()
    pen.moveTo(...from)
    pen.lineTo(...to)
    pen.stroke()
  }
}

/** A key that the messages of one broadcast share. */
function broadcastKeyOf({ from, sent, kind }: Message): string {
  return `${from} ${kind} ${sent}`
}

function font(size: number, weight: number): string {
  return `${weight} ${size}px system-ui, sans-serif`
}
