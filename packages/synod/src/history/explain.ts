import { prepareCalls } from './calls.ts'
import type { Call } from './call.ts'
import type { Verdict } from './check.ts'
import { Meter } from './limits.ts'
import type { Limits } from './limits.ts'
import type { Model } from './model.ts'
import { shrink, type Prepare, type Shrunk } from './shrink.ts'
import { findStarts, initialStart } from './window-starts.ts'

// Reduces a history that is not linearizable to a few calls that a person can check by hand.
//
// For example, the values 1 to 50 are each written to a register and read back, and then a read returns 7. That read is
// the _blocked_ call: the first whose response no order of the calls explains. It is explained in two ways:
//
// - The _window_ is short, because it begins at the last moment with no call in flight. Here it says: "the register
//   held 50, and then a read returned 7".
// - The _proof_ begins at the initial state, and stands on its own. Here it is the read of 50 followed by the read of
//   7: whatever became of the writes, 7 cannot have come back after 50.
//
// `shrink` finds both by trial: it leaves out some calls, and searches for a linearization again. It takes a list of
// _starts_, each of which is a possible state with the calls that can follow it. It returns the calls that it has
// `kept`, or undefined if it cannot show that the calls it was given have no linearization.

/** Why a history is not linearizable, with as few operations as possible. */
export interface Explanation<Operation = unknown, Result = unknown> {
  /** The part of the history that has the violation, such as one key. Each partition is checked separately. */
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
  // A meter counts the steps of a search, and stops the search at a limit.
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
  // A model may "prepare" the calls for the search. For example, it drops a call with an unknown outcome if no response
  // shows its effect. Later responses help with that too, so all calls are prepared before the later ones are cut off.
  const preparedCalls = upTo(prepareCalls(calls, model), blocked)
  // `shrink` takes a function that prepares the calls of each trial. Here it has nothing left to do.
  const leaveAsTheyAre: Prepare<Operation, Result> = (trialCalls) => trialCalls
  const { starts, possible } = findStarts(preparedCalls, blocked, model)

  // `findStarts` replays the calls in order, and knows at each moment only the responses so far. It may therefore
  // return a state from which the window is linearizable. Shrinking then fails, and is repeated from the initial state.
  const shrunk =
    shrink(starts, blocked, model, meter, leaveAsTheyAre) ??
    shrink([initialStart(preparedCalls, model)], blocked, model, meter, leaveAsTheyAre)
  if (shrunk !== undefined) return { ...shrunk, possible }

  // If that has failed too, the window consists of all calls up to the blocked one.
  return { starts: [initialStart(preparedCalls, model)], kept: preparedCalls, possible }
}

/** Returns the calls of the proof, or none if a limit was reached before it was found. */
function findProof<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
  meter: Meter,
): readonly Call<Operation, Result>[] {
  // The proof must not rely on calls that it omits, so each trial prepares just the calls that it keeps.
  const prepare: Prepare<Operation, Result> = (trialCalls) => prepareCalls(trialCalls, model)

  // The calls up to the blocked one are usually enough. If they are linearizable by themselves, the violation depends
  // on a later response, so the second attempt uses all calls.
  const shrunk =
    shrink([initialStart(upTo(calls, blocked), model)], blocked, model, meter, prepare) ??
    shrink([initialStart(calls, model)], blocked, model, meter, prepare)
  return shrunk?.kept ?? []
}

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
