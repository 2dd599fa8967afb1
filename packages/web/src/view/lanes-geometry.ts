import type { NodeId } from 'synod/internal/core'
import type { Message } from '../recording/message.ts'
import type { Recorded } from '../recording/recording.ts'
import { firstAfter } from '../recording/sorted.ts'
import type { Scale } from '../session/scale.ts'

/** The height in pixels of the strip for client requests, at the top. */
export const clientsHeight = 52
/** The height in pixels of the time axis, at the bottom. */
export const axisHeight = 24
/**
 * The timeline scrolls to keep the current moment at this share of its width. Early in a run, it need not scroll yet.
 */
const presentAt = 0.8
// A lost message has no arrival time. Its line is aimed at a point on the receiver's lane, `lostAimWidth` pixels to the
// right of its start, and breaks off after `lostShare` of the way there.
const lostAimWidth = 30
const lostShare = 0.36
/** A message that was sent before the visible range may still be in flight. This many of those are considered. */
const earlierMessagesMax = 200
/** The pointer picks a message if it is closer than this many pixels to the message's line. */
const pointerReach = 6

export type Point = readonly [x: number, y: number]

/** A moment of a run, and the size and scale of the timeline around it. */
export interface LanesView {
  /** The recorded run. */
  readonly record: Recorded
  /** The current moment. */
  readonly at: number
  /** Converts a time to pixels from the start of the run (`x`), and back (`time`). */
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
  /** The time at the left edge. */
  readonly from: number
  /** The time at the right edge. */
  readonly to: number
  /** The y coordinate at which the last lane ends. */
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

  /** The middle of a member's lane. */
  y(id: NodeId): number {
    const { record, laneHeight } = this.view
    return clientsHeight + (record.members.indexOf(id) + 0.5) * laneHeight
  }

  timeAt(x: number): number {
    return this.view.scale.time(this.left + x)
  }

  /** The messages to draw. Responses to heartbeats (`beat`) and to housekeeping messages (`other`) are left out. */
  messages(): readonly Message[] {
    const { messages } = this.view.record
    const sentAt = ({ sent }: Message): number => sent

    // The messages are sorted by the time at which they were sent.
    const start = Math.max(0, firstAfter(messages, this.from, sentAt) - earlierMessagesMax)
    const end = firstAfter(messages, this.to, sentAt)
    return messages.slice(start, end).filter(({ kind, isResponse }) => {
      const isRoutineResponse = isResponse === true && (kind === 'beat' || kind === 'other')
      return !isRoutineResponse
    })
  }

  /** A message's line, from the sender's lane to the receiver's. The line of a lost message stops short. */
  lineOf({ from: sender, to: receiver, sent, arrives }: Message): readonly [start: Point, end: Point] {
    const start: Point = [this.x(sent), this.y(sender)]
    if (arrives !== undefined) return [start, [this.x(arrives), this.y(receiver)]]

    const [x, y] = start
    return [start, [x + lostAimWidth * lostShare, y + (this.y(receiver) - y) * lostShare]]
  }

  /** The message whose line is nearest to the pointer, if any is within reach. */
  messageAt(pointer: Point): Message | undefined {
    let nearestDistance = pointerReach
    let found: Message | undefined
    for (const message of this.messages()) {
      const distance = distanceOf(pointer, this.lineOf(message))
      if (distance < nearestDistance) {
        nearestDistance = distance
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

  // Project the point onto the line, as a share of the way from start to end, and clamp the result to the segment. A
  // segment of length 0 divides by 1 instead.
  const projection = ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1)
  const share = Math.max(0, Math.min(1, projection))
  return Math.hypot(x - x1 - share * dx, y - y1 - share * dy)
}
