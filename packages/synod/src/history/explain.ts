// Reduces a history that is not linearizable to a few calls that a person can check by hand. The _blocked_ call is the
// first whose response no order of the calls explains. Two sets of calls that contradict it are computed:
//
// - The _window_ is short. It begins at the last moment with no call in flight, from the states that were possible
//   then.
// - The _proof_ begins at the initial state, and stands on its own.
//
// Both are found by trial: leave out some calls, and search again. If there is still no linearization, those calls do
// not matter. This is called _shrinking_, and the function `shrink` does it for the window and the proof alike.

import { prepareCalls } from './calls.ts'
import type { Call } from './call.ts'
import type { Verdict } from './check.ts'
import { PartChecker } from './incremental.ts'
import type { PartEvent } from './incremental.ts'
import { LimitReached, Meter } from './limits.ts'
import type { Limits } from './limits.ts'
import type { Model } from './model.ts'
import { arrange } from './problem.ts'
import { Search } from './search.ts'

/** Why a history is not linearizable, with as few operations as possible. */
export interface Explanation<Operation = unknown, Result = unknown> {
  readonly partition: string
  /** The call that cannot be placed. */
  readonly blocked: Call<Operation, Result>
  /**
   * The operations that cannot be linearized after the states in `before`, whatever other operations did. They are in
   * order of invocation, and include `blocked`. Responses outside the window may have been used to tell which calls
   * with an unknown outcome have taken effect.
   */
  readonly window: readonly Call<Operation, Result>[]
  /** The possible states before the window. */
  readonly before: readonly string[]
  /** The possible states when `blocked` returned. Empty if there were too many to track. */
  readonly possible: readonly string[]
  /** The number of other operations in this partition that had been invoked by then. */
  readonly others: number
  /**
   * Like `window`, but from the initial state, so it is longer and shows how the state arose. Empty if finding it was
   * too expensive. If the model has `prepare`, it may not include `blocked`.
   */
  readonly proof: readonly Call<Operation, Result>[]
}

type Refuted<Operation, Result> = Extract<Verdict<Operation, Result>, { readonly outcome: 'not-linearizable' }>

/** The default step limit for shrinking. The window and the proof get half each. */
const shrinkingSteps = 1_000_000

/**
 * One trial may take this many steps, plus three times as many as the search with all calls took. If it needs more, the
 * calls that it tried to leave out are kept.
 */
const trialSteps = 20_000

/** The maximum number of initial states for a window. */
const startsMax = 32

/** Beyond this many ways to linearize the calls so far, the possible states are no longer tracked. */
const configurationsMax = 10_000

/**
 * Reduces a violation to a small window of operations that cannot be linearized. The _blocked_ call is the first whose
 * response no order explains. The window starts at the last moment with nothing in flight, ends at that response, and
 * contains only the calls that matter. If a limit is reached, the explanation is still valid but may be longer. The
 * default limit is 1,000,000 steps.
 */
export function explain<Operation, Result, State>(
  { calls, blocked, partition }: Refuted<Operation, Result>,
  model: Model<Operation, Result, State>,
  limits: Limits = {},
): Explanation<Operation, Result> {
  const { steps = shrinkingSteps } = limits
  const createMeter = (): Meter => new Meter({ ...limits, steps: Math.ceil(steps / 2) })
  const windowMeter = createMeter()
  const proofMeter = createMeter()

  const { starts, kept, possible } = findWindow(calls, blocked, model, windowMeter)
  const proof = findProof(calls, blocked, model, proofMeter)

  const before = [...new Set(starts.map(({ text }) => text))]
  const window = completedOf(kept)
  const others = upTo(calls, blocked).length - window.length
  return { partition, blocked, window, before, possible, others, proof: completedOf(proof) }
}

/** Returns the window's calls, the states before it, and descriptions of the states when the blocked call returned. */
function findWindow<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
  meter: Meter,
): Shrunk<Operation, Result, State> & { readonly possible: readonly string[] } {
  // A model's `prepare` uses the responses to tell which unknown calls have taken effect. Later responses help with
  // that too, so all calls are prepared before the later ones are cut off.
  const prefix = upTo(prepareCalls(calls, model), blocked)
  const alreadyPrepared: Prepare<Operation, Result> = (some) => some
  const { starts, possible } = findStarts(prefix, blocked, model)

  // `findStarts` replays the calls in order, and knows at each moment only the responses so far. It may therefore
  // return a state from which the window is linearizable. Shrinking then fails, and is repeated from the initial state.
  const shrunk =
    shrink(starts, blocked, model, meter, alreadyPrepared) ??
    shrink([initialStart(prefix, model)], blocked, model, meter, alreadyPrepared)
  if (shrunk !== undefined) return { ...shrunk, possible }

  // If that has failed too, the window consists of all calls up to the blocked one.
  return { starts: [initialStart(prefix, model)], kept: prefix, possible }
}

/** Returns the calls of the proof, or none if a limit was reached before it was found. */
function findProof<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
  meter: Meter,
): readonly Call<Operation, Result>[] {
  // The proof must not rely on calls that it omits, so each trial prepares just the calls that it keeps.
  const prepare: Prepare<Operation, Result> = (some) => prepareCalls(some, model)

  // The calls up to the blocked one are usually enough. If they are linearizable by themselves, the violation depends
  // on a later response, so the second attempt uses all calls.
  const shrunk =
    shrink([initialStart(upTo(calls, blocked), model)], blocked, model, meter, prepare) ??
    shrink([initialStart(calls, model)], blocked, model, meter, prepare)
  return shrunk?.kept ?? []
}

/** The preprocessing that each trial applies to its calls before it searches. */
type Prepare<Operation, Result> = (calls: readonly Call<Operation, Result>[]) => readonly Call<Operation, Result>[]

/** Returns the calls as they were known when the blocked call returned. */
function upTo<Operation, Result>(
  calls: readonly Call<Operation, Result>[],
  blocked: Call<Operation, Result>,
): readonly Call<Operation, Result>[] {
  return calls.filter(({ invoked }) => invoked <= blocked.returned).map((call) => asKnownAt(call, blocked))
}

function completedOf<Operation, Result>(calls: readonly Call<Operation, Result>[]): Call<Operation, Result>[] {
  return calls.filter(({ outcome }) => outcome === 'ok').toSorted((a, b) => a.invoked - b.invoked)
}

/** Treats a call as unknown if it was still in flight when the blocked call returned. */
function asKnownAt<Operation, Result>(
  call: Call<Operation, Result>,
  blocked: Call<Operation, Result>,
): Call<Operation, Result> {
  return call.returned > blocked.returned ? { ...call, outcome: 'unknown', returned: Infinity } : call
}

/** Makes a call optional. If it takes effect, it must still do so within its interval, and with the same result. */
function asOptional<Operation, Result>(call: Call<Operation, Result>): Call<Operation, Result> {
  return { ...call, outcome: 'unknown' }
}

/**
 * A possible state at a moment with nothing in flight, with its description, and the calls that can take effect later.
 */
interface Start<Operation, Result, State> {
  readonly state: State
  readonly text: string
  readonly calls: readonly Call<Operation, Result>[]
}

/**
 * Replays the calls up to the blocked one through the incremental checker. `starts` are the possible states at the last
 * moment at which nothing was in flight, and `possible` describes the states when the blocked call returned.
 */
function findStarts<Operation, Result, State>(
  prefix: readonly Call<Operation, Result>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
): { starts: Start<Operation, Result, State>[]; possible: string[] } {
  const checker = new PartChecker(model as Model<Operation, Result, unknown>, configurationsMax)
  let starts = [initialStart(prefix, model)]
  for (const { time, event, isLast } of eventsOf(prefix)) {
    checker.feed(time, event)
    if (checker.verdict === 'unknown') return { starts, possible: [] }
    if (checker.verdict === 'not-linearizable') break

    // A new start needs a moment before the blocked call's response at which nothing is in flight (a quiescent one).
    const { current, search } = checker
    const isQuiescent = isLast && checker.isQuiescent
    if (!isQuiescent || current.all.length > startsMax || time >= blocked.returned) continue

    // Each way to linearize the calls so far (each configuration) becomes a start.
    const later = prefix.filter(({ invoked }) => invoked > time)
    starts = current.all.map((configuration) => {
      // These unknown calls have taken effect in it, by their index in `prefix`. The others may still do so later.
      const { placedUnknown } = configuration
      const value = search.stateOf(configuration)
      // For a nondeterministic model, the checker tracks single states, but `model` expects a list of possible states.
      const state = (model.nondeterministic === undefined ? value : [value]) as State
      const unusedUnknown = prefix.filter(
        ({ outcome, invoked }, i) => outcome !== 'ok' && invoked <= time && !placedUnknown.includes(i),
      )
      return { state, text: textOf(state, model), calls: [...unusedUnknown, ...later] }
    })
  }
  return { starts, possible: checker.search.describe(checker.beforeLastOutcome) }
}

function initialStart<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): Start<Operation, Result, State> {
  return { state: model.initial, text: textOf(model.initial, model), calls }
}

function textOf<Operation, Result, State>(state: State, model: Model<Operation, Result, State>): string {
  return model.describeState?.(state) ?? (model.encode === 'lineage' ? '' : model.encode(state))
}

interface TimedEvent<Operation, Result> {
  readonly time: number
  readonly event: PartEvent<Operation, Result>
  /** Whether this is the last event with its timestamp. */
  readonly isLast: boolean
}

/** Converts calls back to events, sorted by time. Ties keep the order of the calls. */
function eventsOf<Operation, Result>(calls: readonly Call<Operation, Result>[]): TimedEvent<Operation, Result>[] {
  type Event = Omit<TimedEvent<Operation, Result>, 'isLast'>
  const events = calls.flatMap(({ client, operation, invoked, returned, outcome, result }, id): Event[] => {
    const invoke: Event = { time: invoked, event: { type: 'invoke', id, client, operation } }
    if (outcome !== 'ok') return [invoke, { time: invoked, event: { type: 'unknown', id, client } }]
    return [invoke, { time: returned, event: { type: 'ok', id, client, result: result as Result } }]
  })
  const sorted = events.toSorted((a, b) => a.time - b.time)
  return sorted.map(({ time, event }, i) => ({ time, event, isLast: sorted[i + 1]?.time !== time }))
}

/** Completed calls that cannot be linearized from any of the `starts`. */
interface Shrunk<Operation, Result, State> {
  readonly starts: readonly Start<Operation, Result, State>[]
  readonly kept: readonly Call<Operation, Result>[]
}

/**
 * Removes calls for as long as the rest stays non-linearizable from every start. A pure call, which changes no state,
 * is simply dropped. Any other call might be what explains a later result, so it is made optional instead.
 *
 * Returns undefined if the calls are linearizable from some start even before any is removed, or if a limit was reached
 * before that was known.
 */
function shrink<Operation, Result, State>(
  starts: readonly Start<Operation, Result, State>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
  meter: Meter,
  prepare: Prepare<Operation, Result>,
): Shrunk<Operation, Result, State> | undefined {
  // The starts differ only in their calls of unknown outcome, so the first one has all completed calls.
  let kept = starts[0]?.calls.filter(({ outcome }) => outcome === 'ok') ?? []
  // Maps each removed call to its replacement: an optional call, or undefined if it is dropped.
  const removed = new Map<Call<Operation, Result>, Call<Operation, Result> | undefined>()

  // Whether the remaining calls have no linearization from any start. A search that runs out of steps refutes nothing.
  const isRefuted = (steps: number): boolean =>
    starts.every(({ state, calls }) => {
      const trialCalls = calls.flatMap((call) => {
        if (!removed.has(call)) return [call]
        return removed.get(call) ?? []
      })
      const bytesBefore = meter.bytes
      const found = new Search(arrange(prepare(trialCalls), model), model, meter, state).run(steps)
      meter.release(meter.bytes - bytesBefore)
      return found === 'not-linearizable'
    })

  const stepsBefore = meter.steps
  if (unlessLimitReached(() => isRefuted(Infinity)) !== true) return undefined
  const trialLimit = trialSteps + 3 * (meter.steps - stepsBefore)

  const tryWithout = (calls: readonly Call<Operation, Result>[]): boolean => {
    for (const call of calls) removed.set(call, isPure(call, model) ? undefined : asOptional(call))
    const isStillRefuted = isRefuted(trialLimit)
    if (isStillRefuted) kept = kept.filter((call) => !calls.includes(call))
    else for (const call of calls) removed.delete(call)
    return isStillRefuted
  }

  // After every trial, `kept` is a valid result. Reaching a limit only leaves it longer.
  const candidates = kept.filter((call) => !isSameCall(call, blocked))
  unlessLimitReached(() => minimize(candidates, tryWithout))
  return { starts, kept }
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
 * halves first, since most of a long window is irrelevant.
 */
function minimize<T>(candidates: readonly T[], tryWithout: (some: readonly T[]) => boolean): void {
  if (candidates.length === 0) return

  const areRemoved = tryWithout(candidates)
  if (areRemoved || candidates.length === 1) return

  const half = Math.ceil(candidates.length / 2)
  minimize(candidates.slice(0, half), tryWithout)
  minimize(candidates.slice(half), tryWithout)
}
