/** What SQLite remembers for a connection from one transaction to the next, as far as Synod can restore it. */
export interface SessionState {
  /** For each setting that differs from its default, the pragma that has set it. */
  readonly settings: ReadonlyMap<string, string>
  readonly lastInsertRowid: bigint
  /** The result of `changes()`. */
  readonly changes: bigint
}

/** A temporary table, view, index or trigger. Its names are in lower case. */
export interface TemporaryObject {
  readonly name: string
  /** Only for a trigger: the table on which it fires. */
  readonly table: string | undefined
}

export const initialSessionState: SessionState = { settings: new Map(), lastInsertRowid: 0n, changes: 0n }

/**
 * Stands for one client's connection to the database. It outlasts SQLite's own connection, which the storage may have to
 * open again, as after a snapshot. Only the storage changes it, except for `isClosed`.
 */
export class SqlSession {
  /** As of the client's last transaction, even if that is not replicated yet. */
  state: SessionState = initialSessionState
  /** How many transactions have begun, and the position of the one that has run last. */
  transactions = 0
  lastPosition = 0
  temporaryObjects: readonly TemporaryObject[] = []
  /** The temporary objects that went with an earlier connection, and that the program may still rely on. */
  lostObjects: readonly TemporaryObject[] = []
  /** Once this is set, the storage closes the connection when it is next idle. */
  isClosed = false
}
