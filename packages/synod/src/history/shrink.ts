import type { Call } from './call.ts'
import { LimitReached, type Meter } from './limits.ts'
import type { Model } from './model.ts'
import { arrange } from './checking/problem.ts'
import { Search } from './checking/search.ts'
import type { Start } from './window-starts.ts'

// Reduces a non-linearizable set of calls by trial: leave out some calls, and search again. If there is still no
// linearization, those calls do not matter. The _blocked_ call, at whose response the history fails, is always kept.
//
// The calls may be only the last part of a history, whose earlier calls can have left the system in one of several
// states. A _start_ is one such state, with the calls that can follow it. The calls are _refuted_ if they have no
// linearization from any start. A `Meter` counts the steps, time and memory of all searches, and throws `LimitReached`
// at a limit.

/**
 * One trial may take this many steps, plus three times as many as the search with all calls took. If it needs more, the
 * calls that it tried to leave out are kept.
 */
const trialSteps = 20_000

/** The preprocessing that each trial applies to its calls before it searches. */
export type Prepare<Operation, Result> = (
  calls: readonly Call<Operation, Result>[],
) => readonly Call<Operation, Result>[]

/**
 * Makes a call optional: the search may leave out a call whose outcome is unknown. If the call takes effect, it must
 * still do so within its interval, and with the same result.
 */
function asOptional<Operation, Result>(call: Call<Operation, Result>): Call<Operation, Result> {
  return { ...call, outcome: 'unknown' }
}

/** `kept` has the completed calls that shrinking could not remove. They are refuted from all `starts`. */
export interface Shrunk<Operation, Result, State> {
  readonly starts: readonly Start<Operation, Result, State>[]
  readonly kept: readonly Call<Operation, Result>[]
}

/**
 * Removes calls for as long as the rest stays non-linearizable from every start. A pure call, which changes no state,
 * is simply dropped. Any other call is made optional instead, because it might explain a later result. Dropping
 * `write 1`, for example, would turn a correct `read 1` into a violation that the history does not have.
 *
 * Returns undefined if the calls are linearizable from some start even before any is removed, or if a limit was reached
 * before that was known.
 */
export function shrink<Operation, Result, State>(
  starts: readonly Start<Operation, Result, State>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
  meter: Meter,
  prepare: Prepare<Operation, Result>,
): Shrunk<Operation, Result, State> | undefined {
  // The starts differ only in their calls of unknown outcome, so the first one has all completed calls.
  let kept = starts[0]?.calls.filter(({ outcome }) => outcome === 'ok') ?? []
  const trials = new Trials(starts, model, meter, prepare)

  // First search with all calls. That confirms the violation, and shows how many steps a trial may need.
  const stepsBefore = meter.steps
  const isRefutedWithAllCalls = unlessLimitReached(() => trials.isRefuted(Infinity))
  if (isRefutedWithAllCalls !== true) return undefined
  const trialStepsMax = trialSteps + 3 * (meter.steps - stepsBefore)

  const tryWithout = (calls: readonly Call<Operation, Result>[]): boolean => {
    const areRemoved = trials.tryToRemove(calls, trialStepsMax)
    if (areRemoved) kept = kept.filter((call) => !calls.includes(call))
    return areRemoved
  }

  // `minimize` returns nothing, but shortens `kept` through `tryWithout`. That list is a valid result after every
  // trial, so reaching a limit only leaves it longer.
  const candidates = kept.filter((call) => !isSameCall(call, blocked))
  unlessLimitReached(() => minimize(candidates, tryWithout))
  return { starts, kept }
}

/** Searches the calls of the starts again and again, and remembers which of them have been removed. */
class Trials<Operation, Result, State> {
  private readonly starts: readonly Start<Operation, Result, State>[]
  private readonly model: Model<Operation, Result, State>
  private readonly meter: Meter
  private readonly prepare: Prepare<Operation, Result>
  /** What takes the place of each removed call: an optional copy, or nothing for a pure call. */
  private readonly replacements = new Map<Call<Operation, Result>, readonly Call<Operation, Result>[]>()

  constructor(
    starts: readonly Start<Operation, Result, State>[],
    model: Model<Operation, Result, State>,
    meter: Meter,
    prepare: Prepare<Operation, Result>,
  ) {
    this.starts = starts
    this.model = model
    this.meter = meter
    this.prepare = prepare
  }

  /** Removes these calls and returns true if the rest is still refuted. Otherwise it puts them back. */
  tryToRemove(calls: readonly Call<Operation, Result>[], steps: number): boolean {
    for (const call of calls) this.replacements.set(call, isPure(call, this.model) ? [] : [asOptional(call)])
    if (this.isRefuted(steps)) return true

    for (const call of calls) this.replacements.delete(call)
    return false
  }

  /**
   * Whether the remaining calls have no linearization from any start. A search that runs out of steps refutes nothing.
   */
  isRefuted(steps: number): boolean {
    const { model, meter, prepare } = this
    return this.starts.every(({ state, calls }) => {
      const remaining = calls.flatMap((call) => this.replacements.get(call) ?? [call])

      // `arrange` converts the calls to the search's input. The memory that the search has used is free afterward.
      const bytesBefore = meter.bytes
      const problem = arrange(prepare(remaining), model)
      const found = new Search(problem, model, meter, state).run(steps)
      meter.release(meter.bytes - bytesBefore)
      return found === 'not-linearizable'
    })
  }
}

/** Returns the result of `work`, or undefined if it has reached a limit on steps, time or memory. */
function unlessLimitReached<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof LimitReached)) throw error
    return undefined
  }
}

/** Whether the call is known to change no state, as a read is. */
function isPure<Operation, Result, State>(
  call: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
): boolean {
  return call.result !== undefined && model.isPure?.(call.operation, call.result) === true
}

/** Compares by value, because the model's `prepare` may copy calls. */
function isSameCall(a: Call, b: Call): boolean {
  if (a.client !== b.client || a.invoked !== b.invoked || a.returned !== b.returned) return false
  return JSON.stringify([a.operation, a.result]) === JSON.stringify([b.operation, b.result])
}

/**
 * Removes as many candidates as it can. `tryWithout` tries to remove some, and returns whether it has. This tries whole
 * halves first, since most of the calls are usually irrelevant.
 */
function minimize<T>(candidates: readonly T[], tryWithout: (some: readonly T[]) => boolean): void {
  if (candidates.length === 0) return

  const areRemoved = tryWithout(candidates)
  if (areRemoved || candidates.length === 1) return

  const half = Math.ceil(candidates.length / 2)
  minimize(candidates.slice(0, half), tryWithout)
  minimize(candidates.slice(half), tryWithout)
}
