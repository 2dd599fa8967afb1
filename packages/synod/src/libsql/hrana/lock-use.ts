/**
 * Tells the messages that may wait for the write lock from those that only read. They have separate budgets.
 *
 * @module
 */
import { isReadOnly } from '../../sqlite/statements/statement-kind.ts'
import { controlOf } from '../client/control.ts'
import { commitOfWholeTransaction } from './batch.ts'
import type { Message, SqlReference, Step } from './requests.ts'
import type { StoredSql } from './stored-sql.ts'

/** `storedSql` has the texts of the stream's earlier messages. */
export function mayWaitForLock({ requests }: Message, storedSql: StoredSql | undefined): boolean {
  const storedHere = new Map<number, string>()

  // A statement whose text is missing fails at once.
  const textOf = (sql: SqlReference): string =>
    typeof sql === 'string' ? sql : (storedHere.get(sql) ?? storedSql?.get(sql) ?? '')

  for (const request of requests) {
    if (request.type === 'store_sql') storedHere.set(request.id, request.sql)

    // A script runs as a write, whatever its statements are.
    if (request.type === 'sequence') return true
    if (request.type === 'execute' && needsLock(textOf(request.statement.sql))) return true
    if (request.type === 'batch' && batchNeedsLock(request.steps, textOf)) return true
  }
  return false
}

/** The BEGIN of a whole transaction does not run, so only the statements inside it count. */
function batchNeedsLock(steps: readonly Step[], textOf: (sql: SqlReference) => string): boolean {
  // A stored text may be named many times.
  const harmless = new Set<SqlReference>()

  return steps.some(({ statement: { sql } }, at) => {
    if (harmless.has(sql)) return false
    if (needsLock(textOf(sql))) return commitOfWholeTransaction(steps, at, textOf) === undefined

    harmless.add(sql)
    return false
  })
}

function needsLock(sql: string): boolean {
  const control = controlOf(sql)
  if (control === undefined) return !isReadOnly(sql)

  const concernsSavepoint = 'name' in control
  return control.type === 'begin' ? !control.isReadOnly : concernsSavepoint
}
