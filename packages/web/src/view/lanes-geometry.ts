import type { NodeId } from 'synod/internal/core'
import type { Message } from '../recording/message.ts'
import type { Recorded } from '../recording/recording.ts'
import { firstAfter } from '../recording/sorted.ts'
import type { Scale } from '../session/scale.ts'

/** Heights in pixels. */
export const clientsHeight = 52
export const axisHeight = 24
/** The current moment is drawn at this share of the width. Early in a run it is further left, as nothing scrolls. */
const presentAt = 0.8
/** A lost message is drawn with the slope of a message this many pixels wide, and ends after this share of its way. */
const messageWidth = 30
const lostShare = 0.36
/** The pointer's maximum distance from a line, in pixels. */
const pointerReach = 6

export type Point = readonly [x: number, y: number]

/** A moment of a run, and the size and scale of the timeline around it. */
export interface LanesView {
  readonly record: Recorded
  readonly at: number
  readonly scale: Scale
  readonly width: number
  readonly laneHeight: number
}

/**
 * Pixel positions in the timeline of free play. Time runs to the right. From the top, there is a strip for the clients,
 * a lane for each member, and the time axis. The painter and the pointer's hit test share these positions.
 */
export class LanesGeometry {
  readonly view: LanesView
  /** The visible time. */
  readonly from: number
  readonly to: number
  /** Below the last lane. */
  readonly bottom: number
  /** How far the timeline is scrolled, in pixels. */
  private readonly left: number

  constructor(view: LanesView) {
    const { record, at, scale, width, laneHeight } = view
    this.view = view
    this.left = Math.max(0, scale.x(at) - width * presentAt)
    this.from = scale.time(this.left)
    this.to = scale.time(this.left + width)
    this.bottom = clientsHeight + record.members.length * laneHeight
  }

  x(time: number): number {
    return this.view.scale.x(time) - this.left
  }

  y(id: NodeId): number {
    const { record, laneHeight } = this.view
    return clientsHeight + (record.members.indexOf(id) + 0.5) * laneHeight
  }

  timeAt(x: number): number {
    return this.view.scale.time(this.left + x)
  }

  /** The messages to draw. Responses to heartbeats and to housekeeping are left out. */
  messages(): readonly Message[] {
    const { messages } = this.view.record
    const sentAt = ({ sent }: Message): number => sent
    // Messages that left before the visible range may still be in flight, so the last 200 of them are included.
    const first = Math.max(0, firstAfter(messages, this.from, sentAt) - 200)
    return messages
      .slice(first, firstAfter(messages, this.to, sentAt))
      .filter(({ kind, isResponse }) => isResponse !== true || (kind !== 'beat' && kind !== 'other'))
  }

  lineOf({ from, to, sent, arrives }: Message): readonly [start: Point, end: Point] {
    const start: Point = [this.x(sent), this.y(from)]
    if (arrives !== undefined) return [start, [this.x(arrives), this.y(to)]]

    const [x, y] = start
    return [start, [x + messageWidth * lostShare, y + (this.y(to) - y) * lostShare]]
  }

  /** The message whose line is nearest to the pointer. */
  messageAt(pointer: Point): Message | undefined {
    let nearest = pointerReach
    let found: Message | undefined
    for (const message of this.messages()) {
      const distance = distanceOf(pointer, this.lineOf(message))
      if (distance < nearest) {
        nearest = distance
        found = message
      }
    }
    return found
  }
}

/** The distance from a point to a line segment. */
function distanceOf([x, y]: Point, [[x1, y1], [x2, y2]]: readonly [Point, Point]): number {
  const dx = x2 - x1
  const dy = y2 - y1
  // The segment's nearest point lies at this share of its length.
  const share = Math.max(0, Math.min(1, ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1)))
  return Math.hypot(x - x1 - share * dx, y - y1 - share * dy)
}
