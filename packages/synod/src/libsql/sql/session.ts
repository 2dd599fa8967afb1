import type { ResultLimit } from './result-size.ts'

/** What SQLite remembers for a connection from one transaction to the next, as far as Synod can restore it. */
export interface SessionState {
  /** For each setting that differs from its default, the pragma that has set it. */
  readonly settings: ReadonlyMap<string, string>
  readonly lastInsertRowid: bigint
  /** The result of `changes()`. */
  readonly changes: bigint
  /** The result of `total_changes()`. */
  readonly totalChanges: bigint
}

/** A temporary table, view, index or trigger. Its names are in lower case. */
export interface TemporaryObject {
  /** As in `sqlite_master`. */
  readonly type: string
  readonly name: string
  /** Only for a trigger: the table on which it fires. */
  readonly table: string | undefined
}

/** What a session notes about one transaction, for all its attempts. */
export interface SessionNotes {
  /** The state in which the latest attempt has found the session. */
  stateAtStart?: SessionState | undefined
  /** The state in which that attempt has left it, if it has committed. */
  stateAtEnd?: SessionState | undefined
  /** A session numbers its transactions, in the order of their first attempts. */
  position?: number | undefined
  /** Whether an attempt is applied, or its caller has been told of a failure. It is then not repeated. */
  hasOutcome?: boolean
}

export const initialSessionState: SessionState = {
  settings: new Map(),
  lastInsertRowid: 0n,
  changes: 0n,
  totalChanges: 0n,
}

/**
 * Stands for one client's connection to the database. It outlasts SQLite's own connection, which the storage may have to
 * open again, as after a snapshot.
 */
export class SqlSession {
  /** As of the client's last transaction, even if that is not replicated yet. */
  state: SessionState = initialSessionState
  /** How many transactions have begun, and the position of the one that has run last. */
  private transactions = 0
  private lastPosition = 0
  /** The transactions whose attempts are undone, although `state` still has their counters. The oldest comes first. */
  private undone: SessionNotes[] = []
  temporaryObjects: readonly TemporaryObject[] = []
  /** The temporary objects that went with an earlier connection, and that the program may still rely on. */
  lostObjects: readonly TemporaryObject[] = []
  /** The highest value that `PRAGMA data_version` may have reported. */
  highestDataVersion = 0
  /** Once this is set, the storage closes the session's own connection, if it has one, when that is next idle. */
  isClosed = false
  /** A query beyond this limit fails, and a write ends its transaction. */
  resultLimit: ResultLimit | undefined
  /**
   * Whether the storage refuses even a query that writes, as one with FTS4's `optimize` does. If it has threads, only
   * those prepare and run the session's statements.
   */
  isReadOnly = false

  /** Whether it has nothing but its counters, so that its writes can share a transaction with those of other sessions. */
  get isPlain(): boolean {
    return this.state.settings.size === 0 && this.temporaryObjects.length === 0 && !this.isReadOnly
  }

  /** Called when a transaction begins. One that is repeated must not see what its earlier attempt has left here. */
  rewind(context: SessionNotes): void {
    context.position ??= ++this.transactions
    this.state = this.stateBefore(context)

    context.stateAtStart = this.state
    context.stateAtEnd = undefined
    this.lastPosition = context.position
    this.undone = []
  }

  /** Called when an attempt is given up. It may yet be applied, so `state` stays as it is. */
  noteUndone(context: SessionNotes): void {
    this.undone.push(context)
  }

  /** The oldest transaction that waits to be repeated, and has left its counters in `state`. */
  get firstUndone(): SessionNotes | undefined {
    return this.undone.find(({ hasOutcome }) => hasOutcome !== true)
  }

  /** Returns the state without what this transaction and the later ones have left, if they have run. */
  stateBefore({ position = Infinity, stateAtStart }: SessionNotes): SessionState {
    // If an earlier transaction was repeated since, the session continues from that one.
    const isAhead = this.lastPosition >= position
    return isAhead ? (stateAtStart ?? this.state) : this.state
  }

  /** Called when an attempt commits. Returns the state for `confirm`. */
  finish(context: SessionNotes): SessionState {
    context.stateAtEnd = this.state
    return this.state
  }

  /** Called when an attempt is applied. It may have seemed lost, so that this transaction or an earlier one has run again. */
  confirm(context: SessionNotes, state: SessionState): void {
    const isContinued = context.stateAtEnd === state && this.lastPosition >= (context.position ?? 0)
    if (!isContinued) this.follow(context, state)

    context.hasOutcome = true
  }

  /** Lets the session continue from the state that a transaction has left, for example on another member. */
  follow(context: SessionNotes, state: SessionState): void {
    this.rewind(context)
    this.state = state
  }
}
