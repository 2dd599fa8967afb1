import type { Milliseconds, TimerName } from 'synod/internal/core'

/** A node's clock and timers, which advance only on request. Years of blocks then take minutes. */
export class VirtualTime {
  /** The time of day. */
  now: Milliseconds
  private readonly timers = new Map<TimerName, Milliseconds>()

  constructor(now: Milliseconds) {
    this.now = now
  }

  set(timer: TimerName, delay: Milliseconds): void {
    this.timers.set(timer, this.now + delay)
  }

  clear(timer: TimerName): void {
    this.timers.delete(timer)
  }

  /** Advances to the earliest timer, and returns its name. */
  next(): TimerName {
    const [earliest] = [...this.timers].toSorted(([, one], [, other]) => one - other)
    if (earliest === undefined) throw new Error('the node has set no timer')

    const [timer, due] = earliest
    this.timers.delete(timer)
    this.now = due
    return timer
  }
}
