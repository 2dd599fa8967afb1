import { present } from '../../core/index.ts'
import { isDelivery, type Next } from './configurations.ts'

// The fair run of the FLP proof always serves the event that has waited longest. An event is a number that stands for
// the delivery of a message or the firing of a timer, and time is counted in the steps of the run.

/** Tracks how long each event has been pending. */
export class PendingEvents {
  /** For each pending event, the step at which it became possible. The map's order is oldest first. */
  private since = new Map<number, number>()
  /** The most steps that any delivered message has waited. */
  longest = 0

  /** Starts tracking the events that have become possible, and forgets those that no longer are. */
  update(possible: readonly Next[], step: number): void {
    const pending = new Set(possible.map(({ event }) => event))
    for (const event of this.since.keys()) if (!pending.has(event)) this.since.delete(event)
    for (const event of pending) if (!this.since.has(event)) this.since.set(event, step)
  }

  /**
   * Stops tracking an event that has happened. It may still be possible afterwards, if its message has a duplicate or
   * its timer was set again. The next `update` then tracks it as a new event.
   */
  happened(event: number, step: number): void {
    if (isDelivery(event)) this.longest = Math.max(this.longest, this.waited(event, step))
    this.since.delete(event)
  }

  /** Returns for how many steps an event has been pending, or 0 if it is not. */
  waited(event: number, step: number): number {
    return step - (this.since.get(event) ?? step)
  }

  /** Returns the delivery that has waited longest. If no message is in flight, returns the oldest timer. */
  oldest(): number {
    const pending = [...this.since.keys()]
    return present(pending.find(isDelivery) ?? pending[0], 'some event must be enabled')
  }
}
