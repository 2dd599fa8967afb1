// Sequential models of a set, a queue and a lock, for the linearizability checker. A model's `step` returns the next
// state, or undefined if the operation cannot have this result. A `result` of undefined is an unknown outcome, which
// any state allows.

import type { Model } from '../model.ts'
import type { Value } from './register.ts'

/** An operation of the `set` model. */
export type SetOperation = { readonly type: 'add' | 'remove'; readonly value: Value } | { readonly type: 'read' }

/** The result of a `set` operation: all elements in any order for `read`, and null for `add` and `remove`. */
export type SetResult = readonly Value[] | null

/** Returns the model of a set that is always read as a whole. */
export function set(initial: readonly Value[] = []): Model<SetOperation, SetResult, readonly Value[]> {
  return {
    name: 'set',
    initial: sorted(initial),
    step(state, operation, result) {
      switch (operation.type) {
        case 'add':
          return state.includes(operation.value) ? state : sorted([...state, operation.value])
        case 'remove':
          return state.includes(operation.value) ? state.filter((element) => element !== operation.value) : state
        case 'read':
          if (result === undefined) return state
          return text(sorted(result ?? [])) === text(state) ? state : undefined
      }
    },
    encode: text,
    isPure: ({ type }) => type === 'read',
    describe: (operation, result) =>
      operation.type === 'read' ? `read${resultText(result)}` : `${operation.type} ${text(operation.value)}`,
  }
}

/** An operation of the `queue` model. Null cannot be enqueued, because it is the result for an empty queue. */
export type QueueOperation =
  | { readonly type: 'enqueue'; readonly value: NonNullable<Value> }
  | { readonly type: 'dequeue' }

/** The result of a `queue` operation: the dequeued value, or null for an empty queue and for `enqueue`. */
export type QueueResult = Value

/** Returns the model of a FIFO queue. */
export function queue(initial: readonly Value[] = []): Model<QueueOperation, QueueResult, readonly Value[]> {
  return {
    name: 'queue',
    initial,
    step(state, operation, result) {
      if (operation.type === 'enqueue') return [...state, operation.value]

      const [first = null, ...rest] = state
      if (result !== undefined && result !== first) return undefined
      return state.length === 0 ? state : rest
    },
    encode: text,
    isPure: ({ type }, result) => type === 'dequeue' && result === null,
    answer: (state, { type }) => (type === 'dequeue' ? (state[0] ?? null) : null),
    describe: (operation, result) =>
      operation.type === 'enqueue' ? `enqueue ${text(operation.value)}` : `dequeue${resultText(result)}`,
  }
}

/** An operation of the `lock` model. `holder` identifies the client, so that only the holder can release the lock. */
export interface LockOperation {
  readonly type: 'acquire' | 'release'
  readonly holder: string
}

/**
 * Returns the model of a non-blocking lock. `acquire` returns true if it was free, and `release` if the caller held it.
 */
export function lock(initial: string | null = null): Model<LockOperation, boolean, string | null> {
  return {
    name: 'lock',
    initial,
    step(state, { type, holder }, result) {
      const succeeds = state === (type === 'acquire' ? null : holder)
      if (result !== undefined && result !== succeeds) return undefined
      if (!succeeds) return state
      return type === 'acquire' ? holder : null
    },
    encode: text,
    isPure: (_, result) => result === false,
    answer: (state, { type, holder }) => state === (type === 'acquire' ? null : holder),
    describe: ({ type, holder }, result) =>
      `${text(holder)}: ${type}${result === undefined ? '' : ` → ${String(result)}`}`,
    describeState: (state) => (state === null ? 'free' : `held by ${text(state)}`),
  }
}

/** Sorts values by their JSON encoding. */
function sorted(values: readonly Value[]): readonly Value[] {
  return values.toSorted((a, b) => {
    const textA = text(a)
    const textB = text(b)
    if (textA === textB) return 0
    return textA < textB ? -1 : 1
  })
}

function resultText(result: unknown): string {
  return result === undefined ? '' : ` → ${text(result)}`
}

function text(value: unknown): string {
  return JSON.stringify(value)
}
