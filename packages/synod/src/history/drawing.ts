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
  /** Each covers calls of one partition, which is an independent part of the state, such as a key. */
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

/** A partial linearization: a legal order of some of a partition's calls. */
export interface Partial {
  /** The calls in their order, as indexes into `Drawing.calls`. */
  readonly order: readonly number[]
  /**
   * The initial state and the state after each call, as indexes into `Drawing.states`. An entry is -1 from the first
   * call on that the model rejects.
   */
  readonly states: readonly number[]
}

/** Above this many operations, only the failing partition is drawn, and only around the blocked operation. */
const drawnMax = 10_000

/** The maximum total length of all partial linearizations. */
const partialCallsMax = 300_000

/** The default step limit for finding partial linearizations. */
const drawingSteps = 300_000

/** `keepIfLonger` gives up after this many consecutive calls for which an order is no improvement. */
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
  const calls = callsOf(history, model.observe?.bind(model))
  const shown = selectCalls(calls, model, verdict)
  const draft = new Draft(model)
  for (const call of shown) draft.add(call, markOf(call, verdict, explanation))

  const meter = new Meter({ steps: drawingSteps, ...limits })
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

  const proof = [...(explanation?.window ?? []), ...(explanation?.proof ?? [])]
  return proof.some((other) => isSame(other, call)) ? 'window' : undefined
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

/** A `Drawing` that is being built. */
class Draft<Operation, Result, State> {
  private readonly model: Model<Operation, Result, State>
  private readonly lanes: string[] = []
  private readonly calls: DrawnCall[] = []
  /** Each call's index in `calls`, under two keys: the call itself, and its `timingKey`. */
  private readonly drawnIndexes = new Map<Call<Operation, Result> | string, number>()
  private readonly partials: Partial[] = []
  private readonly states: string[] = []
  private readonly stateIds = new Map<string, number>()
  private readonly laneIds = new Map<string, number>()
  /** The total length of the partial linearizations so far. */
  private partialCalls = 0

  constructor(model: Model<Operation, Result, State>) {
    this.model = model
  }

  add(call: Call<Operation, Result>, mark: DrawnCall['mark']): void {
    const { client, operation, result, invoked, returned, outcome, reason } = call
    const lane = indexIn(this.lanes, this.laneIds, client)

    this.drawnIndexes.set(call, this.calls.length)
    this.drawnIndexes.set(timingKey(call), this.calls.length)
    this.calls.push({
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
    // The search numbers the calls by their index in `problem.calls`, and an order is a list of those numbers.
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
      meter.release(meter.bytes - bytesBefore)
    }
    this.addPartials(problem.calls, longest)
  }

  /** Adds the distinct orders in `longest`, the longest first, and gives each drawn call the index of its own order. */
  private addPartials(calls: readonly Call<Operation, Result>[], longest: readonly Int32Array[]): void {
    const drawnIndexes = calls.map((call) => this.drawnIndexOf(call))
    for (const order of [...new Set(longest)].toSorted((a, b) => b.length - a.length)) {
      this.partialCalls += order.length
      if (order.length === 0 || this.partialCalls > partialCallsMax) break

      const id = this.partials.length
      this.partials.push(this.partial(order, calls, drawnIndexes))
      for (const [call, longestOrder] of longest.entries()) {
        const drawnIndex = drawnIndexes[call] ?? -1
        const drawn = this.calls[drawnIndex]
        if (longestOrder === order && drawn !== undefined) this.calls[drawnIndex] = { ...drawn, partial: id }
      }
    }
  }

  finish(operations: number): Drawing {
    const { lanes, calls, partials, states } = this
    return { lanes, calls, partials, states, operations }
  }

  /**
   * Runs the model along an order, to find the state after each call. `drawnIndexes` locates each of `calls` in the
   * drawing.
   */
  private partial(
    order: Int32Array,
    calls: readonly Call<Operation, Result>[],
    drawnIndexes: readonly number[],
  ): Partial {
    let state: State | undefined = this.model.initial
    const states = [this.stateId(state)]
    for (const id of order) {
      const call = calls[id]
      if (state !== undefined && call !== undefined) state = this.model.step(state, call.operation, call.result)
      states.push(state === undefined ? -1 : this.stateId(state))
    }
    return { order: Array.from(order, (id) => drawnIndexes[id] ?? -1), states }
  }

  private stateId(state: State): number {
    const { encode } = this.model
    const text = this.model.describeState?.(state) ?? (encode === 'lineage' ? '' : encode(state))
    return indexIn(this.states, this.stateIds, text)
  }

  /**
   * Returns a call's index in `calls`, or -1 if it is not drawn. The model's `prepare` may have copied the call, so it
   * is also looked up by its client and times.
   */
  private drawnIndexOf(call: Call<Operation, Result>): number {
    return this.drawnIndexes.get(call) ?? this.drawnIndexes.get(timingKey(call)) ?? -1
  }
}

/** `longest` holds the longest known order for each call. Makes `order` that of its calls for which it is longer. */
function keepIfLonger(order: Int32Array, longest: Int32Array[]): void {
  // The search reuses its array, so the order is copied when it is first kept.
  let copy: Int32Array | undefined

  // Successive orders of a backtracking search differ mostly at the end, and their early calls usually have an order of
  // this length already. So the scan runs backward, and stops after a long stretch without an improvement.
  let coveredInARow = 0
  for (let i = order.length - 1; i >= 0 && coveredInARow < coveredInARowMax; i--) {
    const call = order[i] ?? 0
    if ((longest[call]?.length ?? 0) >= order.length) {
      coveredInARow++
    } else {
      coveredInARow = 0
      copy ??= order.slice()
      longest[call] = copy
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
