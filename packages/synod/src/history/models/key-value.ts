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
    step(state, operation, result) {
      switch (operation.type) {
        case 'get':
          // A read fits if its outcome is unknown, or if it returned the current value. Undefined means that it does
          // not.
          return result === undefined || result === state ? state : undefined
        case 'put':
          return operation.value
        case 'append':
          return state + operation.value
      }
    },
    encode: (state) => state,
    partition: ({ key }) => key,
    isPure: ({ type }) => type === 'get',
    answer: (state, { type }) => (type === 'get' ? state : null),
    describe(operation, result) {
      const key = JSON.stringify(operation.key)
      if (operation.type !== 'get') return `${operation.type} ${key} ${JSON.stringify(operation.value)}`
      return `get ${key}${result === undefined ? '' : ` → ${JSON.stringify(result)}`}`
    },
    describeState: (state) => JSON.stringify(state),
  }
}
