import { assert, type Clock, type Milliseconds, type TimerName } from '../core/index.ts'

/**
 * Multiplexes named timers onto a clock's single alarm. Resetting a timer only writes to an array, because protocols do
 * it on every message.
 */
export class Timers {
  private readonly clock: Clock
  /** The armed timers, in the order in which they were armed. There are few, so searching is cheaper than a map. */
  private readonly names: string[] = []
  /** The deadline of the timer at the same position in `names`. */
  private readonly deadlines: Milliseconds[] = []
  private readonly handlers = new Map<string, (now: Milliseconds) => void>()
  /** When the clock's alarm goes off. */
  private alarmAt: Milliseconds = Infinity
  /** The names under which the engine's timers are kept here. */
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

    if (at < this.alarmAt) this.arm(at)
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

  /** Closes the gap by hand, because `splice` would allocate an array. */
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

  /** Disarms the earliest timer that is due, and returns its name. */
  due(now: Milliseconds): string | undefined {
    const { deadlines } = this
    let earliest = -1
    let at = Infinity
    for (let i = 0; i < deadlines.length; i++) {
      const deadline = deadlines[i] ?? Infinity
      if (deadline <= now && deadline < at) {
        earliest = i
        at = deadline
      }
    }
    if (earliest < 0) return undefined

    const name = this.names[earliest]
    this.remove(earliest)
    return name
  }

  /**
   * Sets the alarm for the next timer, after the due ones were handled. Postponing a timer does not move the alarm, so
   * the alarm may then go off once with nothing due.
   */
  rearm(): void {
    let at = Infinity
    for (const deadline of this.deadlines) at = Math.min(at, deadline)

    this.alarmAt = Infinity
    if (at !== Infinity) this.arm(at)
  }

  private arm(at: Milliseconds): void {
    this.alarmAt = at
    this.clock.alarm(at)
  }
}

/**
 * Maps the engine's timer names to the member's. Each name is built once, because looking up a freshly concatenated
 * string is slow.
 */
export class EngineTimers {
  private readonly names = new Map<TimerName, string>()
  private readonly timers = new Map<string, TimerName>()

  /** Returns the member's name for one of the engine's timers. */
  name(timer: TimerName): string {
    let name = this.names.get(timer)
    if (name === undefined) {
      name = `engine:${timer}`
      this.names.set(timer, name)
      this.timers.set(name, timer)
    }
    return name
  }

  /** The reverse of `name`. Returns undefined if the timer belongs to the member itself. */
  timer(name: string): TimerName | undefined {
    return this.timers.get(name)
  }
}
