import type { DatabaseSync, Session } from 'node:sqlite'
import { present } from '../../../core/index.ts'
import { changesIn, type RowChange } from '../changeset.ts'
import { textSummand, treeSummand, type ChangesOf, type Summand } from './shadow-summands.ts'
import { shadowsAmong, tablesOf, type Table } from '../../tables.ts'

/**
 * A running checksum of the virtual tables, which are full-text indexes and R*Trees. Members compare it to detect
 * divergence.
 *
 * Virtual tables cannot have triggers, but they keep their data in ordinary _shadow_ tables. A _session_, from SQLite's
 * session extension, records the changes to one such table. Each new value adds its hash to the 32-bit sum, and each
 * old value subtracts its hash. So the sum depends only on the data, and not on how the changes are split into
 * transactions.
 *
 * The checksum is `sumAtSessionStart` plus the changes that the sessions have recorded. The sessions start over at
 * three points:
 *
 * - `commit` moves their changes into the sum.
 * - `rollback` discards their changes.
 * - Before a migration, `unwatch` moves their changes into the sum. After it, `watch` starts recording again.
 */
export class VirtualChecksum {
  private readonly db: DatabaseSync
  /** The session of each watched shadow table, by the table's name. */
  private readonly sessions = new Map<string, Session>()
  /** One function for each compared shadow table. It computes what that table's recorded changes add to the sum. */
  private summands: Summand[] = []
  private sumAtSessionStart = 0
  /** A rollback returns to this sum. It differs from `sumAtSessionStart` only after a migration in the transaction. */
  private sumAtTransactionStart = 0
  /** Set when a session could not deliver its changes, until `read` has reported that. */
  private hasMissedChanges = false

  constructor(db: DatabaseSync) {
    this.db = db
  }

  /**
   * Returns the checksum of the changes since the database was opened, except those of migrations. Returns null if some
   * changes were missed since the last call.
   */
  read(): number | null {
    const sum = this.sum()
    if (!this.hasMissedChanges) return sum

    this.hasMissedChanges = false
    return null
  }

  private changesOf(table: string): Iterable<RowChange> {
    const session = present(this.sessions.get(table), 'a compared shadow table has a session')
    try {
      return changesIn(session.changeset())
    } catch {
      // This fails if the changeset would exceed 2 GiB. A command that changes that much must not stop every member, so
      // the checksum becomes unknown instead.
      this.hasMissedChanges = true
      return []
    }
  }

  /** Returns the current checksum. `>>> 0` keeps it within 32 bits. */
  private sum(): number {
    const changesOf: ChangesOf = (table) => this.changesOf(table)
    return this.summands.reduce((sum, summand) => (sum + summand(changesOf)) >>> 0, this.sumAtSessionStart)
  }

  /** Starts recording the shadow tables among these, which by default are all tables of the current schema. */
  watch(candidates: readonly Table[] = tablesOf(this.db)): void {
    const shadows = shadowsAmong(candidates)
    // A shadow table of the kind `node` holds an R*Tree's nodes. All other kinds belong to full-text indexes.
    this.summands = shadows.map((shadow) =>
      shadow.kind === 'node' ? treeSummand(this.db, shadow) : textSummand(shadow),
    )

    // An R*Tree keeps its additional columns in a second shadow table, which must be recorded too. `owner` is the name
    // of the virtual table: the R*Tree `places` has the shadow tables `places_node` and `places_rowid`.
    const tables = shadows.flatMap(({ name, owner, kind }) => (kind === 'node' ? [name, `${owner}_rowid`] : name))
    this.restartSessions(tables)
  }

  /** Stops recording before a migration, because a session does not survive a change to its table's definition. */
  unwatch(): void {
    this.sumAtSessionStart = this.sum()
    this.summands = []
    this.restartSessions([])
  }

  /**
   * Called before the transaction is committed. It folds the recorded changes into the sum, which frees their memory.
   */
  commit(): void {
    this.sumAtSessionStart = this.sum()
    this.sumAtTransactionStart = this.sumAtSessionStart
    this.restartSessions([...this.sessions.keys()])
  }

  /** Called after the whole transaction was rolled back. */
  rollback(): void {
    this.sumAtSessionStart = this.sumAtTransactionStart
    this.watch()
  }

  /** Replaces the sessions with new ones for these tables. */
  private restartSessions(tables: readonly string[]): void {
    for (const session of this.sessions.values()) session.close()
    this.sessions.clear()
    for (const table of tables) this.sessions.set(table, this.db.createSession({ table }))
  }
}
