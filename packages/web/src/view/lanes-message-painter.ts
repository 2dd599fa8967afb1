import type { Message } from '../recording/message.ts'
import { hueNameOf } from './hues.ts'
import type { LanesCanvas } from './lanes-canvas.ts'
import type { LanesGeometry, Point } from './lanes-geometry.ts'

// In the timeline of free play, time runs to the right, and each member has a horizontal lane. Bare numbers are pixels.

/** Paints the messages of one frame, each as a line from its sender's lane to its receiver's. */
export class MessagePainter {
  private readonly canvas: LanesCanvas
  /** Converts times and members to pixels. Its `view` has the timeline's width, and the current moment `at`. */
  private readonly lanes: LanesGeometry
  /** The distinct texts of each broadcast. There can be several, as when a Byzantine member tells different stories. */
  private readonly textsByBroadcast = new Map<string, Set<string>>()

  constructor(canvas: LanesCanvas, lanes: LanesGeometry) {
    this.canvas = canvas
    this.lanes = lanes
  }

  /**
   * Draws an arrow, which is dashed for a response. A lost message ends in a cross. A routine one is just a hairline.
   */
  drawMessage(message: Message): void {
    const { pen, colors } = this.canvas
    const { arrives, isMissed, isResponse } = message
    const isHairline = isRoutine(message)
    const [start, end] = this.lanes.lineOf(message)
    const [endX] = end
    if (endX < 0) return

    // A missed message found its receiver down.
    const isLost = arrives === undefined || isMissed
    const color = isLost && !isHairline ? colors.broken : this.colorOf(message)
    if (isResponse === true) pen.setLineDash([4, 3])
    this.canvas.drawLine(color, isHairline ? 1 : 1.5, start, end)
    pen.setLineDash([])

    if (isHairline) return
    if (isLost) this.drawCross(color, end)
    else this.drawArrowhead(color, start, end)
  }

  /**
   * A message has the color of the value that it carries, unless it is a heartbeat (`beat`). Otherwise its kind
   * decides: `asks` requests support, `gives` carries data, `client` forwards a request, and `other` is housekeeping.
   */
  private colorOf({ kind, value = '' }: Message): string {
    if (value !== '' && kind !== 'beat') return this.canvas.colors[hueNameOf(value)]

    const { asks, gives, text, line } = this.canvas.colors
    return { asks, gives, client: text, beat: line, other: line }[kind]
  }

  private drawCross(color: string, [x, y]: Point): void {
    this.canvas.drawLine(color, 1.75, [x - 4, y - 4], [x + 4, y + 4])
    this.canvas.drawLine(color, 1.75, [x - 4, y + 4], [x + 4, y - 4])
  }

  /** A triangle with its tip at the given point. Its sides are 8 pixels long, and 0.4 radians off the line. */
  private drawArrowhead(color: string, from: Point, [x, y]: Point): void {
    const { pen } = this.canvas
    const angle = Math.atan2(y - from[1], x - from[0])
    pen.fillStyle = color
    pen.beginPath()
    pen.moveTo(x, y)
    for (const turn of [-0.4, 0.4]) pen.lineTo(x - 8 * Math.cos(angle + turn), y - 8 * Math.sin(angle + turn))
    pen.fill()
  }

  /** Remembers a message's text for its broadcast's label. Call this for all messages before `drawLabel`. */
  collectText(message: Message): void {
    const key = broadcastKeyOf(message)
    const texts = this.textsByBroadcast.get(key) ?? new Set()
    this.textsByBroadcast.set(key, texts.add(message.text))
  }

  /**
   * Labels a message above the sender's lane, if there is space. All messages of a broadcast start at the same point,
   * so only the first finds that point free, and its label has the texts of all.
   */
  drawLabel(message: Message): void {
    if (isRoutine(message)) return

    const left = this.lanes.x(message.sent) + 6
    const baseline = this.lanes.y(message.from) - 9
    // The text is not known yet, so test only the point at which it would begin.
    if (left < 0 || !this.canvas.isFree(left, left, baseline)) return

    const text = [...(this.textsByBroadcast.get(broadcastKeyOf(message)) ?? [])].join(' | ')
    this.canvas.write(text, left, baseline, { color: this.colorOf(message), widthMax: this.lanes.view.width - left })
  }
}

/** Whether a message is a heartbeat or housekeeping. */
function isRoutine({ kind }: Message): boolean {
  return kind === 'beat' || kind === 'other'
}

/** A broadcast is all messages of one kind that a member sends at one moment. They share this key. */
function broadcastKeyOf({ from, sent, kind }: Message): string {
  return `${from} ${kind} ${sent}`
}
