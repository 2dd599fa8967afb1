import { andThen, type Eventual } from '../../platform/eventual.ts'
import type { WriteRequest, WriteResult } from '../../replicate/admin/sql-access.ts'
import { planOf } from '../../sqlite/operator/script-plan.ts'
import { ScriptRun, type ScriptTarget, type SelectRow } from '../../sqlite/operator/write-script.ts'
import { ownContext, SqlError, type SqlArguments, type SqlChange, type SqlResult } from './contract.ts'

/** Runs the statements of `synod replicate sql --write` in a transaction. Throws if that must be rolled back. */
export function runScriptIn(change: SqlChange, request: WriteRequest): Eventual<WriteResult> {
  const plan = planOf(request.sql)

  const context = ownContext(plan.keysOff === undefined)
  const resultOf = (sql: string, values: SqlArguments = []): Eventual<SqlResult> =>
    andThen(change.execute(sql, values, context), (outcome) => {
      if (outcome.type === 'failure') throw new SqlError(outcome)
      return outcome
    })

  const target: ScriptTarget = {
    execute: (sql) => andThen(resultOf(sql), ({ changes }) => changes),
    finish: () => andThen(change.flush?.(), () => change.finish()),
  }
  const selectRow: SelectRow = (sql, values) => andThen(resultOf(sql, values), ({ rows }) => rows[0])
  return new ScriptRun(plan, request.isDryRun, target, selectRow).run()
}
