import { overlay } from 'synod/internal/core'
import { isPending } from '../../../../packages/synod/src/platform/eventual.ts'
import type { SqlChange } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import type { SqlSource } from '../../../../packages/synod/src/libsql/sql/source.ts'
import type { WriteTransaction } from '../../../../packages/synod/src/libsql/transactions/transaction-source.ts'
import type { LibsqlChecks } from './history.ts'

/** Counts the jobs of one incarnation's remote callers that pass its waiting transactions, and where those run. */
export function countingRemoteJobs(source: SqlSource, checks: LibsqlChecks): SqlSource {
  /** The numbers of the calls of `begin` that still wait. */
  const waiting = new Set<number>()
  let calls = 0
  const hasPassed = (call: number): boolean => [...waiting].some((other) => other < call)

  const write: SqlSource['write'] = async (work, options = {}) => {
    const call = ++calls
    const { groupable } = options
    if (groupable === undefined) return source.write(work, options)

    const runAll: typeof groupable.runAll = (change, items) => {
      if (hasPassed(call)) checks.count('URL: writes that passed a waiting transaction')
      return groupable.runAll(change, items)
    }
    return source.write(work, { ...options, groupable: { ...groupable, runAll } })
  }

  const begin: SqlSource['begin'] = async (origin) => {
    const call = ++calls
    waiting.add(call)
    const transaction = await source.begin(origin).finally(() => waiting.delete(call))

    if (hasPassed(call)) checks.count('URL: transactions that passed an older one')
    return countingMoves(transaction, checks)
  }
  return overlay(source, { write, begin })
}

function countingMoves(transaction: WriteTransaction<SqlChange>, checks: LibsqlChecks): WriteTransaction<SqlChange> {
  const perform: WriteTransaction<SqlChange>['perform'] = async (step) => {
    let hasRunAtOnce = false

    return transaction.perform((change) => {
      const result = step(change)
      if (isPending(result) && hasRunAtOnce) checks.count('URL: steps that were repeated on a thread')

      hasRunAtOnce = !isPending(result)
      return result
    })
  }
  return overlay(transaction, { perform })
}
