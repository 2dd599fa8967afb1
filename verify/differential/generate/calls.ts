/**
 * Puts statements together as a client's calls.
 *
 * @module
 */
import type { Call, Statement, TransactionCall } from '../scenario.ts'
import { oneOf, several, type Context } from './context.ts'
import { createIndexWithClock } from './definitions.ts'
import { maintenance, pragma, refusedStatement, setting, settingWithReport } from './pragmas.ts'
import { query, queryByKey } from './queries.ts'
import { schemaChange, temporaryChange } from './schema-changes.ts'
import { Values } from './values.ts'
import { write, writeByKey } from './writes.ts'

export function executeCall(statement: Statement): Call {
  return { type: 'execute', statements: [statement] }
}

/** Returns the calls of one burst. */
export function callsOfBurst(context: Context): Call[] {
  const { draw } = context

  return oneOf(draw, [
    [10, () => several(draw, 8, () => someCalls(context)).flat()],
    // Only writes that directly follow each other form a group.
    [5, () => several(draw, 8, () => executeCall(write(context, new Values(draw, true))))],
    // The file has one connection for the client, which could not run other calls beside this transaction.
    [1, () => [readTransaction(context)]],
  ])
}

/**
 * Returns a burst that is likely to need no write lock. If all bursts of a round are like that, the followers forward
 * their writes to the leader.
 */
export function callsOfShortBurst(context: Context): Call[] {
  const { draw, features } = context
  const shortWrite = (): Statement => writeByKey(context, new Values(draw, true))
  const shortQuery = (): Statement => queryByKey(context, new Values(draw, true))

  return several(draw, 6, () =>
    oneOf<Call>(draw, [
      [12, () => executeCall(shortWrite())],
      [3, () => executeCall(shortQuery())],
      [2, () => ({ type: 'batch', statements: several(draw, 3, draw.of([shortWrite, shortWrite, shortQuery])) })],
      [features.settings && 1, () => executeCall(setting(context))],
    ]),
  )
}

function someCalls(context: Context): Call[] {
  const { draw, features, scope } = context
  const batch = (): Statement[] => several(draw, 4, () => someStatements(context, true)).flat()

  return oneOf<Call[]>(draw, [
    [70, () => someStatements(context, true).map(executeCall)],
    [8, () => [{ type: 'batch', statements: batch() }]],
    [2, () => [{ type: 'batch', statements: several(draw, 3, () => query(context, new Values(draw, true))) }]],
    [1, () => [{ type: 'migrate', statements: batch() }]],
    [6, () => [{ type: 'executeMultiple', statements: script(context) }]],
    [8, () => [transaction(context, draw.of(['deferred', 'deferred', 'sql']), transactionBody(context, true))]],
    [4, () => readBeforeTransaction(context)],
    [1, () => [executeCall(refusedStatement(context))]],
    [features.clockInSchema && scope !== 'area' && 3, () => [executeCall({ sql: createIndexWithClock(context) })]],
    [scope === 'database' && 8, () => [executeCall(maintenance(context))]],
  ])
}

/** Returns one statement, or a few that belong together. */
function someStatements(context: Context, mayBind: boolean): Statement[] {
  const { draw, features, scope } = context
  const plain = (sql: string): Statement => ({ sql, isQuery: sql.startsWith('SELECT') })

  return oneOf(draw, [
    [50, () => [write(context, new Values(draw, mayBind))]],
    [35, () => [query(context, new Values(draw, mayBind))]],
    [8, () => [pragma(context)]],
    [features.settings && 3, () => settingWithReport(context)],
    [features.temporaryObjects && 5, () => temporaryChange(context).map(plain)],
    [features.schemaChanges && scope !== 'area' && 20, () => schemaChange(context).map(plain)],
  ])
}

function transaction({ draw }: Context, mode: TransactionCall['mode'], statements: Statement[]): Call {
  return { type: 'transaction', mode, statements, ending: draw.chance(0.8) ? 'commit' : 'rollback' }
}

/** A query and a transaction that are drawn independently rarely use the same rows. */
function readBeforeTransaction(context: Context): Call[] {
  const { draw, area } = context
  const read = executeCall({ sql: `SELECT max(id) FROM ${area}_log`, isQuery: true })
  const insert = { sql: `INSERT INTO ${area}_log (entry) VALUES ('later')` }
  return [read, transaction(context, draw.of(['deferred', 'sql']), [insert])]
}

function readTransaction(context: Context): Call {
  const { draw } = context
  const queries = several(draw, 4, () => query(context, new Values(draw, true)))
  const writes = draw.chance(0.3) ? transactionBody(context, true) : []

  // The manual says that the first write fails if an earlier read now gives another result.
  const statements = [...queries, ...writes].filter(({ difference }) => difference !== 'varies')
  return transaction(context, 'read', statements)
}

function transactionBody(context: Context, mayBind: boolean): Statement[] {
  const { draw } = context
  const statements = (): Statement[] => several(draw, 4, () => someStatements(context, mayBind)).flat()

  const parts = several(draw, 3, () =>
    oneOf(draw, [
      [10, statements],
      [3, () => [{ sql: 'SAVEPOINT part' }, ...statements(), { sql: draw.of(['RELEASE part', 'ROLLBACK TO part']) }]],
      [1, () => [{ sql: 'PRAGMA defer_foreign_keys = ON' }, ...statements()]],
    ]),
  )
  return parts.flat()
}

function script(context: Context): Statement[] {
  const { draw, features } = context

  const inTransaction = (): Statement[] => {
    const ending = draw.of([['COMMIT'], ['COMMIT'], ['COMMIT'], ['ROLLBACK'], []])
    return [{ sql: 'BEGIN' }, ...transactionBody(context, false), ...ending.map((sql) => ({ sql }))]
  }

  // The manual says that consecutive statements outside BEGIN share a transaction. That delays the check of a deferred
  // key, and the writes of a full-text index, which `total_changes()` counts.
  const mayShare = !features.deferredKeys && !features.virtualTables
  const outside = (): Statement[] =>
    mayShare ? several(draw, 4, () => someStatements(context, false)).flat() : [write(context, new Values(draw, false))]

  return oneOf(draw, [
    [3, outside],
    [2, inTransaction],
    [1, () => [...outside(), ...inTransaction()]],
  ])
}
