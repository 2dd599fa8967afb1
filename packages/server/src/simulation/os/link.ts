import { ScheduledEvent } from 'synod/internal/simulator'
import type { Schedule } from 'synod/internal/simulator'
import type { LinkSpeed } from './speeds.ts'

/** One direction of a connection that sends over a link. */
export interface Sender {
  readonly hasUnsent: boolean
  /** Puts at most this many bytes on the link, and returns how many. */
  transmit(bytesMax: number): number
}

/**
 * In one turn, a sender may transmit what the link carries in `turnMs`, but at least `turnBytesMin`. A turn for each
 * packet would be more realistic, but would only slow down the simulation.
 */
const turnMs = 0.5
const turnBytesMin = 4096

/**
 * Simulates the limited bandwidth from one machine to another. The connections between them take turns on the link. A
 * large write therefore arrives gradually, and a small write on another connection can overtake it.
 *
 * The link is also its own event: it adds itself to the schedule, which calls `happen` when the current turn is over.
 */
export class Link extends ScheduledEvent {
  readonly speed: LinkSpeed
  /** The number of bytes that it has carried so far. */
  carried = 0
  private readonly schedule: Schedule
  /** The senders that have data, in the order of their turns. */
  private readonly waiting = new Set<Sender>()
  /** The sender whose turn it is. Undefined while the link is idle. */
  private current: Sender | undefined

  constructor(schedule: Schedule, speed: LinkSpeed) {
    super()
    this.schedule = schedule
    this.speed = speed
  }

  /** Gives the sender turns until it has sent everything. Call this only if the link's bandwidth is limited. */
  serve(sender: Sender): void {
    if (sender === this.current) return

    this.waiting.add(sender)
    const isIdle = this.current === undefined
    if (isIdle) this.startNextTurn()
  }

  /** The current turn is over. If its sender has more data, it goes to the back of the queue. */
  happen(): void {
    if (this.current?.hasUnsent === true) this.waiting.add(this.current)
    this.startNextTurn()
  }

  private startNextTurn(): void {
    const { schedule, waiting, speed } = this
    const [next] = waiting
    this.current = next
    if (next === undefined) return

    waiting.delete(next)
    const bytesPerTurn = Math.max(turnBytesMin, Math.floor(turnMs * speed.bytesPerMs))
    const bytes = next.transmit(bytesPerTurn)
    this.carried += bytes

    const endOfTurn = schedule.now + bytes / speed.bytesPerMs
    schedule.add(endOfTurn, this)
  }
}
