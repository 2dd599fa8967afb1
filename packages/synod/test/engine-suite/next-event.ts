import type { Milliseconds } from '../../src/core/index.ts'

/**
 * Finds the event that an `EngineWorld` runs next. The world shows it all pending events, and it keeps the earliest.
 *
 * Of several events at the same time, the one with the lowest `order` wins. Only messages have an order, so they come
 * first, in the order in which they were sent. Among the other events, the first that is considered wins.
 */
export class NextEvent {
  /** Runs the earliest event so far. Undefined if no event is due by the deadline. */
  run: (() => void) | undefined
  /** The time of that event, or the deadline while there is none. */
  at: Milliseconds
  private order = Infinity

  constructor(deadline: Milliseconds) {
    this.at = deadline
  }

  consider(at: Milliseconds, run: () => void, order: number = Infinity): void {
    const losesTie = at === this.at && this.run !== undefined && order >= this.order
    if (at > this.at || losesTie) return

    this.run = run
    this.at = at
    this.order = order
  }
}
