import type { Eventual } from '../../platform/eventual.ts'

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
  begin(origin: Error): Promise<WriteTransaction<Change>>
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
 * | `portableSlow` | The same. If it has recently been quick, that may also be another thread of the leader. |
 *
 * A write that proves too slow for its member's thread starts again as a `slow` one.
 */
export type WriteKind = 'portable' | 'short' | 'slow' | 'portableSlow'

export function isSlow(kind: WriteKind | undefined): boolean {
  return kind === 'slow' || kind === 'portableSlow'
}

export function isPortable(kind: WriteKind | undefined): boolean {
  return kind === 'portable' || kind === 'portableSlow'
}

export function writeKindOf(traits: { readonly isSlow: boolean; readonly isPortable: boolean }): WriteKind {
  if (traits.isSlow) return traits.isPortable ? 'portableSlow' : 'slow'
  return traits.isPortable ? 'portable' : 'short'
}

export interface WritePlan<State> {
  /** Called when it is the write's turn, or nearly. */
  assess(state: State): WriteKind
  /** Whether the caller has withdrawn the statement that is running. The write then starts again, and must leave it out. */
  isWithdrawn(): boolean
  /** Only for a group. Returns the item of the write that is running, if any. */
  runningItem?(): unknown
  /** Needed for the portable kinds. */
  readonly portable?: Portable
}

/** Describes a write to the leader's `GuestWrites`. All descriptions are plain JSON values. */
export interface Portable {
  /** Returns the texts of its statements. Writes with the same texts are expected to take about the same time. */
  texts(): readonly string[]
  /** `numberOf` gives each connection a number, which is the same for all writes of one bundle. */
  describe(numberOf: (connection: object) => number, mayBeSlow: boolean): unknown
  /** Called as soon as the leader's run is applied. It updates the connections, and returns the write's result. */
  conclude(answer: unknown): unknown
}

/** On the leader: turns the descriptions of one bundle into work. Throws if they are malformed. */
export type GuestWrites<State, Change> = (descriptions: readonly unknown[]) => readonly GuestWrite<State, Change>[]

/** If one of these methods throws, the write goes back to its own member. */
export interface GuestWrite<State, Change> {
  /** Whether its member has found it too slow for its own thread, but quick of late. Any other slow write goes back. */
  readonly mayBeSlow: boolean
  assess(state: State): WriteKind
  /** The function that this returns is called once the change is finished, and gives the argument of `conclude`. */
  work(change: Change): Eventual<() => unknown>
}

/** Allows a write to be committed together with its neighbors, if the storage replicates pages. */
export interface Groupable<State, Change> {
  /**
   * Short writes of any connections are grouped if they have the same key. It is undefined if the connection is in a state
   * that rules this out. No such write may lead to that state.
   */
  readonly sharedKey: string | undefined
  /** Failing that, writes of one connection are grouped if they have the same key of this kind, even if they are slow. */
  readonly ownKey: object | undefined
  /** How much of a group it takes up. A small statement has 1. */
  readonly weight: number
  /** Describes this write to the methods below. */
  readonly item: unknown
  /** Is called in place of the writes' own functions. It must do what those would, and returns the result of each. */
  runAll(change: Change, items: readonly unknown[]): Eventual<readonly unknown[]>
  /** Returns the plan for `runAll`. More items may be added to the array until the group begins. */
  planAll(items: readonly unknown[]): WritePlan<State>
  /** Makes the item that is running fail in later calls of `runAll`. Returns false if no other would be left. */
  withdrawRunning(items: readonly unknown[], reason: Error): boolean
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

/** A transaction for which other writes have to wait. */
export interface WriteTransaction<Change> extends OpenTransaction<Change> {
  /**
   * Calls the listener if the member gives the transaction up, as at its time limit, although its program has neither
   * ended it nor made a step fail. No waiting write runs before that call.
   */
  whenAborted(listener: () => void): void
}
