import type { Milliseconds } from '../../core/index.ts'
import { grouped } from './plan-text.ts'

/** An event that will happen once. */
export abstract class ScheduledEvent {
  /** The order among events at the same time; set when the event is scheduled. */
  order = 0
  abstract happen(): void
}

/** An event that calls a function. */
class Call extends ScheduledEvent {
  private readonly run: () => void

  constructor(run: () => void) {
    super()
    this.run = run
  }

  happen(): void {
    this.run()
  }
}

/** More events than this at one instant are an endless loop. */
const eventsPerInstantMax = 100_000

/** Thrown when events keep causing further events without any simulated time passing. */
export class EndlessInstant extends Error {
  override readonly name = 'Endless'

  constructor(at: Milliseconds) {
    super(
      `more than ${grouped(eventsPerInstantMax)} events occur at ${grouped(at, 1)} ms: each triggers the next, and time never advances`,
    )
  }
}

/**
 * The simulator's event queue, which also keeps the simulated time. Events happen in order of time, and those at the
 * same time in the order in which they were scheduled.
 *
 * The queue is a binary heap: the event at index `i` happens before its children at `2i + 1` and `2i + 2`. Each
 * `?? 0` on its arrays only satisfies the compiler. This is the simulator's innermost loop, so it has no assertions.
 */
export class Schedule {
  now: Milliseconds = 0
  private readonly heap: ScheduledEvent[] = []
  /** The time of each event in `heap`, at the same index. Comparing them here is faster than in the event objects. */
  private readonly times: Milliseconds[] = []
  /** How many events were ever scheduled. */
  private scheduledCount = 0
  /** How many events have happened at this instant. */
  private eventsAtThisInstant = 0

  after(delay: Milliseconds, run: () => void): void {
    this.at(this.now + delay, run)
  }

  at(time: Milliseconds, run: () => void): void {
    this.add(time, new Call(run))
  }

  /** Schedules an event. One whose time has passed happens now. */
  add(time: Milliseconds, event: ScheduledEvent): void {
    const at = Math.max(time, this.now)
    event.order = this.scheduledCount++

    // Append the event, and move it up past every parent that happens later.
    const { heap, times } = this
    let i = heap.length
    heap.push(event)
    times.push(at)
    while (i > 0) {
      const parentIndex = (i - 1) >> 1
      const parent = heap[parentIndex]
      const parentAt = times[parentIndex] ?? 0
      // On equal times the parent stays, because the new event was scheduled after it.
      if (parent === undefined || at >= parentAt) break
      heap[i] = parent
      times[i] = parentAt
      i = parentIndex
    }
    heap[i] = event
    times[i] = at
  }

  /**
   * Runs the next event and returns true. If there is none by `until`, advances the time to `until` and returns false.
   */
  step(until: Milliseconds): boolean {
    const next = this.heap[0]
    const at = this.times[0] ?? 0
    if (next === undefined || at > until) {
      this.now = Math.max(this.now, until)
      return false
    }

    this.removeFirst()
    if (at > this.now) this.eventsAtThisInstant = 0
    this.now = at
    this.goOn()
    next.happen()
    return true
  }

  /**
   * Counts one step at the current instant, and throws `EndlessInstant` after too many. It is called for each event,
   * and within an event for each round of a loop that might never end.
   */
  goOn(): void {
    if (++this.eventsAtThisInstant > eventsPerInstantMax) throw new EndlessInstant(this.now)
  }

  /** Removes the first event. The last one takes its place, and moves down past every child that happens earlier. */
  private removeFirst(): void {
    const { heap, times } = this
    const last = heap.pop()
    const lastAt = times.pop() ?? 0
    const { length } = heap
    if (last === undefined || length === 0) return

    let i = 0
    for (;;) {
      // Choose the earlier of the two children.
      let child = 2 * i + 1
      if (child >= length) break
      if (child + 1 < length && this.isBefore(child + 1, child)) child++

      const childEvent = heap[child]
      const childAt = times[child] ?? 0
      if (childEvent === undefined) break
      const isInPlace = lastAt < childAt || (lastAt === childAt && last.order < childEvent.order)
      if (isInPlace) break

      heap[i] = childEvent
      times[i] = childAt
      i = child
    }
    heap[i] = last
    times[i] = lastAt
  }

  /** Whether the event at heap index `a` happens before the one at index `b`. */
  private isBefore(a: number, b: number): boolean {
    const timeA = this.times[a] ?? 0
    const timeB = this.times[b] ?? 0
    if (timeA !== timeB) return timeA < timeB
    return (this.heap[a]?.order ?? 0) < (this.heap[b]?.order ?? 0)
  }
}
