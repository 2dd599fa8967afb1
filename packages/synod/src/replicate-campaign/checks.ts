import { Violation, type CoverageGoal, type Guarantee } from './guarantees.ts'

/** Makes the checks of one run, and records what the run has covered. */
export class Checks {
  readonly inForce: Set<Guarantee> = new Set()
  /** How often each coverage goal was reached. */
  readonly counts: Map<CoverageGoal, number> = new Map()

  /** Marks the guarantee as in force, and throws a `Violation` unless it `holds`. */
  demand(guarantee: Guarantee, holds: boolean, details: () => string): void {
    this.inForce.add(guarantee)
    if (!holds) throw new Violation(guarantee, details())
  }

  count(goal: CoverageGoal): void {
    this.counts.set(goal, (this.counts.get(goal) ?? 0) + 1)
  }
}
