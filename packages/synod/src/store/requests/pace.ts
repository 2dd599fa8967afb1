/** The relative costs of reading, in units of about 50 ns. The store has no clock, so it counts work instead. */
export const costs = { change: 1, comparison: 1, key: 2, pair: 12, byteCompared: 0.03, byteCopied: 0.03 } as const

/** The work that fills one step, in the units of `costs`. It takes about a millisecond. */
const workPerStep = 16_384

/**
 * Divides a long request into steps, between which it yields so that other work can run. All parts of one request
 * share one `Pace`, so that many short parts add up to a step.
 */
export class Pace {
  private left = workPerStep

  /** Counts work toward the current step. Returns true if the step has room for more, and false once it is full. */
  spend(work: number): boolean {
    this.left -= work
    return this.left > 0
  }

  /** Returns true if the step is full and the caller must yield. The next step then begins. */
  endsStep(): boolean {
    if (this.left > 0) return false

    this.left = workPerStep
    return true
  }
}
