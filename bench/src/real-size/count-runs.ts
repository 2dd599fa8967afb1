import { openSync, writeSync } from 'node:fs'
import { StatementSync } from 'node:sqlite'
import { countedMark, runsFileVariable } from './statements.ts'

// Preloaded into every thread of a member. Appends one byte to a file whenever SQLite runs a marked statement.

const runsFile = openSync(process.env[runsFileVariable] ?? '', 'a')

for (const name of ['run', 'all', 'get', 'iterate'] as const) {
  const original = Reflect.get(StatementSync.prototype, name)

  Reflect.set(StatementSync.prototype, name, function (this: StatementSync, ...values: unknown[]): unknown {
    const sql = this.sourceSQL
    const isCounted = sql.includes(countedMark) && !/^explain/i.test(sql)
    if (isCounted) writeSync(runsFile, '.')

    return Reflect.apply(original, this, values)
  })
}
