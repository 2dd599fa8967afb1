/** The store has no clock, so it estimates time by counting work. These are the costs, in units of about 50 ns. */
export const costs = {
  /** Reading one change from the history. */
  change: 1,
  /** Evaluating one comparison. */
  comparison: 1,
  /** Visiting one key. */
  key: 2,
  /** Building one key-value pair for a response. */
  pair: 12,
  byteCompared: 0.03,
  byteCopied: 0.03,
} as const

/** The work that fills one step, in the units of `costs`. It takes about a millisecond. */
const workPerStep = 16_384

/**
 * Divides a long request into steps, between which it yields so that other work can run. All parts of one request
 * share one `Pace`, so that many short parts add up to a step.
 */
export class Pace {
  private workLeft = workPerStep

  /** Counts work toward the current step. Returns true if the step has room for more, and false once it is full. */
  spend(work: number): boolean {
    this.workLeft -= work
    return this.workLeft > 0
  }

  /** If the current step is full, starts the next one and returns true. The caller must then yield. */
  endsStep(): boolean {
    if (this.workLeft > 0) return false

    this.workLeft = workPerStep
    return true
  }
}
