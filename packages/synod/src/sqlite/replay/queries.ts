/**
 * Runs the statements that change nothing, inside a transaction or outside of one, and describes failures.
 *
 * @module
 */
import { isError, messageOf } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import { codeOf, isStackOverflow } from '../node-sqlite.ts'
import type { Inputs } from '../commands/statements/functions.ts'
import type { SqlArguments, SqlFailure, SqlResult } from '../interactive/contract.ts'
import type { ReplayConnection, Statement } from './replay-connection.ts'
import { slotValuesOf } from '../interactive/parameters.ts'
import { ignorePragma, isNativePragma, noResult, settingOf } from '../interactive/pragmas.ts'
import { timeZoneAdvice } from './rules.ts'
import type { Pragma } from '../interactive/statement-kind.ts'

/** SQLITE_ERROR, the code of everything that Synod refuses. */
const genericCode = 1

/** Runs a statement for which `isReadOnly` is true. */
export function runQuery(
  connection: ReplayConnection,
  statement: Statement,
  given: SqlArguments,
  inputs: Inputs,
): SqlResult {
  const { kind, pragma } = statement
  if (kind === 'none') return noResult
  if (pragma !== undefined && (pragma.name === 'table_list' || !isNativePragma(pragma))) {
    connection.checkSyntax(statement)
    return pragma.name === 'table_list' ? listTables(connection, pragma, inputs) : reportSetting(connection, pragma)
  }

  const values = slotValuesOf(statement.slots, given)
  const result = connection.read(statement, inputs, (plan) => plan.run(statement, values))
  // A pragma about a table that does not exist may have no columns. It has changed no rows either.
  return result.columns.length === 0 ? noResult : result
}

function listTables(connection: ReplayConnection, { schema, value }: Pragma, inputs: Inputs): SqlResult {
  const query = connection.parse(
    'SELECT * FROM pragma_table_list WHERE schema = coalesce(?, schema) AND name = coalesce(?, name) COLLATE NOCASE',
  )
  return runQuery(connection, query, [schema ?? null, value ?? null], inputs)
}

function reportSetting(connection: ReplayConnection, pragma: Pragma): SqlResult {
  const { name, value } = pragma
  if (name === 'user_version') return settingOf(name, BigInt(connection.userVersion()))
  if (name === 'defer_foreign_keys') return settingOf(name, 0n)
  if (name === 'foreign_keys') return value === undefined ? settingOf(name, 1n) : noResult
  return ignorePragma(pragma)
}

/** Throws for a statement that asks about the previous write, if its transaction has had none. */
export function refuseCounters({ readsCounters }: Statement): void {
  if (!readsCounters) return

  throw new Error(
    'last_insert_rowid() and changes() work only after a write in the same transaction or batch, because all clients ' +
      "share a member's connection: read `lastInsertRowid` and `rowsAffected` from the write's result, or use RETURNING",
  )
}

/** Describes why a statement has failed. If it is not the statement's fault, this throws the error again. */
export function failureOf(error: unknown, endsTransaction = false): SqlFailure {
  if (error instanceof StorageFailure || isStackOverflow(error)) throw error

  const causeCode = isError(error) ? codeOf(error.cause) : 0
  const code = codeOf(error) || causeCode || genericCode
  return { type: 'failure', message: withAdvice(messageOf(error)), code, endsTransaction }
}

function withAdvice(message: string): string {
  return message.endsWith('different time zones') ? message + timeZoneAdvice : message
}
