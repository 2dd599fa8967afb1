/**
 * Turns a script into one transaction. Migration tools and SQLite's shell write their own BEGIN and COMMIT, and switch
 * foreign keys off and on, which SQLite ignores inside a transaction. Those statements are interpreted here.
 *
 * @module
 */
import { isError, messageOf } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import { validPragmaOf, verbOf, type Pragma } from '../statements/statement-kind.ts'
import { splitStatements } from '../statements/split-statements.ts'
import { beginsWith, scanTokens, tokensOf } from '../statements/sql-tokens.ts'
import { isOn } from '../statements/pragma-values.ts'

export interface ScriptStatement {
  readonly sql: string
  /** Its position in the script, from 1. */
  readonly number: number
}

export interface ScriptPlan {
  /** The statements that must run. */
  readonly statements: readonly ScriptStatement[]
  /** Whether the script has a pragma that switches foreign keys on or off. */
  readonly setsKeys: boolean
  /**
   * The first statement that needs foreign keys off. They are then off for all statements. It is a pragma, or on a
   * connection that begins without them, a statement that may change rows.
   */
  readonly keysOff: ScriptStatement | undefined
  /** With `keysOff`: the first statement that may change rows at a place where the script has foreign keys on. */
  readonly expectsKeys: ScriptStatement | undefined
}

/** An error shows this many characters of its statement. */
const shownLength = 80

/** Throws if the script cannot be one transaction. `beginsWithKeys` is its connection's `PRAGMA foreign_keys`. */
export function planOf(script: string, beginsWithKeys = true): ScriptPlan {
  refuseDownMigration(script)
  const all = splitStatements(script).map((sql, at) => ({ sql, number: at + 1 }))

  const plan = withKeysInterpreted(withoutOwnTransactions(all), beginsWithKeys)
  if (plan.statements.length === 0) throw new Error('the SQL contains no statement')
  return plan
}

/** goose, sql-migrate and dbmate keep a migration and its reversal in one file, separated by such a comment. */
const downMarker = /--[ \t]*(?:\+goose[ \t]+down|\+migrate[ \t]+down|migrate:down)\b/gi

function refuseDownMigration(script: string): void {
  const markers = script.matchAll(downMarker)
  let marker = markers.next().value

  for (const { start, end } of scanTokens(script)) {
    if (marker === undefined) return
    if (marker.index < start)
      throw new Error(`the statements after "${marker[0]}" would undo the migration: pass only the part before them`)

    // This one is part of a text.
    while (marker !== undefined && marker.index < end) marker = markers.next().value
  }
}

/** Removes each BEGIN with its COMMIT. */
function withoutOwnTransactions(statements: readonly ScriptStatement[]): ScriptStatement[] {
  const others: ScriptStatement[] = []
  let openBegin: ScriptStatement | undefined

  for (const statement of statements) {
    const words = /^(?:begin|commit|end)\b/i.test(statement.sql) ? tokensOf(statement.sql).join(' ') : ''
    const begins = /^BEGIN( DEFERRED| IMMEDIATE| EXCLUSIVE)?( TRANSACTION)?( ;)?$/.test(words)
    const commits = /^(COMMIT|END)( TRANSACTION)?( ;)?$/.test(words)

    if (begins && openBegin === undefined) openBegin = statement
    else if (commits && openBegin !== undefined) openBegin = undefined
    else others.push(statement)
  }

  if (openBegin === undefined) return others
  const problem = 'this transaction has no COMMIT: check that the SQL is complete. To roll back, use --dry-run'
  throw withPlace(new Error(problem), openBegin)
}

function withKeysInterpreted(all: readonly ScriptStatement[], beginsWithKeys: boolean): ScriptPlan {
  const statements: ScriptStatement[] = []
  let hasKeys = beginsWithKeys
  let keysOff: ScriptStatement | undefined
  let expectsKeys: ScriptStatement | undefined
  /** A pragma that has switched them off after the latest statement. */
  let unusedOff: ScriptStatement | undefined

  for (const statement of all) {
    const pragma = pragmaOf(statement)

    if (pragma?.name === 'foreign_keys' && pragma.value !== undefined) {
      hasKeys = isOn(pragma.value)
      unusedOff = hasKeys ? undefined : statement
      continue
    }

    statements.push(statement)
    keysOff ??= unusedOff
    unusedOff = undefined
    if (!mayChangeRows(statement)) continue

    if (hasKeys) expectsKeys ??= statement
    else keysOff ??= statement
  }

  if (unusedOff !== undefined) {
    const problem = 'this pragma lasts only for one call: put the statements that need it after it, in the same SQL'
    throw withPlace(new Error(problem), unusedOff)
  }
  return { statements, setsKeys: statements.length < all.length, keysOff, expectsKeys: keysOff && expectsKeys }
}

function mayChangeRows({ sql }: ScriptStatement): boolean {
  const verb = verbOf(scanTokens(sql))
  return verb !== 'CREATE' && verb !== 'PRAGMA'
}

/** Returns undefined for any other statement. Throws for a malformed pragma, because SQLite may never see it. */
export function pragmaOf(statement: ScriptStatement): Pragma | undefined {
  if (!beginsWith(statement.sql, 'pragma')) return undefined

  const pragma = validPragmaOf(statement.sql)
  if (pragma !== undefined) return pragma

  const problem = 'this pragma has a syntax error, or names an unknown database: check that it ends with a semicolon'
  throw withPlace(new Error(problem), statement)
}

/** Adds the statement to an error's message. */
export function withPlace(error: unknown, { sql, number }: ScriptStatement): unknown {
  if (error instanceof StorageFailure || !isError(error)) return error

  const line = sql.replaceAll(/\s+/g, ' ')
  const shown = line.length > shownLength ? `${line.slice(0, shownLength).toWellFormed()}…` : line
  return new Error(`${messageOf(error)}\nin statement ${number}: ${shown}`)
}
