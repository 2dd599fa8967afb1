import type { Model, NondeterministicModel, Possible } from '../model.ts'
import { determinize } from '../model.ts'
import { LimitReached } from '../limits.ts'

/** An operation of the `register` model: a read, a write, or a compare-and-set (`cas`). */
export type RegisterOperation =
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly value: Value }
  | { readonly type: 'cas'; readonly from: Value; readonly to: Value }

/** A value that the built-in models can store. */
export type Value = string | number | boolean | null

/** The result of a `register` operation: the value for `read`, whether it matched for `cas`, and null for `write`. */
export type RegisterResult = Value

/** Returns the model of a register with compare-and-set. Its initial value is null by default. */
export function register(initial: Value = null, name = 'register'): Model<RegisterOperation, RegisterResult, Value> {
  return {
    name,
    initial,
    // Returns the next state, or undefined if the operation cannot have this result. If `result` itself is undefined,
    // the client never learned the outcome, so every state allows it.
    step(state, operation, result) {
      switch (operation.type) {
        case 'read':
          return result === undefined || result === state ? state : undefined
        case 'write':
          return operation.value
        case 'cas': {
          const succeeds = operation.from === state
          if (result !== undefined && result !== succeeds) return undefined
          return succeeds ? operation.to : state
        }
      }
    },
    encode: (state) => JSON.stringify(state),
    // A pure operation is one that leaves the state unchanged.
    isPure: ({ type }, result) => type === 'read' || (type === 'cas' && result === false),
    // The result that the operation must have in this state.
    answer(state, operation) {
      if (operation.type === 'read') return state
      if (operation.type === 'write') return null
      return operation.from === state
    },
    describe(operation, result) {
      const resultText = result === undefined ? '' : ` → ${JSON.stringify(result)}`
      switch (operation.type) {
        case 'read':
          return `read${resultText}`
        case 'write':
          return `write ${JSON.stringify(operation.value)}`
        case 'cas':
          return `cas ${JSON.stringify(operation.from)} to ${JSON.stringify(operation.to)}${resultText}`
      }
    },
  }
}

/** `put-any` stores some subset of its value. `get-any` returns some subset of the state, and `get-all` all of it. */
export type SubsetOperation =
  | { readonly type: 'put-any'; readonly value: readonly number[] }
  | { readonly type: 'get-any' }
  | { readonly type: 'get-all' }

/** An example of a nondeterministic model: a register that stores an arbitrary subset of each write. */
export function nondeterministicRegister(
  initial: readonly number[] = [],
): Model<SubsetOperation, readonly number[] | null, Possible<readonly number[]>> {
  const model: NondeterministicModel<SubsetOperation, readonly number[] | null, readonly number[]> = {
    name: 'nondeterministic-register',
    initial: sortedDistinct(initial),
    // Returns all possible next states, which are none if the operation cannot have this result.
    steps(state, operation, result) {
      switch (operation.type) {
        case 'put-any':
          return subsetsOf(operation.value)
        case 'get-any':
          if (result === undefined) return [state]
          return result?.every((value) => state.includes(value)) === true ? [state] : []
        case 'get-all':
          if (result === undefined) return [state]
          return sortedDistinct(result ?? []).join() === state.join() ? [state] : []
      }
    },
    encode: (state) => JSON.stringify(state),
    describe(operation, result) {
      if (operation.type === 'put-any') return `put-any ${JSON.stringify(operation.value)}`
      return result === undefined ? operation.type : `${operation.type} → ${JSON.stringify(result)}`
    },
  }
  // The checker needs a single next state, so `determinize` makes the set of all possible states into one state.
  return determinize(model)
}

function sortedDistinct(values: readonly number[]): number[] {
  return [...new Set(values)].toSorted((a, b) => a - b)
}

function subsetsOf(values: readonly number[]): number[][] {
  const distinct = sortedDistinct(values)
  // Each subset becomes a state of the search. Beyond 16 values (65,536 subsets), give up instead of exhausting memory.
  if (distinct.length > 16) throw new LimitReached('memory')

  // Each value doubles the list: every subset so far, without the value and with it.
  const subsets: number[][] = [[]]
  for (const value of distinct) subsets.push(...subsets.map((subset) => [...subset, value]))
  return subsets
}
