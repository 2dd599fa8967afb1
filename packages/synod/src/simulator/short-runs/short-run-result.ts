import type { Plan } from '../plan/plan.ts'

/** The result of a short run. */
export interface ShortRun {
  /** The number of events that were simulated. */
  readonly events: number
  /** If the run has violated an invariant, the plan that repeats it. */
  readonly failedPlan: Plan | undefined
}
