/* oxlint-disable no-restricted-imports -- No public interface tells how often one statement has run. */
import { openSync, writeSync } from 'node:fs'
import { LocalDatabase } from '../../../packages/synod/src/libsql/pages/sql/local-database.ts'
import { SqlThread } from '../../../packages/synod/src/libsql/pages/threads/sql-thread.ts'
import { countedMark, runsFileVariable } from './statements.ts'

// Preloaded into a member. Appends one byte to a file for each run of a marked statement. An attempt on the member's own
// thread does not count if it is given up, because that takes about a millisecond.

const runsFile = openSync(process.env[runsFileVariable] ?? '', 'a')

function count(sql: string): void {
  if (sql.includes(countedMark)) writeSync(runsFile, '.')
}

const start = Reflect.get(SqlThread.prototype, 'start')
SqlThread.prototype.start = async function (request, listener, sql) {
  if (request.operation.type === 'run') count(sql)
  return start.call(this, request, listener, sql)
}

const prepare = Reflect.get(LocalDatabase.prototype, 'prepare')
LocalDatabase.prototype.prepare = function (sql) {
  const statement = prepare.call(this, sql)

  const run: typeof statement.run = (...parameters) => {
    const rows = statement.run(...parameters)
    count(sql)
    return rows
  }
  return { ...statement, run }
}
