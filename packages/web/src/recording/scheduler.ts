import type { Phrase } from './phrase.ts'

/** The adversary in the playground's lesson on FLP. It chooses the next event, and may delay any message. */
export interface Scheduler {
  /** Returns sentences that explain its choice at a step. The search yields often, so that the page can redraw. */
  explain(step: number): Generator<void, readonly Phrase[]>
}
