/** About how much memory a step holds besides its parameters. */
const stepBytes = 400
/** The log stops keeping steps when they would hold more memory than this. */
export const redoBytesMax: number = 128 * 2 ** 20

/** A point in a `RedoLog`, to which `rewind` returns. */
export interface RedoMark {
  readonly steps: number
  readonly bytes: number
}

/**
 * The steps of the open SQLite transaction, each as a function that repeats it.
 *
 * One transaction contains many commands. After some errors, even in a query, SQLite rolls back the whole transaction,
 * including commands that had succeeded. Repeating the steps brings those commands back.
 */
export class RedoLog {
  private steps: (() => void)[] = []
  /** The estimated memory of all steps that were added, including those that did not fit. */
  private bytes = 0

  /** False once the transaction is too large to be kept in memory. Steps are missing then, so it cannot be repeated. */
  get isComplete(): boolean {
    return this.bytes <= redoBytesMax
  }

  /** Adds a step, unless the log is full. `bytes` is the size of the parameters that the step keeps in memory. */
  add(step: () => void, bytes = 0): void {
    this.bytes += stepBytes + bytes
    if (this.isComplete) this.steps.push(step)
  }

  mark(): RedoMark {
    return { steps: this.steps.length, bytes: this.bytes }
  }

  /** Forgets the steps since the mark. */
  rewind({ steps, bytes }: RedoMark): void {
    this.steps.length = steps
    this.bytes = bytes
  }

  stepsBetween(start: RedoMark, end: RedoMark): (() => void)[] {
    return this.steps.slice(start.steps, end.steps)
  }

  /** Puts back the steps up to `end`, which `rewind` has removed. */
  restore(steps: readonly (() => void)[], end: RedoMark): void {
    for (const step of steps) this.steps.push(step)
    this.bytes = end.bytes
  }

  clear(): void {
    this.steps = []
    this.bytes = 0
  }

  /** Runs all steps again, in order. */
  repeat(): void {
    for (const step of this.steps) step()
  }
}
