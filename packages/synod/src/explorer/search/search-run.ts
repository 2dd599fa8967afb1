import type { Finding } from './path.ts'

// What all kinds of search share: their options, their reports, and the generator through which a caller runs them.

/** Options for `search`. */
export interface SearchOptions {
  /** The search order. Breadth first finds the shortest counterexamples. Default: `breadth`. */
  readonly order?: 'breadth' | 'depth'
  /**
   * When to stop. The state at which the search stops is not expanded, which means that its successors are not
   * generated. Default: `violation`.
   *
   * - `violation`: at the first state that violates an `always` property.
   * - `together`: at the first state that violates all `always` properties and satisfies all `sometimes` properties at
   *   once, as the model checker Stateright does.
   * - `never`: only when all states have been visited.
   */
  readonly stop?: 'violation' | 'together' | 'never'
  /** Stops the search after about this many states. Every state found is still checked. Default: no limit. */
  readonly maxStates?: number
  /** Selects the hash function for state fingerprints. */
  readonly seed?: number
}

/** The result of a search: how much of the state space it covered, and what it found. */
export interface SearchReport {
  /** The number of distinct states. */
  readonly states: number
  /** The number of states generated, including duplicates. */
  readonly generated: number
  /** The number of breadth-first levels. Only a breadth-first search sets it. */
  readonly depth: number
  /** The number of states without a successor. */
  readonly ends: number
  /** Whether the search stopped because it ran out of memory. */
  readonly outOfMemory: boolean
  /** Whether every state within the bounds was visited. */
  readonly complete: boolean
  /** The number of states that were found but not expanded. */
  readonly pending: number
  readonly findings: readonly Finding[]
  /**
   * The `eventually` properties that were neither proven nor refuted. Either a run reached a bound before the property
   * held, or the property was not checked, which takes a complete `search` that violates no `always` property.
   */
  readonly unproven: readonly string[]
  /** The size of the table of visited states, in bytes. */
  readonly bytes: number
}

/** A search's periodic progress report. */
export interface Progress {
  readonly states: number
  readonly depth: number
}

/** Yields progress reports. The caller can stop the search by passing `false` to `next`. */
export type Searching = Generator<Progress, SearchReport, boolean | undefined>

/** The number of states that are expanded between progress reports. */
export const statesPerProgress: number = 1 << 12

/** Runs a search without interruption, and returns its report. */
export function runToEnd(run: Searching): SearchReport {
  for (;;) {
    const { done, value } = run.next()
    if (done === true) return value
  }
}
