import type { DatabaseSync } from 'node:sqlite'
import { nodeSqlite } from './node-sqlite.ts'
import { firstWordOf, leadingTokensOf, type Access } from './sql-rules.ts'

/** Matches the tokens of `PRAGMA foreign_key_check`, `PRAGMA foreign_keys = …` and `PRAGMA defer_foreign_keys = …`. */
const pragma =
  /^PRAGMA (?:FOREIGN_KEY_CHECK|(?:DEFER_)?FOREIGN_KEYS [=(] (?:(?<off>OFF|FALSE|NO|0)|ON|TRUE|YES|1)(?: \))?)$/

/**
 * Handles foreign keys during one migration. To rebuild a table, tools write `PRAGMA foreign_keys = OFF`, which SQLite
 * ignores inside a transaction, and a migration shares its transaction with commands. So the pragma is emulated:
 * violations are deferred to the end of the migration, and DROP TABLE does not see the rows that refer to the table.
 *
 * Both last beyond `PRAGMA foreign_keys = ON`, because drizzle-kit writes that after the first of several rebuilds.
 *
 * `Connection` offers each statement to `runPragma`. Any other it prepares, with its authorizer calling `hides`, and
 * runs between `beforeStatement` and `afterStatement`. It calls `resume` at the end.
 */
export class MigrationForeignKeys {
  private readonly db: DatabaseSync
  /**
   * Whether the migration has deferred or bypassed SQLite's checks at any point. They may then have missed a violation,
   * so `checkForeignKeys` must run at the end.
   */
  isSuspended = false
  /** Whether the migration has switched foreign keys off, and not on again. */
  private isOff = false
  /** Whether the current statement is a DROP TABLE from which the referring rows are hidden. */
  private isDropping = false
  /** SQLite's count of changed rows before the current statement. */
  private changesBefore = 0

  constructor(db: DatabaseSync) {
    this.db = db
  }

  /** Runs the first statement if it is a pragma for foreign keys. Returns its length, or else 0. */
  runPragma(sql: string): number {
    if (firstWordOf(sql) !== 'PRAGMA') return 0

    const { tokens, length } = leadingTokensOf(sql)
    const found = pragma.exec(tokens.join(' '))?.groups
    if (found === undefined) return 0

    if (tokens[1] === 'FOREIGN_KEYS') this.isOff = found['off'] !== undefined
    this.isSuspended = true
    this.db.exec('PRAGMA defer_foreign_keys = ON')
    return length
  }

  /**
   * Returns true if the authorizer must replace this column with NULL, which matches no key. DROP TABLE then finds no
   * rows to which it would apply ON DELETE actions. `cascading` lists the tables that have such actions.
   */
  hides({ action, first: table }: Access, cascading: ReadonlySet<string>): boolean {
    const { SQLITE_DROP_TABLE, SQLITE_READ } = nodeSqlite().constants
    // The authorizer reports DROP TABLE before the reads that it causes, so this turns hiding on for the statement.
    if (action === SQLITE_DROP_TABLE && (this.isSuspended || cascading.has(table))) {
      this.isDropping = true
      this.isSuspended = true
    }

    return this.isDropping && action === SQLITE_READ && !table.startsWith('sqlite_')
  }

  /**
   * Throws if the prepared statement would run an ON DELETE or ON UPDATE action while foreign keys are switched off.
   */
  beforeStatement(sql: string): void {
    this.changesBefore = this.count('total_changes()')
    if (!this.isOff) return

    const mayWriteRows = /^(INSERT|REPLACE|UPDATE|DELETE|WITH)$/.test(firstWordOf(sql) ?? '')
    if (!mayWriteRows) return

    // SQLite compiles an action to a subprogram that, unlike a trigger, may call itself. Operand P5 is 0 for those.
    const steps = this.db.prepare(`EXPLAIN ${sql.slice(leadingTokensOf(sql).start)}`).all()
    const runsAction = steps.some(({ opcode, p5 }) => opcode === 'Program' && p5 === 0)
    if (runsAction)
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
    // `changes()` counts only the dropped table's own rows, and `total_changes()` also those of other tables.
    if (this.isDropping && this.count('total_changes() - changes()') > this.changesBefore)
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

/** Throws if a row refers to one that does not exist. */
export function checkForeignKeys(db: DatabaseSync): void {
  const found = db.prepare('SELECT "table", parent FROM pragma_foreign_key_check').get()
  if (found === undefined) return

  const { table, parent } = found
  throw new Error(
    `FOREIGN KEY constraint failed: a row of ${String(table)} refers to a missing row of ${String(parent)}`,
  )
}
