import { Pending } from './pending.ts'

// The stack of the model checker's depth-first search in `sleep-sets.ts`.
//
// Suppose that the events a and b lead to the same state in either order. A search that tries a and then b need not
// also try b and then a. So in the state after b, the event a _sleeps_, and the visit skips it. If another path later
// reaches that state and does need a, then a is _woken_, and the state is visited again for it.

/** Takes the place of the set of woken events in a state's first visit, which tries all events that do not sleep. */
export const firstVisit = -1

/** The visits that are still to be made. `pop` returns a visit in the public fields, so that it allocates nothing. */
export class VisitStack {
  /** The state to visit, encoded as integers. The next `pop` overwrites it. */
  state: Int32Array = new Int32Array(0)
  /** The state's index in the search. */
  index = 0
  /** The ID of the set of events that the visit must skip. */
  sleepingId = 0
  /** The ID of the set of events to which a repeated visit is limited, or `firstVisit`. */
  wokenId: number = firstVisit

  // Three parallel stacks. `Pending` holds each visit's state and index, and the other two hold its IDs.
  private readonly states = new Pending()
  private readonly sleepingIds: number[] = []
  private readonly wokenIds: number[] = []

  get size(): number {
    return this.states.size
  }

  push(state: Int32Array, index: number, sleepingId: number, wokenId: number): void {
    this.states.push(state, index)
    this.sleepingIds.push(sleepingId)
    this.wokenIds.push(wokenId)
  }

  /** Moves the newest visit into the fields. `width` is the length of a state, which can grow during a search. */
  pop(width: number): void {
    if (this.state.length < width) this.state = new Int32Array(width)
    this.index = this.states.pop(this.state)
    this.sleepingId = this.sleepingIds.pop() ?? 0
    this.wokenId = this.wokenIds.pop() ?? firstVisit
  }
}
