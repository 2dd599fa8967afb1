import { assert, type Clock, type Milliseconds, type TimerName } from '../../core/index.ts'

/**
 * Runs any number of named timers on a clock that has only one alarm. When the alarm goes off, the owner calls `due`
 * until no timer is left, runs each with `fire`, and then calls `rearm`.
 *
 * A consensus engine restarts its timers on nearly every message, so that must be cheap. There are only a few timers,
 * and searching an array is faster than a map. Timer `names[i]` is therefore kept with its deadline in `deadlines[i]`.
 */
export class Timers {
  private readonly clock: Clock
  /** The armed timers, in the order in which they were armed. */
  private readonly names: string[] = []
  private readonly deadlines: Milliseconds[] = []
  private readonly handlers = new Map<string, (now: Milliseconds) => void>()
  /** When the clock's alarm goes off, or Infinity if it is not set. */
  private alarmAt: Milliseconds = Infinity
  /** Gives the engine's timers names that cannot clash with those of the member's own timers. */
  readonly engine: EngineTimers = new EngineTimers()

  constructor(clock: Clock) {
    this.clock = clock
  }

  /** Registers the function that `fire` calls for this timer. */
  on(name: string, handler: (now: Milliseconds) => void): void {
    assert(!this.handlers.has(name), 'a timer has only one handler')
    this.handlers.set(name, handler)
  }

  fire(name: string, now: Milliseconds): void {
    const handler = this.handlers.get(name)
    assert(handler !== undefined, 'every timer has a handler')
    handler(now)
  }

  /** Arms the timer, and replaces any earlier deadline. */
  set(name: string, delay: Milliseconds): void {
    const at = this.clock.now() + delay
    const i = this.names.indexOf(name)
    if (i < 0) {
      this.names.push(name)
      this.deadlines.push(at)
    } else {
      this.deadlines[i] = at
    }

    // The alarm is only ever brought forward here. If a timer is postponed, the alarm goes off once with nothing due.
    if (at < this.alarmAt) this.setAlarm(at)
  }

  /** When the timer is due, or undefined if it is not armed. */
  deadline(name: string): Milliseconds | undefined {
    const i = this.names.indexOf(name)
    return i < 0 ? undefined : this.deadlines[i]
  }

  /** Arms the timer unless it is armed already. */
  ensure(name: string, delay: Milliseconds): void {
    if (!this.names.includes(name)) this.set(name, delay)
  }

  /** Arms the timer, or brings it forward, so that it is due within `delay`. */
  ensureWithin(name: string, delay: Milliseconds): void {
    const at = this.deadline(name)
    if (at === undefined || at > this.clock.now() + delay) this.set(name, delay)
  }

  clear(name: string): void {
    const i = this.names.indexOf(name)
    if (i >= 0) this.remove(i)
  }

  /** Removes a timer by shifting the later ones down. `splice` would do the same, but would allocate an array. */
  private remove(index: number): void {
    const { names, deadlines } = this
    for (let i = index + 1; i < names.length; i++) {
      names[i - 1] = names[i] ?? ''
      deadlines[i - 1] = deadlines[i] ?? 0
    }
    names.pop()
    deadlines.pop()
  }

  clearAll(): void {
    this.names.length = 0
    this.deadlines.length = 0
    this.alarmAt = Infinity
    this.clock.alarm(undefined)
  }

  /** Takes the earliest timer that is due: disarms it, and returns its name. Returns undefined if none is due. */
  due(now: Milliseconds): string | undefined {
    const { deadlines } = this
    let earliestIndex: number | undefined
    let earliestDeadline = Infinity
    for (let i = 0; i < deadlines.length; i++) {
      const deadline = deadlines[i] ?? Infinity
      if (deadline <= now && deadline < earliestDeadline) {
        earliestIndex = i
        earliestDeadline = deadline
      }
    }
    if (earliestIndex === undefined) return undefined

    const name = this.names[earliestIndex]
    this.remove(earliestIndex)
    return name
  }

  /** Sets the clock's alarm for the next timer. Call it after the timers that were due have been handled. */
  rearm(): void {
    let nextDeadline = Infinity
    for (const deadline of this.deadlines) nextDeadline = Math.min(nextDeadline, deadline)

    this.alarmAt = Infinity
    if (nextDeadline !== Infinity) this.setAlarm(nextDeadline)
  }

  private setAlarm(at: Milliseconds): void {
    this.alarmAt = at
    this.clock.alarm(at)
  }
}

/**
 * Translates between the engine's name for a timer, such as "election", and the prefixed name under which `Timers`
 * keeps it, such as "engine:election". Each prefixed name is built only once, because a newly built string is slow to
 * look up.
 */
export class EngineTimers {
  private readonly prefixedNames = new Map<TimerName, string>()
  private readonly originalNames = new Map<string, TimerName>()

  /** Returns the prefixed name of one of the engine's timers. */
  name(timer: TimerName): string {
    let name = this.prefixedNames.get(timer)
    if (name === undefined) {
      name = `engine:${timer}`
      this.prefixedNames.set(timer, name)
      this.originalNames.set(name, timer)
    }
    return name
  }

  /** Returns the engine's own name for a timer, or undefined if the timer does not belong to the engine. */
  timer(name: string): TimerName | undefined {
    return this.originalNames.get(name)
  }
}
