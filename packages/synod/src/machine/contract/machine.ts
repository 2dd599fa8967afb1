import type { CheckedResult } from './checked-result.ts'

// For a correct machine, `CheckedResult` is `unknown`, so the return type of `apply` below is just `Result`. For a
// mistake, such as a misspelled field of the state, it is a type that no result has, and the compiler reports an error.
// `NoInfer` keeps this check from taking part in the inference of `State` and `Result`.

/**
 * A state machine for `replicate`. All members apply the same commands in the same order, so `initial` and `apply` must
 * be deterministic: they must not use I/O or variables of their process. `apply` must return a new state, and must not
 * modify the old one. For a large state, use `collections` instead.
 *
 * Commands, responses and effects may contain JSON values, `Map`, `Set`, `Date`, `BigInt` and `Uint8Array`. The state must
 * be a JSON value without undefined fields or -0, unless the machine defines `snapshot` and `restore`.
 *
 * A command is rejected if `apply` is async, returns nothing, swaps the arguments of `reply`, or modifies the state.
 * These checks start once every member runs a Synod release that has them.
 *
 * To detect a modification, Synod freezes the state, so that a write to it throws. There are two gaps. Class instances
 * and arrays of more than 1,000 elements are not frozen. And in code that is not in JavaScript's strict mode, a write
 * to a frozen object is silently ignored.
 */
export interface Machine<State, Command, Result, Piece = unknown> {
  /** Returns the state before the first command. */
  initial(): State
  /**
   * Returns the next state, which is also the caller's response. To respond with something else, or to request effects,
   * return a `reply`. If it throws, the state is unchanged, and `propose` throws `Rejected` with the same message.
   */
  apply(state: State, command: Command): Result & NoInfer<CheckedResult<State, Result>>
  /**
   * Serializes the state as a sequence of plain JSON values. They are written a few at a time while commands continue,
   * so define this for a large state. Without it, the whole state is serialized at once. It requires `restore`.
   */
  snapshot?(state: State): Iterable<Piece>
  /** Rebuilds the state from the values that `snapshot` produced. */
  restore?(pieces: readonly Piece[]): State
}
