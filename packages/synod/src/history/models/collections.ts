// Models of a set, a queue and a lock, against which the linearizability checker tests histories. Each has these parts:
//
// - `step` returns the next state, or undefined if the operation cannot have this result in this state. If `result`
//   itself is undefined, the client never learned the outcome, so every state allows it.
// - `encode` turns a state into a string, by which the checker recognizes states that it has already searched.
// - `isPure` says whether an operation with this result leaves the state unchanged.
// - `answer` returns the result that the operation has in a state, for models in which only one is possible.
// - `describe` and `describeState` format things for reports.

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
    // The state is kept sorted, so that equal sets have equal encodings.
    initial: sorted(initial),
    step(state, operation, result) {
      switch (operation.type) {
        case 'add':
          return state.includes(operation.value) ? state : sorted([...state, operation.value])
        case 'remove':
          return state.includes(operation.value) ? state.filter((element) => element !== operation.value) : state
        case 'read': {
          if (result === undefined) return state
          const hasSameElements = toJson(sorted(result ?? [])) === toJson(state)
          return hasSameElements ? state : undefined
        }
      }
    },
    encode: toJson,
    isPure: ({ type }) => type === 'read',
    describe: (operation, result) =>
      operation.type === 'read' ? `read${resultText(result)}` : `${operation.type} ${toJson(operation.value)}`,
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
    encode: toJson,
    isPure: ({ type }, result) => type === 'dequeue' && result === null,
    answer: (state, { type }) => (type === 'dequeue' ? (state[0] ?? null) : null),
    describe: (operation, result) =>
      operation.type === 'enqueue' ? `enqueue ${toJson(operation.value)}` : `dequeue${resultText(result)}`,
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
      const succeeds = lockOperationSucceeds(state, type, holder)
      if (result !== undefined && result !== succeeds) return undefined
      if (!succeeds) return state
      return type === 'acquire' ? holder : null
    },
    encode: toJson,
    isPure: (_, result) => result === false,
    answer: (state, { type, holder }) => lockOperationSucceeds(state, type, holder),
    describe: ({ type, holder }, result) =>
      `${toJson(holder)}: ${type}${result === undefined ? '' : ` → ${String(result)}`}`,
    describeState: (state) => (state === null ? 'free' : `held by ${toJson(state)}`),
  }
}

/** `currentHolder` is the lock's state, which is null while the lock is free. */
function lockOperationSucceeds(currentHolder: string | null, type: LockOperation['type'], caller: string): boolean {
  return type === 'acquire' ? currentHolder === null : currentHolder === caller
}

/** Sorts values by their JSON encoding. */
function sorted(values: readonly Value[]): readonly Value[] {
  return values.toSorted((a, b) => {
    const textA = toJson(a)
    const textB = toJson(b)
    if (textA === textB) return 0
    return textA < textB ? -1 : 1
  })
}

function resultText(result: unknown): string {
  return result === undefined ? '' : ` → ${toJson(result)}`
}

function toJson(value: unknown): string {
  return JSON.stringify(value)
}
