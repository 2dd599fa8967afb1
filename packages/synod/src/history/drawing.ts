import { callsOf, happenedOf, partition, prepared } from './calls.ts'
import type { Call } from './call.ts'
import type { Verdict } from './check.ts'
import type { Explanation } from './explain.ts'
import type { History } from './history.ts'
import { LimitReached, Meter } from './limits.ts'
import type { Limits } from './limits.ts'
import type { Model } from './model.ts'
import { arrange } from './problem.ts'
import { Search } from './search.ts'

/** The data for a history's HTML timeline. */
export interface Drawing {
  /** One per client, in the order of first mention. */
  readonly lanes: readonly string[]
  /** In the order of invocation. */
  readonly calls: readonly DrawnCall[]
  /** Linearizations of subsets of a partition's calls, with the state after each call. */
  readonly partials: readonly Partial[]
  /** State descriptions, which `Partial.states` refers to by index. */
  readonly states: readonly string[]
  /** The number of operations in the history. It exceeds the length of `calls` if only a part is drawn. */
  readonly operations: number
}

/** One call, drawn as a bar in its client's lane. */
export interface DrawnCall {
  readonly lane: number
  readonly partition: string
  readonly text: string
  readonly from: number
  /** Missing if the outcome is unknown. */
  readonly to?: number
  readonly outcome: 'ok' | 'unknown' | 'rejected'
  readonly reason?: string
  /** The longest partial linearization found that contains it; missing if none was kept. */
  readonly partial?: number
  /** `blocked` marks the call that cannot be placed, and `window` the calls that prove it. */
  readonly mark?: 'blocked' | 'window'
}

/** A partial linearization: a legal order of some of a partition's calls. */
export interface Partial {
  /** Indexes into `Drawing.calls`. */
  /** The calls in their order, as indexes into `Drawing.calls`. */
  readonly order: readonly number[]
  /** The initial state and the state after each call, as indexes into `Drawing.states`. -1 means that there is none. */
  readonly states: readonly number[]
}

/** Above this many operations, only the failing partition is drawn, and only around the blocked operation. */
const drawnMax = 10_000

/** The maximum total length of all partial linearizations. */
const partialCallsMax = 300_000

/** The default step limit for finding partial linearizations. */
const drawingSteps = 300_000

/**
 * The backward scan of an order stops after this many consecutive calls that are already in an order at least as long.
 */
const knownInARow = 64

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
  const drawing = new Draft(model)
  for (const call of shown) drawing.add(call, markOf(call, verdict, explanation))

  const meter = new Meter({ steps: drawingSteps, ...limits })
  const parts = partition(prepared(happenedOf(shown), model), model)
  const failing = verdict.outcome === 'not-linearizable' ? verdict.partition : undefined
  // The failing partition goes first, before the others use up the limits.
  const inOrder = [...parts].toSorted(([a], [b]) => Number(b === failing) - Number(a === failing))
  for (const [, part] of inOrder) drawing.linearize(part, meter)
  return drawing.finish(calls.length)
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
 * Whether two objects stand for the same call. A client has one call at a time, so its invocation time identifies the
 * call. Only calls without any duration can share that time, and those are told apart by their operations.
 */
function isSame(a: Call, b: Call): boolean {
  return a.client === b.client && a.invoked === b.invoked && (a.operation === b.operation || a.returned > a.invoked)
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
    const longest = problem.calls.map((): Int32Array => new Int32Array(0))
    // The search reports each order that it cannot extend. It reuses the array, so an order that is kept must be
    // copied.
    const recordOrder = (order: Int32Array): void => {
      let copy: Int32Array | undefined
      // Scan backward: early calls usually have a linearization of this length already, so the scan can stop soon.
      let coveredInARow = 0
      for (let i = order.length - 1; i >= 0 && coveredInARow < knownInARow; i--) {
        const call = order[i] ?? 0
        if ((longest[call]?.length ?? 0) >= order.length) {
          coveredInARow++
          continue
        }
        coveredInARow = 0
        copy ??= order.slice()
        longest[call] = copy
      }
    }

    const bytesBefore = meter.bytes
    try {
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
    const places = calls.map((call) => this.placeOf(call))
    for (const order of [...new Set(longest)].toSorted((a, b) => b.length - a.length)) {
      this.partialCalls += order.length
      if (order.length === 0 || this.partialCalls > partialCallsMax) break

      const id = this.partials.length
      this.partials.push(this.partial(order, calls, places))
      for (const [call, longestOrder] of longest.entries()) {
        const place = places[call] ?? -1
        const drawn = this.calls[place]
        if (longestOrder === order && drawn !== undefined) this.calls[place] = { ...drawn, partial: id }
      }
    }
  }

  finish(operations: number): Drawing {
    const { lanes, calls, partials, states } = this
    return { lanes, calls, partials, states, operations }
  }

  /** Runs the model along an order, to find the state after each call. */
  private partial(order: Int32Array, calls: readonly Call<Operation, Result>[], places: readonly number[]): Partial {
    let state: State | undefined = this.model.initial
    const states = [this.stateId(state)]
    for (const id of order) {
      const call = calls[id]
      if (state !== undefined && call !== undefined) state = this.model.step(state, call.operation, call.result)
      states.push(state === undefined ? -1 : this.stateId(state))
    }
    return { order: Array.from(order, (id) => places[id] ?? -1), states }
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
  private placeOf(call: Call<Operation, Result>): number {
    return this.drawnIndexes.get(call) ?? this.drawnIndexes.get(timingKey(call)) ?? -1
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
