// Converts calls into the arrays of integers on which the linearizability search works. The search builds an order by
// _placing_ one call after the other. A _completed_ call has a response, and must be placed. An _unknown_ call has an
// unknown outcome, and may be placed or left out.

import { present } from '../../core/index.ts'
import type { Call } from '../call.ts'
import type { Model } from '../model.ts'

/** The deadline of an unknown call that may take effect at any later time. It is the highest 32-bit integer. */
export const noDeadline = 0x7fff_ffff

/** Calls that a model cannot distinguish, because they have the same operation and result. */
export interface CallClass<Operation, Result> {
  readonly operation: Operation
  readonly result: Result | undefined
  /** Whether such a call changes no state. */
  readonly pure: boolean
}

/**
 * The input of a search. Calls are numbered by their index in `calls`: first the completed ones, and then the unknown
 * ones, each group in order of invocation. Times are replaced by _ranks_, which are positions in the order of all
 * invocations and returns. For example:
 *
 *     call                       number   invokedRank   returnedRank
 *     write 1, from 10 to 40     0        0             3
 *     write 2 at 20, timed out   2        1             none
 *     read, from 30 to 50        1        2             4
 */
export interface Problem<Operation, Result> {
  readonly calls: readonly Call<Operation, Result>[]
  /** The number of completed calls, which have the numbers below this one. */
  readonly completedCount: number
  /** For each call, the rank of its invocation. */
  readonly invokedRank: Int32Array
  /** For each completed call, the rank of its return. */
  readonly returnedRank: Int32Array
  /** For each call, its index in `classes`. */
  readonly classOf: Int32Array
  readonly classes: readonly CallClass<Operation, Result>[]
  /**
   * For each unknown call, the rank after which it cannot take effect, or `noDeadline`. The index is the call's number
   * minus `completedCount`. A call that timed out has none. But to see whether a completed call matters, `explain`
   * turns it into an unknown one, and its return then becomes its deadline.
   */
  readonly deadline: Int32Array
  /**
   * For each call, the same client's call that returned exactly when this one was invoked, or -1. The two look
   * concurrent by their ranks, but that call must be placed first.
   */
  readonly previous: Int32Array
  /** For each call, an identical unknown call that must be placed first, or -1. Only unknown calls have one. */
  readonly twin: Int32Array
}

// The two kinds of `End`. At the same time, invocations sort first.
const invocationEnd = 0
const returnEnd = 1

/** One end of a call's interval: its invocation or its return. */
interface End {
  readonly time: number
  readonly kind: typeof invocationEnd | typeof returnEnd
  readonly call: number
}

/**
 * Numbers the calls and ranks their ends. If one call returns at the instant at which another is invoked, the clock
 * cannot tell which came first. The invocation gets the lower rank, so that the calls count as concurrent
 * (porcupine#40). If both belong to the same client, `previous` keeps them in order.
 */
export function arrange<Operation, Result, State>(
  recorded: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): Problem<Operation, Result> {
  const inOrder = recorded.toSorted((a, b) => a.invoked - b.invoked)
  const completed = inOrder.filter(({ outcome }) => outcome === 'ok')
  const calls = [...completed, ...inOrder.filter(({ outcome }) => outcome !== 'ok')]

  const ends: End[] = calls.map(({ invoked }, call) => ({ time: invoked, kind: invocationEnd, call }))
  for (const [call, { returned }] of calls.entries())
    if (Number.isFinite(returned)) ends.push({ time: returned, kind: returnEnd, call })
  ends.sort((a, b) => a.time - b.time || a.kind - b.kind || a.call - b.call)

  const invokedRank = new Int32Array(calls.length)
  const returnedRank = new Int32Array(completed.length)
  const deadline = new Int32Array(calls.length - completed.length).fill(noDeadline)
  for (const [rank, { kind, call }] of ends.entries()) {
    if (kind === invocationEnd) invokedRank[call] = rank
    else if (call < completed.length) returnedRank[call] = rank
    else deadline[call - completed.length] = rank
  }

  const { classes, classOf } = classify(calls, model)
  const previous = previousOf(recorded, calls)
  return {
    calls,
    completedCount: completed.length,
    invokedRank,
    returnedRank,
    deadline,
    classOf,
    classes,
    previous,
    twin: twinsOf(calls, classOf, previous, completed.length),
  }
}

/** Groups identical calls, so that the search caches the model's transitions once for all of them. */
function classify<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): { classes: CallClass<Operation, Result>[]; classOf: Int32Array } {
  const ids = new Map<string, number>()
  const classes: CallClass<Operation, Result>[] = []
  const classOf = Int32Array.from(calls, ({ operation, result }) => {
    // JSON has no undefined: a missing result must not look like null.
    const text = JSON.stringify(result === undefined ? [operation] : [operation, result])
    const id = ids.get(text)
    if (id !== undefined) return id

    ids.set(text, classes.length)
    const pure = result !== undefined && model.isPure?.(operation, result) === true
    classes.push({ operation, result, pure })
    return classes.length - 1
  })
  return { classes, classOf }
}

/** Computes `Problem.previous`. `recorded` has the same calls as `calls`, but in the order of their recording. */
function previousOf(recorded: readonly Call[], calls: readonly Call[]): Int32Array {
  const ids = new Map(calls.map((call, id) => [call, id]))
  const previous = new Int32Array(calls.length).fill(-1)
  const lastAnswered = new Map<string, Call>()
  for (const call of recorded) {
    const last = lastAnswered.get(call.client)
    const id = ids.get(call)
    if (last?.returned === call.invoked && id !== undefined) previous[id] = ids.get(last) ?? -1
    if (call.outcome === 'ok') lastAnswered.set(call.client, call)
  }
  return previous
}

/**
 * Computes `Problem.twin`. Suppose that two clients have each sent `write 1`, with unknown outcomes. Any order that
 * places only the second, or the second before the first, works just as well with the two swapped. So the search may
 * insist on placing the first, which is the second's _twin_, before it tries the second.
 *
 * The swap works only if the twin can be placed wherever the second call can. That is true of an earlier call, unless
 * the earlier call has to wait for a `previous` call P, and the second call does not. So there are three cases:
 *
 * - The earlier call has no `previous` call. It can be the twin.
 * - It has one, but the second call was invoked later, and so after P had returned. Both calls must follow P, and the
 *   earlier one can be the twin.
 * - It has one, and both calls were invoked at the instant at which P returned. The second call may be placed before P,
 *   but the earlier one may not, so it cannot be the twin.
 */
function twinsOf(
  calls: readonly Call[],
  classOf: Int32Array,
  previous: Int32Array,
  completedCount: number,
): Int32Array {
  const earlierByClass = new Map<number, number[]>()
  return classOf.map((classId, i) => {
    // Only unknown calls without a deadline are interchangeable.
    const call = calls[i]
    if (i < completedCount || call?.returned !== Infinity) return -1

    const identical = earlierByClass.get(classId) ?? []
    const twin = identical.findLast(
      (candidate) => previous[candidate] === -1 || (calls[candidate]?.invoked ?? Infinity) < call.invoked,
    )
    identical.push(i)
    earlierByClass.set(classId, identical)
    return twin ?? -1
  })
}

/** Returns the call class with this ID. */
export function classAt<Operation, Result>(
  problem: Problem<Operation, Result>,
  id: number,
): CallClass<Operation, Result> {
  return present(problem.classes[id], 'every call has a class')
}
