import { callsOf, partition, prepareCalls, withoutRejected } from './calls.ts'
import type { Call } from './call.ts'
import type { Verdict } from './check.ts'
import { Draft } from './drawing-draft.ts'
import type { Drawing, DrawnCall } from './drawing.ts'
import type { Explanation } from './explain.ts'
import type { History } from './history.ts'
import { Meter } from './limits.ts'
import type { Limits } from './limits.ts'
import type { Model } from './model.ts'

// A history is checked in _partitions_: independent parts of the state, such as keys. If one is not linearizable, the
// `verdict` names that partition and its _blocked_ call, the first one whose response no legal order can explain.
//
// The timeline draws each call as a bar. For a call it can also show a _partial linearization_: a legal order of some
// of the calls, which includes that one. A `Draft` collects the bars and these orders.

/** Above this many calls, only some are drawn (see `selectCalls`). */
const drawnMax = 10_000

/** The default step limit for finding partial linearizations. */
const drawingSteps = 300_000

/**
 * Computes the data for a history's timeline. It searches each partition again, to find the partial linearizations. If
 * a limit is reached, the drawing just has fewer of them.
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
  const failingFirst = [...parts].toSorted(([a], [b]) => Number(b === failing) - Number(a === failing))
  for (const [, part] of failingFirst) draft.linearize(part, meter)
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
  const blockedIndex = inPartition.findIndex((call) => isSame(call, blocked))
  return inPartition.slice(Math.max(0, blockedIndex - drawnMax / 2), blockedIndex + drawnMax / 2)
}

/** How a call is highlighted: as the blocked call, as a part of the explanation (`window`), or not at all. */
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
