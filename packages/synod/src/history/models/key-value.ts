import type { Model } from '../model.ts'

/** An operation of the `keyValue` model. A key that was never written reads as the empty string. */
export type KeyValueOperation =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put' | 'append'; readonly key: string; readonly value: string }

/** The result of a `keyValue` operation: the string that was read, or null for a write. */
export type KeyValueResult = string | null

/**
 * Returns the model of a string map with `get`, `put` and `append`. Each key is checked separately, so the model's
 * state is the value of one key.
 */
export function keyValue(): Model<KeyValueOperation, KeyValueResult, string> {
  return {
    name: 'key-value',
    initial: '',
    // Returns the next state, or undefined if the operation cannot have this result.
    step(state, operation, result) {
      switch (operation.type) {
        case 'get': {
          const isOutcomeUnknown = result === undefined
          return isOutcomeUnknown || result === state ? state : undefined
        }
        case 'put':
          return operation.value
        case 'append':
          return state + operation.value
      }
    },
    encode: (state) => state,
    partition: ({ key }) => key,
    // A pure operation is one that never changes the state.
    isPure: ({ type }) => type === 'get',
    // The result that the operation must have in this state.
    answer: (state, { type }) => (type === 'get' ? state : null),
    describe(operation, result) {
      const key = JSON.stringify(operation.key)
      if (operation.type !== 'get') return `${operation.type} ${key} ${JSON.stringify(operation.value)}`
      return `get ${key}${result === undefined ? '' : ` → ${JSON.stringify(result)}`}`
    },
    describeState: (state) => JSON.stringify(state),
  }
}
