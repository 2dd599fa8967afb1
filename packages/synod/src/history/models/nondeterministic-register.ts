import type { Model, NondeterministicModel, Possible } from '../model.ts'
import { determinize } from '../model.ts'
import { LimitReached } from '../limits.ts'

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
    // Returns all possible next states, which are none if the operation cannot have this result. `result` is undefined
    // if the call's outcome is unknown, and such a read fits every state.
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
