import type { Call } from './call.ts'
import type { Drawing, DrawnCall, Partial } from './drawing.ts'
import { LimitReached, type Meter } from './limits.ts'
import type { Model } from './model.ts'
import { arrange } from './checking/problem.ts'
import { Search } from './checking/search.ts'

// Builds the data for a history's timeline. Besides the calls, it has _partial linearizations_: for each call, the
// longest legal order of calls that was found to contain it.
//
// For example, `write 1` and `write 2` overlap, and a later read returns 9. No order has all three calls. Both writes
// get the partial linearization "write 1, write 2", and the read gets none.

/** The maximum total length of all partial linearizations. */
const totalOrderLengthMax = 300_000

/** `keepIfLonger` gives up after this many consecutive calls that already have an order of at least the same length. */
const coveredInARowMax = 64

/**
 * A `Drawing` that is being built. Call `add` for each call, `linearize` for each partition, and then `finish`. A
 * _partition_ is a group of calls that is checked on its own, such as all calls on one key.
 *
 * A call has two different numbers here:
 *
 * - Its _drawn index_ is its position in `drawnCalls`, which covers all partitions.
 * - Its _search index_ is its position among the calls of its partition, as they were given to the search. An _order_
 *   from the search is a list of search indexes.
 */
export class Draft<Operation, Result, State> {
  private readonly model: Model<Operation, Result, State>
  /** The clients' names. Each client has one row of the timeline, its lane. */
  private readonly lanes = new NumberedTexts()
  private readonly drawnCalls: DrawnCall[] = []
  private readonly drawnIndexByCall = new Map<Call<Operation, Result>, number>()
  /** A model may replace calls with simplified copies before the search. A copy is found by its client and times. */
  private readonly drawnIndexByTiming = new Map<string, number>()
  private readonly partials: Partial[] = []
  /** The descriptions of the model's states. */
  private readonly states = new NumberedTexts()
  /** The total length of the partial linearizations so far. */
  private totalOrderLength = 0

  constructor(model: Model<Operation, Result, State>) {
    this.model = model
  }

  /** Adds a call to the timeline. `mark` highlights it as part of a violation. */
  add(call: Call<Operation, Result>, mark: DrawnCall['mark']): void {
    const { client, operation, result, invoked, returned, outcome, reason } = call
    const lane = this.lanes.numberOf(client)

    this.drawnIndexByCall.set(call, this.drawnCalls.length)
    this.drawnIndexByTiming.set(timingKey(call), this.drawnCalls.length)
    this.drawnCalls.push({
      lane,
      partition: this.model.partition?.(operation) ?? '',
      text: this.model.describe(operation, result),
      from: invoked,
      ...(outcome === 'unknown' ? {} : { to: returned }),
      outcome,
      ...(reason === undefined ? {} : { reason }),
      ...(mark === undefined ? {} : { mark }),
    })
  }

  /**
   * Finds, for each call of a partition, the longest partial linearization that contains it. `meter` counts what the
   * search uses, and ends it at a limit. The orders that were found until then are still drawn.
   */
  linearize(part: readonly Call<Operation, Result>[], meter: Meter): void {
    // `arrange` prepares the search's input, and so gives the calls their search indexes.
    const problem = arrange(part, this.model)
    // For each search index, the longest order found so far that contains that call.
    const longest = problem.calls.map((): Int32Array => new Int32Array(0))
    const recordOrder = (order: Int32Array): void => keepIfLonger(order, longest)

    const bytesBefore = meter.bytes
    try {
      // The search calls `recordOrder` at each dead end. A complete order is no dead end, so it is recorded separately.
      const search = new Search(problem, this.model, meter, this.model.initial, recordOrder)
      const unlimitedSteps = Infinity
      if (search.run(unlimitedSteps) === 'linearizable') recordOrder(search.linearization)
    } catch (error) {
      if (!(error instanceof LimitReached)) throw error
    } finally {
      // The search's memory is free again, so it must not count against the next partition.
      meter.release(meter.bytes - bytesBefore)
    }
    this.addPartials(problem.calls, longest)
  }

  /** Adds the distinct orders in `longest`, the longest first, and gives each drawn call the index of its own order. */
  private addPartials(searchedCalls: readonly Call<Operation, Result>[], longest: readonly Int32Array[]): void {
    // Translates a search index to a drawn index.
    const drawnIndexes = searchedCalls.map((call) => this.drawnIndexOf(call))

    for (const order of [...new Set(longest)].toSorted((a, b) => b.length - a.length)) {
      this.totalOrderLength += order.length
      if (order.length === 0 || this.totalOrderLength > totalOrderLengthMax) break

      const partialIndex = this.partials.length
      const states = this.statesAlong(order, searchedCalls)
      this.partials.push({ order: Array.from(order, (searchIndex) => drawnIndexes[searchIndex] ?? -1), states })

      // Link the calls for which this is the longest order to the new partial linearization.
      for (const [searchIndex, longestOrder] of longest.entries()) {
        if (longestOrder !== order) continue

        const drawnIndex = drawnIndexes[searchIndex] ?? -1
        const drawn = this.drawnCalls[drawnIndex]
        if (drawn !== undefined) this.drawnCalls[drawnIndex] = { ...drawn, partial: partialIndex }
      }
    }
  }

  finish(operations: number): Drawing {
    const { lanes, drawnCalls, partials, states } = this
    return { lanes: lanes.texts, calls: drawnCalls, partials, states: states.texts, operations }
  }

  /** Runs the model along an order, and returns the numbers of the initial state and of the state after each call. */
  private statesAlong(order: Int32Array, searchedCalls: readonly Call<Operation, Result>[]): number[] {
    let state: State | undefined = this.model.initial
    const states = [this.stateId(state)]
    // `step` returns undefined if a call is impossible. From then on there is no state, which is written as -1.
    for (const searchIndex of order) {
      const call = searchedCalls[searchIndex]
      if (state !== undefined && call !== undefined) state = this.model.step(state, call.operation, call.result)
      states.push(state === undefined ? -1 : this.stateId(state))
    }
    return states
  }

  private stateId(state: State): number {
    // A model that cannot encode its states as text has the word `lineage` in place of that function.
    const { encode } = this.model
    const text = this.model.describeState?.(state) ?? (encode === 'lineage' ? '' : encode(state))
    return this.states.numberOf(text)
  }

  /** Returns the drawn index of a call or of a copy of it, or -1 if the call is not drawn. */
  private drawnIndexOf(call: Call<Operation, Result>): number {
    return this.drawnIndexByCall.get(call) ?? this.drawnIndexByTiming.get(timingKey(call)) ?? -1
  }
}

/** For each call in `order`: if `order` is longer than the call's entry in `longest`, it replaces that entry. */
function keepIfLonger(order: Int32Array, longest: Int32Array[]): void {
  // The search reuses its array, so the order is copied when it is first kept.
  let copy: Int32Array | undefined

  // Successive orders of a backtracking search differ mostly at the end, and their early calls usually have an order of
  // this length already. So the scan runs backward, and stops after a long stretch without an improvement.
  let coveredInARow = 0
  for (let i = order.length - 1; i >= 0 && coveredInARow < coveredInARowMax; i--) {
    const searchIndex = order[i] ?? 0
    if ((longest[searchIndex]?.length ?? 0) >= order.length) {
      coveredInARow++
    } else {
      coveredInARow = 0
      copy ??= order.slice()
      longest[searchIndex] = copy
    }
  }
}

/** A list of distinct texts, to which a drawing refers by index. */
class NumberedTexts {
  readonly texts: string[] = []
  private readonly indexes = new Map<string, number>()

  /** Returns the text's index, and appends the text if it is new. */
  numberOf(text: string): number {
    const known = this.indexes.get(text)
    if (known !== undefined) return known

    this.indexes.set(text, this.texts.length)
    this.texts.push(text)
    return this.texts.length - 1
  }
}

/** Identifies a call by its client and times, which stay the same if the model's `prepare` copies the call. */
function timingKey({ client, invoked, returned }: Call): string {
  return `${invoked} ${returned} ${client}`
}
