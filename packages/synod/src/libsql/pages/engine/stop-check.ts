import { resultCode, SqliteError, type CApi, type Pointer } from './c-api.ts'

/** `count(*)` and DROP TABLE read a whole table in one instruction, so a statement is also checked after this many reads. */
const readsPerCheck = 16

/**
 * Decides when the running statement may be stopped. It does that by an error from a callback. The flag of
 * `sqlite3_interrupt` would stay set for as long as R*Tree has a blob open, and then fail even a ROLLBACK.
 */
export class StopCheck {
  /** See `Engine`. */
  mustStop: (() => boolean) | undefined
  private readonly c: CApi
  /** The statement that is running, or 0 if none may be stopped. */
  private statement: Pointer = 0
  private isReadOnly = false
  private hasStopped = false
  private reads = 0

  constructor(c: CApi) {
    this.c = c
  }

  /** Calls `run`, which steps through the statement. */
  during(statement: Pointer, run: () => void): void {
    const { c } = this
    if (this.mustStop === undefined) return run()

    // COMMIT and the other statements for transactions count as read-only, and have no columns. They are never stopped.
    this.isReadOnly = c.sqlite3_stmt_readonly(statement) !== 0
    const isControl = this.isReadOnly && c.sqlite3_column_count(statement) === 0
    this.statement = isControl ? 0 : statement
    this.reads = 0
    this.hasStopped = false
    try {
      run()
    } finally {
      this.statement = 0
    }
  }

  /** Throws if the statement must stop. SQLite's progress handler calls it. */
  check(): void {
    // SQLite also calls that handler once a statement has ended, and perhaps committed. It does so too while it loads the
    // schema before a statement, and would then go on without the statistics.
    if (this.statement === 0 || this.c.sqlite3_stmt_busy(this.statement) === 0) return

    // SQLite ignores some errors of its inner statements, so the decision is repeated.
    this.hasStopped ||= this.mustStop?.() === true
    if (this.hasStopped) throw new SqliteError('interrupted', resultCode.interrupt)
  }

  /** Like `check`, before each read of a page. */
  checkBeforeRead(): void {
    // The rollback of a write may read too. An integrity check, however, would note one error and go on to its end.
    const isDue = this.hasStopped ? this.isReadOnly : ++this.reads >= readsPerCheck
    if (!isDue) return

    this.reads = 0
    this.check()
  }
}
