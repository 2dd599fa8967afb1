import { sqliteConstants } from '../node-sqlite.ts'

/**
 * Keeps a COMMIT from failing because of an FTS3 or FTS4 table that no longer exists.
 *
 * When SQLite reloads its schema, it _detaches_ the objects through which it uses virtual tables, and creates new ones.
 * A detached object that has written something still takes part in the COMMIT. There, FTS3 queries its shadow tables to
 * see whether it should merge parts of its index. That fails if the table has since been dropped or renamed, or if its
 * creation was rolled back. Many changes share one transaction, so the failure would stop the member.
 *
 * Merging is optional. So the authorizer makes those queries return no rows, and FTS3 finds nothing to merge.
 */
export class DetachedTables {
  /** Whether this connection has used the index of an FTS3 or FTS4 table. */
  private hasUsedIndex = false
  /** Whether a virtual table may have lost its name in the open transaction. */
  private mayHaveLostName = false
  /** `preparing` lasts from the call of `commit` until the COMMIT statement, and `committing` until the next one. */
  private stage: 'idle' | 'preparing' | 'committing' = 'idle'

  /** If this is true, reload the schema before `commit`. An object that is still attached would keep its empty queries. */
  get mayBreakCommit(): boolean {
    return this.hasUsedIndex && this.mayHaveLostName
  }

  /** Calls `work`, which commits the transaction. */
  commit(work: () => void): void {
    if (!this.mayBreakCommit) return work()

    this.stage = 'preparing'
    try {
      work()
      this.mayHaveLostName = false
    } finally {
      this.stage = 'idle'
    }
  }

  /** Called by the authorizer for each part of every statement, including Synod's own. Returns true to skip it. */
  hides(action: number, name: string | null): boolean {
    const codes = sqliteConstants()

    if (this.stage !== 'idle') {
      if (action === codes.SQLITE_SELECT) return this.stage === 'committing'

      const isCommit = action === codes.SQLITE_TRANSACTION && name === 'COMMIT'
      this.stage = isCommit ? 'committing' : 'preparing'
    }

    const isVirtualDefinition = action === codes.SQLITE_CREATE_VTABLE || action === codes.SQLITE_DROP_VTABLE
    if (isVirtualDefinition || action === codes.SQLITE_ALTER_TABLE) this.mayHaveLostName = true
    if (name?.endsWith('_segdir') === true) this.hasUsedIndex = true
    return false
  }
}
