import { Violation, type CoverageGoal, type Guarantee } from './guarantees.ts'

/** Makes the checks of one run, and records what the run has covered. */
export class Checks<Name extends string = Guarantee, Goal extends string = CoverageGoal> {
  readonly inForce: Set<Name> = new Set()
  /** How often each coverage goal was reached. */
  readonly counts: Map<Goal, number> = new Map()

  /** Marks the guarantee as in force, and throws a `Violation` unless it `holds`. */
  demand(guarantee: Name, holds: boolean, details: () => string): void {
    this.inForce.add(guarantee)
    if (!holds) throw new Violation<Name>(guarantee, details())
  }

  count(goal: Goal): void {
    this.counts.set(goal, (this.counts.get(goal) ?? 0) + 1)
  }
}
