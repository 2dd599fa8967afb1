import type { DatabaseSync } from 'node:sqlite'
import { validPragmaOf } from '../../statements/statement-kind.ts'
import { sqliteConstants } from '../../node-sqlite.ts'
import type { Access } from './sql-rules.ts'
import { firstWordOf, leadingTokensOf } from '../../statements/sql-tokens.ts'
import { isOn } from '../../statements/pragma-values.ts'

/**
 * Emulates `PRAGMA foreign_keys = OFF` during one migration.
 *
 * Migration tools change a table by rebuilding it: they switch foreign keys off, copy the table, drop the original and
 * rename the copy. But SQLite ignores that pragma inside a transaction, and a migration always runs inside one.
 * Dropping the original would then fail, or delete the rows that refer to it. So this class _suspends_ foreign keys in
 * two ways:
 *
 * - Violations are checked only at the end of the migration.
 * - DROP TABLE does not see the rows that refer to the table, so it runs no ON DELETE actions on them.
 *
 * The caller takes these steps for each statement, and calls `resume` at the end of the migration:
 *
 * 1. It offers the statement to `runPragma`. If that handles the statement, there is nothing more to do.
 * 2. It prepares the statement. SQLite's authorizer, a callback for each table and column used, then calls `hides`.
 * 3. It runs the statement, between `beforeStatement` and `afterStatement`.
 */
export class MigrationForeignKeys {
  private readonly db: DatabaseSync
  /**
   * Set by any pragma for foreign keys, or by dropping a table that has ON DELETE actions pointing at it. SQLite may
   * then miss a violation, so the caller must run `checkForeignKeys` at the end.
   *
   * Not even `PRAGMA foreign_keys = ON` clears it, because the migration tool drizzle-kit writes that pragma after the
   * first of several rebuilds.
   */
  isSuspended = false
  /** Whether the last `PRAGMA foreign_keys` said OFF. This decides only whether `beforeStatement` refuses actions. */
  private isPragmaOff = false
  /** Whether the current statement is a DROP TABLE from which the referring rows are hidden. */
  private isDropping = false
  /** SQLite's count of changed rows before the current statement. */
  private changesBefore = 0

  constructor(db: DatabaseSync) {
    this.db = db
  }

  /** If `sql` begins with a pragma for foreign keys, emulates it, and returns its length. Otherwise returns 0. */
  runPragma(sql: string): number {
    const { name, value } = validPragmaOf(sql) ?? {}
    const isSwitch = value !== undefined && (name === 'foreign_keys' || name === 'defer_foreign_keys')
    if (!isSwitch && name !== 'foreign_key_check') return 0

    if (isSwitch && name === 'foreign_keys') this.isPragmaOff = !isOn(value)

    // Each of the three pragmas begins the suspension, whatever its value.
    this.isSuspended = true
    this.db.exec('PRAGMA defer_foreign_keys = ON')
    return leadingTokensOf(sql).length
  }

  /**
   * Called by the authorizer for each part of a statement that is being prepared. Returns true if this part reads a
   * column that must appear as NULL. NULL matches no key, so DROP TABLE finds no referring rows.
   *
   * `cascading` has the tables that other tables refer to with an ON DELETE action. Dropping one of those suspends
   * foreign keys even without a pragma.
   */
  hides({ action, first: table }: Access, cascading: ReadonlySet<string>): boolean {
    const { SQLITE_DROP_TABLE, SQLITE_READ } = sqliteConstants()
    // The authorizer reports DROP TABLE before the reads that it causes, so this turns hiding on for the statement.
    if (action === SQLITE_DROP_TABLE && (this.isSuspended || cascading.has(table))) {
      this.isDropping = true
      this.isSuspended = true
    }

    return this.isDropping && action === SQLITE_READ && !table.startsWith('sqlite_')
  }

  /**
   * While foreign keys are off, an ON DELETE or ON UPDATE action should not run, but this class can prevent that only
   * for DROP TABLE. So it throws if another statement would run one.
   */
  beforeStatement(sql: string): void {
    this.changesBefore = this.count('total_changes()')
    if (!this.isPragmaOff) return

    const mayWriteRows = /^(INSERT|REPLACE|UPDATE|DELETE|WITH)$/.test(firstWordOf(sql) ?? '')
    if (!mayWriteRows) return

    if (mayRunAction(this.db, sql.slice(leadingTokensOf(sql).start)))
      throw new Error(
        'ON DELETE and ON UPDATE actions can be switched off only for DROP TABLE: rebuild the table, or move this ' +
          `statement after \`PRAGMA foreign_keys = ON\`: ${sql.trim()}`,
      )
  }

  /**
   * Throws if DROP TABLE has changed other tables after all. That would happen if a later SQLite compiled its actions
   * without asking the authorizer.
   */
  afterStatement(): void {
    // `total_changes()` counts the changed rows of all tables since the connection was opened, and `changes()` only
    // those that the statement has removed from the dropped table. If the total has risen from 100 to 110, and
    // `changes()` is 7, then three rows of other tables have changed.
    const hasChangedOtherTables = this.isDropping && this.count('total_changes() - changes()') > this.changesBefore
    if (hasChangedOtherTables)
      throw new Error('with this version of SQLite, DROP TABLE changes the rows that refer to the table')
    this.isDropping = false
  }

  private count(expression: string): number {
    return Number(this.db.prepare(`SELECT ${expression} AS count`).get()?.['count'])
  }

  /** Enforces foreign keys again, and makes SQLite forget the violations that it has counted. */
  resume(): void {
    if (this.isSuspended) this.db.exec('PRAGMA defer_foreign_keys = OFF')
  }
}

/** Whether a statement may run an ON DELETE or ON UPDATE action. No semicolon may precede it. */
export function mayRunAction(db: DatabaseSync, sql: string): boolean {
  // EXPLAIN lists the statement's bytecode. The opcode `Program` calls either a trigger or a foreign key's action. Its
  // operand P5 tells them apart: it is 0 only for an action.
  const steps = db.prepare(`EXPLAIN ${sql}`).all()
  return steps.some(({ opcode, p5 }) => opcode === 'Program' && p5 === 0)
}

/** Throws if a row refers to one that does not exist. */
export function checkForeignKeys(db: DatabaseSync): void {
  const found = db.prepare('SELECT "table", parent FROM pragma_foreign_key_check').get()
  if (found === undefined) return

  const { table, parent } = found
  throw new Error(
    `FOREIGN KEY constraint failed: a row of ${String(table)} refers to a missing row of ${String(parent)}`,
  )
}
