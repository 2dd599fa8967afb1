import type { Eventual } from '../../platform/eventual.ts'
import type { NodeId } from '../../core/index.ts'

/**
 * Runs one member's transactions and reads, in the order of their calls. `State` is what a read sees, and `Change` is
 * the storage's object through which a transaction reads and writes. Work on a change may return a promise, but only to
 * wait for that change.
 *
 * A call fails with `Rejected` if nothing of it was applied, and with `Unknown` if it may have been.
 */
export interface TransactionSource<State, Change> {
  /** Returns the result of `select`, or throws its error. It may be called again, and only one of its calls counts. */
  read<Result>(select: (state: State) => Result): Promise<Result>
  /**
   * Runs `work` as one transaction, and returns its result once that is committed. If `work` throws, its changes are
   * undone, and the call throws that error. `work` may be called again, and only one of its calls counts.
   */
  write<Result>(work: (change: Change) => Eventual<Result>, options?: WriteOptions<State, Change>): Promise<Result>
  /** Waits for the write lock. If the transaction reaches its time limit, the log shows the stack of `origin`. */
  begin(origin: Error): Promise<OpenTransaction<Change>>
}

export interface WriteOptions<State, Change> {
  /** Waits for the write lock even for the first attempt, which makes a second one rare. */
  readonly needsLock?: boolean
  /** Without one, the write is `short`. */
  readonly plan?: WritePlan<State>
  readonly groupable?: Groupable<State, Change>
}

/**
 * | Kind | Where the write runs |
 * |---|---|
 * | `portable` | On its member's thread, or on the leader's |
 * | `short` | On its member's thread |
 * | `slow` | On another thread of its member, under the write lock |
 */
export type WriteKind = 'portable' | 'short' | 'slow'

export interface WritePlan<State> {
  /** Called when it is the write's turn, or nearly. */
  assess(state: State): WriteKind
  /** Needed for the kind `portable`. */
  readonly portable?: Portable
}

/** Describes a write to the leader's `GuestWrites`. All descriptions are plain JSON values. */
export interface Portable {
  /** Writes with the same key belong to one connection. */
  readonly key: unknown
  describeConnection(): unknown
  describeWrite(): unknown
  /** Called as soon as the leader's run is applied. It updates the connection, and returns the write's result. */
  conclude(answer: unknown): unknown
}

/** On the leader: turns the descriptions of one connection and its writes into work. Throws if they are malformed. */
export type GuestWrites<State, Change> = (
  origin: NodeId,
  connection: unknown,
  writes: readonly unknown[],
) => readonly GuestWrite<State, Change>[]

/** If one of these methods throws, the write goes back to its own member. */
export interface GuestWrite<State, Change> {
  assess(state: State): WriteKind
  /** The function that this returns is called once the change is finished, and gives the argument of `conclude`. */
  work(change: Change): () => unknown
}

/** Allows a write to be committed together with its neighbors, if the storage replicates pages. */
export interface Groupable<State, Change> {
  /** Only writes with the same key are grouped. */
  readonly key: unknown
  /** Describes this write to the methods below. */
  readonly item: unknown
  /** Is called in place of the writes' own functions. It must do what those would, and returns the result of each. */
  runAll(change: Change, items: readonly unknown[]): Eventual<readonly unknown[]>
  /** Returns the plan for `runAll`. More items may be added to the array until the group begins. */
  planAll(items: readonly unknown[]): WritePlan<State>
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
  perform<Result>(step: (change: Change) => Eventual<Result>): Promise<Result>
  commit(): Promise<void>
  /** Undoes the changes. Throws `Rejected` if the results that the program has seen cannot be confirmed. */
  rollback(): Promise<void>
  /** Undoes the changes at once, and confirms nothing. It has no effect after `commit` or `rollback`. */
  abandon(): void
}
