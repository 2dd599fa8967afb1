import { present } from '../core/index.ts'
import type { Call } from './call.ts'
import type { Model } from './model.ts'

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
 * The input of a linearizability search: one partition's calls, numbered by their index in `calls`. The completed calls
 * come first, and then those with an unknown outcome. Each group is in order of invocation. A _rank_ is a position in
 * the order of all invocations and returns, and replaces their times.
 */
export interface Problem<Operation, Result> {
  readonly calls: readonly Call<Operation, Result>[]
  /** The number of completed calls, which have the numbers below this one. */
  readonly known: number
  /** The rank of each call's invocation, and that of each completed call's return. */
  readonly invokedRank: Int32Array
  readonly returnedRank: Int32Array
  /** For each call, its index in `classes`. */
  readonly classOf: Int32Array
  readonly classes: readonly CallClass<Operation, Result>[]
  /** For each unknown call, indexed from 0, the rank after which it cannot take effect, or `noDeadline`. */
  readonly deadline: Int32Array
  /**
   * For each call, the same client's call that returned exactly when this one was invoked, or -1. The two look
   * concurrent by their ranks, but that call must be placed first.
   */
  readonly previous: Int32Array
  /** For each unknown call, an identical call that must be placed first, or -1. See `twinsOf`. */
  readonly twin: Int32Array
}

/** One end of a call's interval. */
interface End {
  readonly time: number
  /** 0 for an invocation, 1 for a return. */
  readonly kind: 0 | 1
  readonly call: number
}

/**
 * Numbers the calls and ranks their events. At equal times, invocations rank before returns, which makes the calls
 * concurrent (porcupine#40). `previous` preserves each client's own order.
 */
export function arrange<Operation, Result, State>(
  unordered: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): Problem<Operation, Result> {
  const inOrder = unordered.toSorted((a, b) => a.invoked - b.invoked)
  const known = inOrder.filter(({ outcome }) => outcome === 'ok')
  const calls = [...known, ...inOrder.filter(({ outcome }) => outcome !== 'ok')]

  const ends: End[] = calls.map(({ invoked }, call) => ({ time: invoked, kind: 0, call }))
  for (const [call, { returned }] of calls.entries())
    if (Number.isFinite(returned)) ends.push({ time: returned, kind: 1, call })
  ends.sort((a, b) => a.time - b.time || a.kind - b.kind || a.call - b.call)

  const invokedRank = new Int32Array(calls.length)
  const returnedRank = new Int32Array(known.length)
  const deadline = new Int32Array(calls.length - known.length).fill(noDeadline)
  for (const [rank, { kind, call }] of ends.entries()) {
    if (kind === 0) invokedRank[call] = rank
    else if (call < known.length) returnedRank[call] = rank
    else deadline[call - known.length] = rank
  }

  const { classes, classOf } = classify(calls, model)
  const previous = previousOf(unordered, calls)
  return {
    calls,
    known: known.length,
    invokedRank,
    returnedRank,
    deadline,
    classOf,
    classes,
    previous,
    twin: twinsOf(calls, classOf, previous, known.length),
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

/** Computes `Problem.previous`. It needs the recording order, which `unordered` still has. */
function previousOf(unordered: readonly Call[], calls: readonly Call[]): Int32Array {
  const ids = new Map(calls.map((call, id) => [call, id]))
  const previous = new Int32Array(calls.length).fill(-1)
  const lastAnswered = new Map<string, Call>()
  for (const call of unordered) {
    const last = lastAnswered.get(call.client)
    const id = ids.get(call)
    if (last?.returned === call.invoked && id !== undefined) previous[id] = ids.get(last) ?? -1
    if (call.outcome === 'ok') lastAnswered.set(call.client, call)
  }
  return previous
}

/**
 * Computes `Problem.twin`, which spares the search from trying identical unknown calls in every order. A call's twin is
 * an earlier identical call that can be placed wherever the call can. The search may insist on placing the twin first,
 * because swapping the two turns any linearization into one that does.
 *
 * An earlier call qualifies unless it might still have to wait for its `previous` call. That can happen only if both
 * were invoked at the same time: a call that was invoked later follows that `previous` call anyway.
 */
function twinsOf(calls: readonly Call[], classOf: Int32Array, previous: Int32Array, known: number): Int32Array {
  const earlier = new Map<number, number[]>()
  return classOf.map((classId, i) => {
    const call = calls[i]
    if (i < known || call?.returned !== Infinity) return -1

    const group = earlier.get(classId) ?? []
    const twin = group.findLast(
      (candidate) => previous[candidate] === -1 || (calls[candidate]?.invoked ?? Infinity) < call.invoked,
    )
    group.push(i)
    earlier.set(classId, group)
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
