import { callsOf, withoutRejected, partition, prepareCalls } from './calls.ts'
import type { Call } from './call.ts'
import type { Verdict } from './check.ts'
import type { Explanation } from './explain.ts'
import type { History } from './history.ts'
import { LimitReached, Meter } from './limits.ts'
import type { Limits } from './limits.ts'
import type { Model } from './model.ts'
import { arrange } from './problem.ts'
import { Search } from './search.ts'

/**
 * The data for a history's HTML timeline. The timeline has a lane for each client, and a bar for each call. For each
 * call it can also show a _partial linearization_: a legal order of some of the calls, which includes this one.
 */
export interface Drawing {
  /** The names of the clients, in the order of first mention. */
  readonly lanes: readonly string[]
  /** In the order of invocation. */
  readonly calls: readonly DrawnCall[]
  /** Each of these orders calls of one _partition_: an independent part of the state, such as a key. */
  readonly partials: readonly Partial[]
  /** State descriptions, which `Partial.states` refers to by index. */
  readonly states: readonly string[]
  /** The number of operations in the history. It exceeds the length of `calls` if only a part is drawn. */
  readonly operations: number
}

/** One call, drawn as a bar in its client's lane. */
export interface DrawnCall {
  /** An index into `Drawing.lanes`. */
  readonly lane: number
  readonly partition: string
  readonly text: string
  /** The time of the invocation. */
  readonly from: number
  /** The time of the response. Missing if the outcome is unknown. */
  readonly to?: number
  readonly outcome: 'ok' | 'unknown' | 'rejected'
  readonly reason?: string
  /** The index in `Drawing.partials` of the longest order found that contains the call. Missing if none was kept. */
  readonly partial?: number
  /** In a violation, `blocked` marks the call that no order explains, and `window` the calls that contradict it. */
  readonly mark?: 'blocked' | 'window'
}

/** A partial linearization. It has nothing to do with TypeScript's `Partial<T>`. */
export interface Partial {
  /** The calls in their order, as indexes into `Drawing.calls`. */
  readonly order: readonly number[]
  /**
   * The initial state and the state after each call, as indexes into `Drawing.states`. If the model rejects a call, the
   * entries for that call and all later ones are -1.
   */
  readonly states: readonly number[]
}

/** Above this many calls, only some are drawn (see `selectCalls`). */
const drawnMax = 10_000

/** The maximum total length of all partial linearizations. */
const totalOrderLengthMax = 300_000

/** The default step limit for finding partial linearizations. */
const drawingSteps = 300_000

/** `keepIfLonger` gives up after this many consecutive calls that already have an order of at least the same length. */
const coveredInARowMax = 64

/**
 * Computes the data for a history's timeline. It searches each partition again, to show how far each call can be
 * linearized. If a limit is reached, the drawing just has fewer partial linearizations.
 */
export function draw<Operation, Result, State>(
  history: History<Operation, Result>,
  model: Model<Operation, Result, State>,
  verdict: Verdict<Operation, Result>,
  explanation?: Explanation<Operation, Result>,
  limits: Limits = {},
): Drawing {
  // A history may also have observations, which are not calls. `model.observe` converts them to calls.
  const calls = callsOf(history, model.observe?.bind(model))
  const shown = selectCalls(calls, model, verdict)
  const draft = new Draft(model)
  for (const call of shown) draft.add(call, markOf(call, verdict, explanation))

  // The meter counts steps, time and memory, and throws `LimitReached` if one of them exceeds its limit.
  const meter = new Meter({ steps: drawingSteps, ...limits })
  // `prepareCalls` lets the model's `prepare` simplify the calls. That may drop calls, or replace them by copies.
  const parts = partition(prepareCalls(withoutRejected(shown), model), model)
  const failing = verdict.outcome === 'not-linearizable' ? verdict.partition : undefined
  // The failing partition goes first, before the others use up the limits.
  const inOrder = [...parts].toSorted(([a], [b]) => Number(b === failing) - Number(a === failing))
  for (const [, part] of inOrder) draft.linearize(part, meter)
  return draft.finish(calls.length)
}

/** Returns at most `drawnMax` calls: the first ones, or those of the failing partition around the blocked call. */
function selectCalls<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
  verdict: Verdict<Operation, Result>,
): readonly Call<Operation, Result>[] {
  if (calls.length <= drawnMax || verdict.outcome !== 'not-linearizable') return calls.slice(0, drawnMax)

  const { blocked, partition: failing } = verdict
  const inPartition = calls.filter(({ operation }) => (model.partition?.(operation) ?? '') === failing)
  const place = inPartition.findIndex((call) => isSame(call, blocked))
  return inPartition.slice(Math.max(0, place - drawnMax / 2), place + drawnMax / 2)
}

function markOf<Operation, Result>(
  call: Call<Operation, Result>,
  verdict: Verdict<Operation, Result>,
  explanation: Explanation<Operation, Result> | undefined,
): DrawnCall['mark'] {
  if (verdict.outcome !== 'not-linearizable') return undefined
  if (isSame(call, verdict.blocked)) return 'blocked'

  // An explanation shows the contradiction twice: in a short `window` of calls, and in a longer `proof` that begins at
  // the initial state. The calls of both get the same mark.
  const involved = [...(explanation?.window ?? []), ...(explanation?.proof ?? [])]
  return involved.some((other) => isSame(other, call)) ? 'window' : undefined
}

/**
 * Whether two objects stand for the same call, one of which the model's `prepare` may have copied. A client has one
 * call at a time, so the client and the invocation time normally identify a call. The exception is a call that takes no
 * time: the client's next call may begin at the same instant, so the operations must be compared too.
 */
function isSame(a: Call, b: Call): boolean {
  const takesTime = a.returned > a.invoked
  return a.client === b.client && a.invoked === b.invoked && (a.operation === b.operation || takesTime)
}

/**
 * A `Drawing` that is being built. A call has two different numbers here:
 *
 * - Its _drawn index_ is its position in `drawnCalls`, which covers all partitions.
 * - Its _search index_ is its position among the calls of its partition, as they were given to the search. An _order_
 *   from the search is a list of search indexes.
 */
class Draft<Operation, Result, State> {
  private readonly model: Model<Operation, Result, State>
  private readonly lanes: string[] = []
  private readonly laneIds = new Map<string, number>()
  private readonly drawnCalls: DrawnCall[] = []
  /** Each call's drawn index, under two keys: the call itself, and its `timingKey`, which also finds a copy of it. */
  private readonly drawnIndexByCall = new Map<Call<Operation, Result> | string, number>()
  private readonly partials: Partial[] = []
  private readonly states: string[] = []
  private readonly stateIds = new Map<string, number>()
  /** The total length of the partial linearizations so far. */
  private totalOrderLength = 0

  constructor(model: Model<Operation, Result, State>) {
    this.model = model
  }

  add(call: Call<Operation, Result>, mark: DrawnCall['mark']): void {
    const { client, operation, result, invoked, returned, outcome, reason } = call
    const lane = indexIn(this.lanes, this.laneIds, client)

    this.drawnIndexByCall.set(call, this.drawnCalls.length)
    this.drawnIndexByCall.set(timingKey(call), this.drawnCalls.length)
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

  /** Finds, for each call of a partition, the longest partial linearization that contains it. */
  linearize(part: readonly Call<Operation, Result>[], meter: Meter): void {
    const problem = arrange(part, this.model)
    // For each search index, the longest order found so far that contains that call.
    const longest = problem.calls.map((): Int32Array => new Int32Array(0))
    const recordOrder = (order: Int32Array): void => keepIfLonger(order, longest)

    const bytesBefore = meter.bytes
    try {
      // The search calls `recordOrder` at each dead end. A complete order is no dead end, so it is recorded separately.
      const search = new Search(problem, this.model, meter, this.model.initial, recordOrder)
      if (search.run(Infinity) === 'linearizable') recordOrder(search.linearization)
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

      for (const [searchIndex, longestOrder] of longest.entries()) {
        const drawnIndex = drawnIndexes[searchIndex] ?? -1
        const drawn = this.drawnCalls[drawnIndex]
        if (longestOrder === order && drawn !== undefined)
          this.drawnCalls[drawnIndex] = { ...drawn, partial: partialIndex }
      }
    }
  }

  finish(operations: number): Drawing {
    const { lanes, drawnCalls, partials, states } = this
    return { lanes, calls: drawnCalls, partials, states, operations }
  }

  /** Runs the model along an order, and returns the value for `Partial.states`. */
  private statesAlong(order: Int32Array, searchedCalls: readonly Call<Operation, Result>[]): number[] {
    let state: State | undefined = this.model.initial
    const states = [this.stateId(state)]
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
    return indexIn(this.states, this.stateIds, text)
  }

  /** Returns the drawn index of a call or of a copy of it, or -1 if the call is not drawn. */
  private drawnIndexOf(call: Call<Operation, Result>): number {
    return this.drawnIndexByCall.get(call) ?? this.drawnIndexByCall.get(timingKey(call)) ?? -1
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

/**
 * Returns the index of a text in a list, appending it if it is new. `indexes` maps the list's texts to their indexes.
 */
function indexIn(list: string[], indexes: Map<string, number>, text: string): number {
  const known = indexes.get(text)
  if (known !== undefined) return known

  indexes.set(text, list.length)
  list.push(text)
  return list.length - 1
}

function timingKey({ client, invoked, returned }: Call): string {
  return `${invoked} ${returned} ${client}`
}
