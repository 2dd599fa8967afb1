/**
 * Runs one member's transactions and reads, in the order of their calls. `State` is what a read sees, and `Change` is
 * the storage's object through which a transaction reads and writes.
 *
 * A call fails with `Rejected` if nothing of it was applied, and with `Unknown` if it may have been.
 */
export interface TransactionSource<State, Change> {
  /** Returns the result of `select`, or throws its error. It may be called again, so it must have no side effects. */
  read<Result>(select: (state: State) => Result): Promise<Result>
  /**
   * Runs `work` as one transaction, and returns its result once that is committed. If `work` throws, its changes are
   * undone, and the call throws that error. `work` may be called again, and only one of its calls counts.
   */
  write<Result>(work: (change: Change) => Result, options?: WriteOptions<Change>): Promise<Result>
  /** Waits for the write lock. If the transaction reaches its time limit, the log shows the stack of `origin`. */
  begin(origin: Error): Promise<OpenTransaction<Change>>
}

export interface WriteOptions<Change> {
  /** Waits for the write lock even for the first attempt, which makes a second one rare. */
  readonly needsLock?: boolean
  readonly groupable?: Groupable<Change>
}

/** Allows a write to be committed together with its neighbors, if the storage replicates pages. */
export interface Groupable<Change> {
  /** Only writes with the same key are grouped. */
  readonly key: unknown
  /** Describes this write to `runAll`. */
  readonly item: unknown
  /** Is called in place of the writes' own functions. It must do what those would, and returns the result of each. */
  runAll(change: Change, items: readonly unknown[]): readonly unknown[]
}

/** A transaction whose program sees the result of each step before it chooses the next. Calls run in order. */
export interface OpenTransaction<Change> {
  /** False once the transaction was aborted, or one of the methods that end it was called. */
  readonly isOpen: boolean
  /**
   * Returns the result of `step`, which must be plain data that nobody modifies. The step may be repeated, and the
   * transaction is aborted if its result is then different. An error of `step` aborts it too. Once it is aborted, every
   * call of `perform` and `commit` throws the reason.
   */
  perform<Result>(step: (change: Change) => Result): Promise<Result>
  commit(): Promise<void>
  /** Undoes the changes. Throws `Rejected` if the results that the program has seen cannot be confirmed. */
  rollback(): Promise<void>
  /** Undoes the changes at once, and confirms nothing. It has no effect after `commit` or `rollback`. */
  abandon(): void
}
