import { Alarm } from './alarm.ts'
import type { MemberHost } from './member-host.ts'

interface Wait {
  readonly condition: () => boolean
  /** The deadline, on the host's monotonic clock. */
  readonly until: number
  readonly resolve: (holds: boolean) => void
}

/**
 * Lets callers wait until a condition holds, with a deadline. Conditions are not polled: the owner calls `checkSoon`
 * whenever one of them may have changed.
 */
export class Waits {
  private readonly waiting = new Set<Wait>()
  private readonly now: () => number
  private readonly alarm: Alarm
  private hasEnded = false

  constructor(host: Pick<MemberHost, 'now' | 'startTimer'>) {
    this.now = host.now
    this.alarm = new Alarm(host, () => this.resolveDue())
  }

  get isEmpty(): boolean {
    return this.waiting.size === 0
  }

  /** Resolves with true once the condition holds, or with false at the time `until` or after `end`. */
  async add(condition: () => boolean, until: number): Promise<boolean> {
    return new Promise((resolve) => {
      this.waiting.add({ condition, until, resolve })
      this.checkSoon()
    })
  }

  /**
   * Schedules an evaluation of all conditions. It evaluates nothing itself, so it is safe to call while the member is
   * handling an event.
   */
  readonly checkSoon = (): void => {
    if (this.waiting.size > 0) this.alarm.soon()
  }

  /** Ends all current and future waits without waiting for their deadlines. */
  end(): void {
    this.hasEnded = true
    this.checkSoon()
  }

  /** Resolves the waits that are over, and sets the alarm for the earliest deadline among the others. */
  private resolveDue(): void {
    const now = this.now()
    let nextDeadline = Infinity

    for (const wait of this.waiting) {
      const holds = wait.condition()
      if (holds || this.hasEnded || now >= wait.until) {
        this.waiting.delete(wait)
        wait.resolve(holds)
      } else {
        nextDeadline = Math.min(nextDeadline, wait.until)
      }
    }

    // Infinity sets no timer.
    this.alarm.at(nextDeadline)
  }
}
