import type { NodeId } from 'synod/internal/core'
import { grouped } from 'synod/internal/simulator'
import { isInMinority } from '../recording/faults.ts'
import type { Look } from '../recording/lens.ts'
import type { Message } from '../recording/message.ts'
import type { Call } from '../recording/recording.ts'
import { firstAfter, timeOf } from '../recording/sorted.ts'
import { hueNameOf, hueNames } from './hues.ts'
import { axisHeight, type LanesGeometry, type Point } from './lanes-geometry.ts'
import { statusText } from './status-text.ts'

/**
 * The CSS variables that the painter uses. `back` is the background. `asks` colors requests for support, such as votes,
 * and `gives` colors leaders and the data that they send. `hueNames` includes `broken`, the red of a failure.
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

/** The height of a client request's box, in pixels. */
const requestHeight = 21
/**
 * The possible times between two labels of the axis. The smallest that keeps them `tickGapMin` pixels apart is used.
 */
const tickSteps = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000]
const tickGapMin = 84

interface TextStyle {
  readonly color: string
  /** The available width. A text that needs more is not drawn. */
  readonly widthMax?: number
  /** A text on a filled box needs no outline to be readable. */
  readonly isOnBox?: boolean
}

/**
 * Paints the timeline of free play on a canvas. Time runs to the right. Each member has a horizontal lane, each message
 * is a line between two lanes, and each client request is a box at the top. A painter is used for one frame only.
 *
 * Bare numbers are pixels. Vertical lines are offset by half a pixel, which keeps them sharp.
 */
export class LanesPainter {
  private readonly pen: CanvasRenderingContext2D
  /** Converts times and members to pixels. Its `view` has the recorded run, and the current moment `at`. */
  private readonly lanes: LanesGeometry
  private readonly colors: Colors
  /** Where texts have been drawn, so that later ones can avoid them. `y` is the baseline. */
  private readonly written: { readonly left: number; readonly right: number; readonly y: number }[] = []
  /** The distinct texts of each broadcast. There can be several, as when a Byzantine member tells different stories. */
  private readonly textsByBroadcast = new Map<string, Set<string>>()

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
    this.drawTicks()
    this.drawFolds()
    for (const id of record.members) {
      this.drawOutages(id)
      this.drawLane(id)
    }

    const messages = lanes.messages()
    for (const message of messages) {
      this.drawMessage(message)
      this.collectText(message)
    }
    for (const call of record.calls) this.drawRequest(call)

    // The labels come last, so that they are not faded where they reach into the future.
    this.fadeFuture()
    for (const message of messages) if (message.sent <= at) this.drawLabel(message)
  }

  /** Fades everything after the current moment, and marks that moment with a vertical line. */
  private fadeFuture(): void {
    const { pen, lanes, colors } = this
    const present = Math.round(lanes.x(lanes.view.at)) + 0.5

    pen.globalAlpha = 0.75
    pen.fillStyle = colors.back
    pen.fillRect(present, 0, lanes.view.width - present, lanes.bottom)
    pen.globalAlpha = 1
    this.drawLine(colors.text, 1, [present, 0], [present, lanes.bottom + 4])
  }

  /** Draws grid lines at regular times, except within a fold: a long quiet period that the timeline draws short. */
  private drawTicks(): void {
    const { lanes, colors } = this
    const { from, to, bottom, view } = lanes
    const { scale, width } = view
    // `density` is in pixels per unit of time.
    const step = tickSteps.find((each) => each * scale.density >= tickGapMin) ?? 60_000

    for (let time = Math.ceil(from / step) * step; time < to; time += step) {
      if (scale.isFolded(time)) continue

      const x = Math.round(lanes.x(time)) + 0.5
      this.drawLine(colors.quiet, 1, [x, 0], [x, bottom])
      const isClearOfEdges = x > 12 && x < width - 18
      if (isClearOfEdges) this.writeOnAxis(grouped(time), x)
    }
  }

  /** Shades each visible fold, and labels it with its duration. */
  private drawFolds(): void {
    const { pen, lanes, colors } = this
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
    const { pen } = this
    pen.textAlign = 'center'
    pen.font = font(12, 400)
    pen.fillStyle = this.colors.soft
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
    const { pen, lanes, colors } = this
    if (from > lanes.to || to < lanes.from) return

    const { laneHeight } = lanes.view
    const left = Math.max(0, lanes.x(from))
    const right = lanes.x(Math.min(to, lanes.to))
    const top = lanes.y(id) - laneHeight / 2

    pen.fillStyle = colors.quiet
    pen.fillRect(left, top + 2, right - left, laneHeight - 4)
    this.write(name, left + 8, top + 17, { color: colors.soft, widthMax: right - left })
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
    const { pen, colors } = this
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
    this.drawLine(color, width, [left, y], [right, y])
    pen.setLineDash([])

    if (look === undefined) {
      const status = statusText(this.lanes.view.record, id, from)
      this.write(status, left + 8, y + 18, { color: colors.soft, widthMax: right - left })
    }
  }

  /**
   * Draws an arrow, which is dashed for a response. A lost message ends in a cross. A routine one is just a hairline.
   */
  private drawMessage(message: Message): void {
    const { pen, colors } = this
    const { arrives, isMissed, isResponse } = message
    const isHairline = isRoutine(message)
    const [start, end] = this.lanes.lineOf(message)
    const [endX] = end
    if (endX < 0) return

    // A missed message found its receiver down.
    const isLost = arrives === undefined || isMissed
    const color = isLost && !isHairline ? colors.broken : this.colorOf(message)
    if (isResponse === true) pen.setLineDash([4, 3])
    this.drawLine(color, isHairline ? 1 : 1.5, start, end)
    pen.setLineDash([])

    if (isHairline) return
    if (isLost) this.drawCross(color, end)
    else this.drawArrowhead(color, start, end)
  }

  /** A message has the color of the value that it carries, unless it is a heartbeat. Otherwise its kind decides. */
  private colorOf({ kind, value = '' }: Message): string {
    if (value !== '' && kind !== 'beat') return this.colors[hueNameOf(value)]

    const { asks, gives, text, line } = this.colors
    return { asks, gives, client: text, beat: line, other: line }[kind]
  }

  private drawCross(color: string, [x, y]: Point): void {
    this.drawLine(color, 1.75, [x - 4, y - 4], [x + 4, y + 4])
    this.drawLine(color, 1.75, [x - 4, y + 4], [x + 4, y - 4])
  }

  /** A triangle with its tip at the given point. Its sides are 8 pixels long, and 0.4 radians off the line. */
  private drawArrowhead(color: string, from: Point, [x, y]: Point): void {
    const { pen } = this
    const angle = Math.atan2(y - from[1], x - from[0])
    pen.fillStyle = color
    pen.beginPath()
    pen.moveTo(x, y)
    for (const turn of [-0.4, 0.4]) pen.lineTo(x - 8 * Math.cos(angle + turn), y - 8 * Math.sin(angle + turn))
    pen.fill()
  }

  private collectText(message: Message): void {
    const key = broadcastKeyOf(message)
    const texts = this.textsByBroadcast.get(key) ?? new Set()
    this.textsByBroadcast.set(key, texts.add(message.text))
  }

  /**
   * Labels a message above the sender's lane, if there is space. All messages of a broadcast start at the same point,
   * so only the first finds that point free, and its label has the texts of all.
   */
  private drawLabel(message: Message): void {
    if (isRoutine(message)) return

    const left = this.lanes.x(message.sent) + 6
    const baseline = this.lanes.y(message.from) - 9
    // The text is not known yet, so test only the point at which it would begin.
    if (left < 0 || !this.isFree(left, left, baseline)) return

    const text = [...(this.textsByBroadcast.get(broadcastKeyOf(message)) ?? [])].join(' | ')
    this.write(text, left, baseline, { color: this.colorOf(message), widthMax: this.lanes.view.width - left })
  }

  /** Draws a box for the time that a client waits, with the request's text and its outcome. */
  private drawRequest({ at: startedAt, ended, text, row }: Call): void {
    const { pen, lanes, colors } = this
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
    pen.font = font(12, 500)
    const isOnBox = pen.measureText(label).width + 12 < right - visibleLeft
    const x = isOnBox ? visibleLeft + 7 : right + 6
    this.write(label, x, top + 15, { color: hasFailed ? colors.broken : colors.text, isOnBox })
  }

  /** Without an answer, the box is dashed, and open at its right end. */
  private drawRequestBox(left: number, right: number, top: number, borderColor: string, isAnswered: boolean): void {
    const { pen } = this
    pen.beginPath()
    pen.moveTo(right, top)
    pen.lineTo(left, top)
    pen.lineTo(left, top + requestHeight)
    pen.lineTo(right, top + requestHeight)
    if (isAnswered) pen.closePath()
    else pen.setLineDash([4, 3])

    pen.fillStyle = this.colors.box
    pen.fill()
    pen.lineWidth = 1
    pen.strokeStyle = borderColor
    pen.stroke()
    pen.setLineDash([])
  }

  /** Whether a text at this place would keep clear of all texts drawn so far. */
  private isFree(left: number, right: number, y: number): boolean {
    return this.written.every((text) => Math.abs(text.y - y) >= 12 || left > text.right + 8 || right < text.left - 8)
  }

  /** Draws a text with its baseline at `y`, unless the text is too wide or would overlap an earlier one. */
  private write(text: string, x: number, y: number, { color, widthMax = Infinity, isOnBox = false }: TextStyle): void {
    const { pen, colors } = this
    pen.font = font(12, 500)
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

/** Whether a message is a heartbeat or housekeeping. */
function isRoutine({ kind }: Message): boolean {
  return kind === 'beat' || kind === 'other'
}

/** A lane begins a new stretch when this key changes: with a new role, or with a new term unless the member follows. */
function stretchKeyOf(look: Look | undefined): string {
  if (look === undefined) return 'down'

  const { role, number: term } = look
  return role === 'follows' ? role : role + term
}

/** A broadcast is all messages of one kind that a member sends at one moment. They share this key. */
function broadcastKeyOf({ from, sent, kind }: Message): string {
  return `${from} ${kind} ${sent}`
}

function font(size: number, weight: number): string {
  return `${weight} ${size}px system-ui, sans-serif`
}
