import { ScheduledEvent } from 'synod/internal/simulator'
import type { Schedule } from 'synod/internal/simulator'
import type { LinkSpeed } from './speeds.ts'

/** A connection that has data for a link. */
export interface Sender {
  readonly hasUnsent: boolean
  /** Puts at most this many bytes on the link, and returns how many. */
  transmit(bytesMax: number): number
}

/** One sender's turn lasts `ms`, but carries at least `bytesMin`. Single packets would only slow the simulation. */
const turn = { ms: 0.5, bytesMin: 4096 }

/**
 * One direction of the link between two machines. Its connections take turns, so a large write arrives gradually, and
 * a small write on another connection overtakes it.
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

  /** Gives the sender turns until it has sent everything. Senders bypass this if the link has no bandwidth limit. */
  serve(sender: Sender): void {
    if (sender === this.current) return

    this.waiting.add(sender)
    if (this.current === undefined) this.happen()
  }

  /** Ends the current sender's turn, and begins that of the next. The schedule calls this when a turn is over. */
  happen(): void {
    const { schedule, waiting, speed } = this
    if (this.current?.hasUnsent === true) waiting.add(this.current)

    const [next] = waiting
    this.current = next
    if (next === undefined) return

    waiting.delete(next)
    const bytesPerTurn = Math.max(turn.bytesMin, Math.floor(turn.ms * speed.bytesPerMs))
    const bytes = next.transmit(bytesPerTurn)
    this.carried += bytes
    schedule.add(schedule.now + bytes / speed.bytesPerMs, this)
  }
}
