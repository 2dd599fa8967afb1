/** About how much memory a step holds besides its parameters. */
const stepBytes = 400
export const redoBytesMax: number = 128 * 2 ** 20

/** A point in a `RedoLog`, to which `rewind` returns. */
export interface RedoMark {
  readonly steps: number
  readonly bytes: number
}

/**
 * The steps of the open SQLite transaction, as functions that repeat them. One transaction contains many commands. After
 * some errors, even in a query, SQLite rolls back all of it, and `Connection` then repeats the steps to bring those back.
 */
export class RedoLog {
  private steps: (() => void)[] = []
  private bytes = 0

  /** False once the transaction is too large to be kept in memory. Steps are missing then, so it cannot be repeated. */
  get isComplete(): boolean {
    return this.bytes <= redoBytesMax
  }

  /** `bytes` is the size of the parameters that the step keeps in memory. */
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

  clear(): void {
    this.steps = []
    this.bytes = 0
  }

  repeat(): void {
    for (const step of this.steps) step()
  }
}
