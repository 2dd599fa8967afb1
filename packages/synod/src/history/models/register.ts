import type { Model } from '../model.ts'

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
