import type { Observed } from './history.ts'
import type { Call } from './call.ts'

/**
 * A sequential specification: how the data behaves for a single client. A linearizability check searches for an order
 * of the clients' calls that this model accepts, by _placing_ one call after the other. States are immutable, so `step`
 * returns a new one. Only `name`, `initial`, `step`, `encode` and `describe` are required.
 *
 * ```ts
 * const counter: Model<'increment', number, number> = {
 *   name: 'counter',
 *   initial: 0,
 *   step: (count, _, result) => (result === undefined || result === count + 1 ? count + 1 : undefined),
 *   encode: String,
 *   describe: (_, result) => `increment → ${result ?? '?'}`,
 * }
 * ```
 */
export interface Model<Operation, Result, State> {
  readonly name: string
  readonly initial: State
  /**
   * Returns the state after the operation, or undefined if `result` is impossible in this state. If `result` is
   * undefined, the outcome is unknown, and any result is allowed. Return the same object if nothing changes.
   */
  step(state: State, operation: Operation, result: Result | undefined): State | undefined
  /**
   * Returns a string that is equal for equal states, and only for those, so that each state is searched once.
   *
   * If different orders of writes never lead to the same state, comparing states gains nothing. Then use `'lineage'`
   * instead of a function, which identifies a state by the operations that led to it.
   */
  readonly encode: ((state: State) => string) | 'lineage'
  /**
   * Returns the independent part of the state that an operation uses, such as its key. Parts are checked separately,
   * which is much faster (Herlihy and Wing 1990, §3.3; Horn and Kroening 2015). Default: one part.
   */
  partition?(operation: Operation): string
  /**
   * Returns true if the operation only reads: it changes no state in which this result is possible. If `result` is
   * undefined, it must change no state at all. The search places such a _pure_ operation as early as it can, and tries
   * no other position.
   */
  isPure?(operation: Operation, result: Result | undefined): boolean
  /**
   * Returns the only result that `step` accepts in this state, compared as JSON. Implement it only if there always is
   * exactly one. `IncrementalChecker` then stores that result for a pending call, instead of the possible states.
   */
  answer?(state: State, operation: Operation): Result
  /**
   * An optimization. Returns true if placing the operation with this result any later cannot help. That is the case if
   * no state from here on allows the result, or if this state does and the operation is pure.
   *
   * For example, revisions only grow, so a response with revision 5 is impossible once the state has revision 6. The
   * search can then give up the order at once, without first trying every write of unknown outcome.
   */
  isPast?(state: State, result: Result): boolean
  /** Estimates the bytes that a state does not share with other states. Default: twice the length of its encoding. */
  sizeOf?(state: State): number
  /** Describes an operation for reports, such as `put a = 1` or `get a → 1`. `result` is undefined if it is unknown. */
  describe(operation: Operation, result: Result | undefined): string
  /** Describes a state for reports. Default: its encoding. */
  describeState?(state: State): string
  /**
   * Preprocesses the whole history before the search. It may add fields to calls. It may also drop a call whose outcome
   * is unknown, if no response shows an effect of that call.
   *
   * A call whose outcome is marked as unknown may still carry a `result`, which this method must ignore. Such calls
   * arise when a violation is explained: completed calls are marked as unknown to find out which responses matter.
   */
  prepare?(calls: readonly Call<Operation, Result>[]): readonly Call<Operation, Result>[]
  /** Converts an observation to an instantaneous operation. Without this method, observations are ignored. */
  observe?(event: Observed): { readonly operation: Operation; readonly result: Result }
  /** The original model, if this one was created by `determinize`. */
  readonly nondeterministic?: NondeterministicModel<Operation, Result, unknown>
}

/** A specification in which an operation may lead to one of several states. */
export interface NondeterministicModel<Operation, Result, State> extends Pick<
  Model<Operation, Result, State>,
  'name' | 'initial' | 'partition' | 'describe' | 'describeState'
> {
  encode(state: State): string
  /** Returns all possible next states, or none if `result` is impossible in this state. */
  steps(state: State, operation: Operation, result: Result | undefined): readonly State[]
}

/** The state of a determinized model: all possible states of the original, sorted by their encoding. */
export type Possible<State> = readonly State[]

/**
 * Converts a nondeterministic model for `check`. Each new state is the set of all states that the results so far allow.
 */
export function determinize<Operation, Result, State>(
  model: NondeterministicModel<Operation, Result, State>,
): Model<Operation, Result, Possible<State>> {
  return {
    name: model.name,
    initial: [model.initial],
    step(states, operation, result) {
      const next = new Map<string, State>()
      for (const state of states) {
        for (const successor of model.steps(state, operation, result)) next.set(model.encode(successor), successor)
      }
      if (next.size === 0) return undefined

      // The states are sorted by their encoding, so that equal sets have equal encodings.
      const sorted = [...next].toSorted(([a], [b]) => (a < b ? -1 : 1))
      return sorted.map(([, state]) => state)
    },
    encode: (states) => JSON.stringify(states.map((state) => model.encode(state))),
    describe: (operation, result) => model.describe(operation, result),
    nondeterministic: model,
    ...(model.partition === undefined ? {} : { partition: model.partition.bind(model) }),
    describeState: (states) => states.map((state) => model.describeState?.(state) ?? model.encode(state)).join(' or '),
  }
}
