/**
 * Runs the statements of `synod replicate sql --write`.
 *
 * @module
 */
import { andThen, inSequence, orElse, type Eventual } from '../../platform/eventual.ts'
import { dryRunCode, type WriteRequest, type WriteResult } from '../../replicate/admin/sql-access.ts'
import type { SqlValue } from '../database.ts'
import { kindOf, verbOf } from '../statements/statement-kind.ts'
import { scanTokens } from '../statements/sql-tokens.ts'
import { rowidCheckOf } from './rowid-check.ts'
import { planOf, pragmaOf, withPlace, type ScriptPlan, type ScriptStatement } from './script-plan.ts'
import { checkStatement, refuseRecursion } from './write-checks.ts'

/** An open transaction. */
export interface ScriptTarget {
  /** Runs one statement, and returns the number of rows that it has changed. */
  execute(sql: string): Eventual<number>
  /** Throws if the transaction could not be committed. */
  finish(): Eventual<void>
}

/** What to do about a violation that `PRAGMA foreign_key_check` has found. */
export const violationAdvice = 'correct the statements or the rows'

/** The same for one after a statement that `ScriptPlan.expectsKeys`. */
export const expectedKeysAdvice: string =
  'foreign keys are off for all statements, although this one expects them. Run a DELETE or an UPDATE that needs ' +
  'them in a call of its own. To accept the violation, keep them off from the first statement to the last'

/** Returns the first row of a query in the transaction. */
export type SelectRow = (sql: string, values?: readonly SqlValue[]) => Eventual<readonly SqlValue[] | undefined>

/**
 * Runs a script in a transaction of a `sqlite()` machine. Throws if that must be rolled back, as it is at the end of a
 * dry run.
 */
export function runScript({ sql, isDryRun }: WriteRequest, target: ScriptTarget): Eventual<WriteResult> {
  const plan = planOf(sql)
  refuseKeysOff(plan)

  // A command cannot defer its foreign keys. Checking them after each statement is only stricter.
  const statements = plan.statements.filter((statement) => pragmaOf(statement)?.name !== 'defer_foreign_keys')
  return new ScriptRun({ ...plan, statements }, isDryRun, target, undefined).run()
}

function refuseKeysOff({ keysOff }: ScriptPlan): void {
  if (keysOff === undefined) return

  const problem = 'only `synod/libsql` can switch foreign keys off here'
  const danger = 'with them on, a DROP TABLE deletes the rows that refer to the table'
  const advice = "add the statements, with this pragma, to the machine's `migrations`"
  throw withPlace(new Error(`${problem}, and ${danger}: ${advice}`), keysOff)
}

/** One attempt to run a script. */
export class ScriptRun {
  private readonly plan: ScriptPlan
  private readonly isDryRun: boolean
  private readonly target: ScriptTarget
  /** Undefined without pages. */
  private readonly selectRow: SelectRow | undefined
  private changes = 0
  private indirectChanges = 0
  /** SQLite's `total_changes()` after the latest statement. */
  private totalChanges = 0

  constructor(plan: ScriptPlan, isDryRun: boolean, target: ScriptTarget, selectRow: SelectRow | undefined) {
    this.plan = plan
    this.isDryRun = isDryRun
    this.target = target
    this.selectRow = selectRow
  }

  run(): Eventual<WriteResult> {
    const running = inSequence(this.plan.statements, (statement) => inPlace(statement, () => this.runOne(statement)))
    const checkingKeys = andThen(running, () => this.checkExpectedKeys())
    const checkingRowids = andThen(checkingKeys, () => this.checkRowids())
    return andThen(checkingRowids, () => this.conclude())
  }

  private runOne(statement: ScriptStatement): Eventual<void> {
    const { selectRow } = this
    const { sql } = statement

    // Nobody would see the rows of this pragma, so a violation fails the script.
    const pragma = pragmaOf(statement)
    if (pragma?.name === 'foreign_key_check' && selectRow !== undefined)
      return refuseViolation(selectRow, pragma.value, violationAdvice)

    const tokens = [...scanTokens(sql)]
    const verb = verbOf(tokens)
    checkStatement(sql, tokens)

    const canBeStopped = selectRow !== undefined
    if (!canBeStopped) refuseRecursion(tokens)

    return andThen(this.target.execute(sql), (changed) => {
      const isWrite = kindOf(verb) === 'write'
      if (isWrite) this.changes += changed
      return this.countIndirectChanges(isWrite)
    })
  }

  /** SQLite's total includes the work of foreign keys and triggers, and `changes()` does not. */
  private countIndirectChanges(mayHaveAny: boolean): Eventual<void> {
    if (!this.isDryRun || this.selectRow === undefined) return undefined

    return andThen(this.selectRow('SELECT total_changes(), changes()'), (row) => {
      const total = Number(row?.[0])
      const added = total - this.totalChanges
      this.totalChanges = total

      if (mayHaveAny && added > 0) this.indirectChanges += added - Number(row?.[1])
    })
  }

  /** A statement that has run without the keys that it expects must not leave what those would have prevented. */
  private checkExpectedKeys(): Eventual<void> {
    const { selectRow } = this
    const { expectsKeys } = this.plan
    if (expectsKeys === undefined || selectRow === undefined) return undefined

    return inPlace(expectsKeys, () => refuseViolation(selectRow, undefined, expectedKeysAdvice))
  }

  /** Without pages, no statement can write to a shadow table. */
  private checkRowids(): Eventual<void> {
    const query = rowidCheckOf(this.plan)
    if (query === undefined || this.selectRow === undefined) return undefined

    return andThen(this.selectRow(query), (row) => {
      if (row !== undefined) throw new Error(String(row[0]))
    })
  }

  private conclude(): Eventual<WriteResult> {
    const { plan, changes, indirectChanges } = this
    const result: WriteResult = {
      statements: plan.statements.length,
      changes,
      ...(indirectChanges > 0 && { indirectChanges }),
      ...(plan.keysOff !== undefined && { foreignKeys: false }),
    }
    if (!this.isDryRun) return result

    return andThen(this.target.finish(), () => {
      throw Object.assign(new Error('the dry run has ended'), { code: dryRunCode, data: result })
    })
  }
}

function inPlace(statement: ScriptStatement, work: () => Eventual<void>): Eventual<void> {
  return orElse(work, (error) => {
    throw withPlace(error, statement)
  })
}

/** Checks the foreign keys of one table, or of all. */
function refuseViolation(selectRow: SelectRow, table: string | undefined, advice: string): Eventual<void> {
  const query = `SELECT "table", parent FROM pragma_foreign_key_check${table === undefined ? '' : '(?)'} LIMIT 1`

  return andThen(selectRow(query, table === undefined ? [] : [table]), (violation) => {
    if (violation === undefined) return

    const [child, parent] = violation.map(String)
    throw new Error(`a row of ${child} would refer to a row that ${parent} lacks: ${advice}`)
  })
}
