import type { Phrase } from './phrase.ts'

/**
 * The adversary in the playground's lesson on the FLP impossibility result. It chooses each step of a run, and delays
 * messages so that the members never decide.
 */
export interface Scheduler {
  /**
   * Returns sentences that explain the adversary's choice at a step. Finding them takes a long search, so this is a
   * generator: it yields often, which lets the caller pause the search and redraw the page.
   */
  explain(step: number): Generator<void, readonly Phrase[]>
}
