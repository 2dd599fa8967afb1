import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { runInThisContext } from 'node:vm'
import { expect, onTestFinished, test, vi } from 'vitest'
import { program, type Request } from '../threads/program.ts'
import { LocalDatabase } from './database.ts'
import { finalize, finalizeCode } from './finalize.ts'
import { Plans } from './plans.ts'
import { SqlConnection } from './sql-connection.ts'
import { cachedLengthMax } from './statement-cache.ts'
import { statementOf } from './statement.ts'

// Goal: no statement is left to the garbage collector, which does not know its size. Method: count the statements that
// SQLite has prepared, and that are still open.

/** Ten of these fill a cache on the member's thread. */
const longQueries = Array.from({ length: 40 }, (_, at) => `SELECT ${at} + length('`.padEnd(cachedLengthMax - 2) + "')")

/** Returns a function that counts the open statements among those that are prepared from now on. */
function watchStatements(): () => number {
  const prepare = vi.spyOn(DatabaseSync.prototype, 'prepare')
  onTestFinished(() => prepare.mockRestore())

  return () => prepare.mock.results.filter(({ value }) => isOpen(value)).length
}

function isOpen(statement: StatementSync): boolean {
  try {
    return statement.sourceSQL !== ''
  } catch (error) {
    expect(error).toMatchObject({ code: 'ERR_INVALID_STATE' })
    return false
  }
}

function openDatabase(): DatabaseSync {
  const db = new DatabaseSync(':memory:')
  onTestFinished(() => db.close())
  return db
}

function run(connection: SqlConnection, sql: string): unknown {
  return connection.run(statementOf(sql), [], undefined, () => {})
}

test('a connection closes the statements that leave its cache', () => {
  const connection = new SqlConnection(new LocalDatabase(openDatabase()))
  const countOpen = watchStatements()

  for (const sql of longQueries) run(connection, sql)
  expect(countOpen()).toBeLessThanOrEqual(10)

  connection.forgetStatements()
  expect(countOpen()).toBe(0)
})

test('a connection closes the statements that it does not cache', () => {
  const connection = new SqlConnection(new LocalDatabase(openDatabase()))
  const countOpen = watchStatements()

  run(connection, 'CREATE TABLE t (v)')
  run(connection, 'PRAGMA user_version = 1')
  run(connection, `SELECT '${'x'.repeat(cachedLengthMax)}'`)
  expect(() => run(connection, "CREATE TABLE u AS SELECT json('{')")).toThrow('malformed JSON')

  expect(countOpen()).toBe(0)
})

test('a plan leaves no statement open', () => {
  const db = openDatabase()
  const plans = new Plans({ connect: () => db, extensions: [] }, () => {})
  plans.of(statementOf('SELECT 1'), true)
  const countOpen = watchStatements()

  expect(plans.of(statementOf('SELECT abs(2)'), true).functions).toContain('abs')

  expect(countOpen()).toBe(0)
})

/** Runs a thread's code on this thread, where its statements can be watched. */
function runThreadProgram(texts: readonly string[]): void {
  const requests: Request[] = [
    { type: 'open', connection: 1, path: ':memory:', options: {}, extensions: [] },
    ...texts.map((sql): Request => ({ type: 'prepare', connection: 1, sql })),
    { type: 'stop', connection: 0 },
  ]
  const port = { postMessage: (message: unknown) => expect(message).not.toHaveProperty('error') }
  const threads = {
    workerData: { port, signals: new Int32Array(new SharedArrayBuffer(8)), refusableActions: [] },
    parentPort: port,
    receiveMessageOnPort: () => ({ message: requests.shift() }),
  }

  const getBuiltinModule = (name: string): unknown =>
    name === 'node:worker_threads' ? threads : process.getBuiltinModule(name)
  runInThisContext(`(process) => { ${program} }`)({ getBuiltinModule })
}

test('a thread closes the statements that leave its cache', () => {
  const countOpen = watchStatements()

  runThreadProgram(longQueries)

  expect(countOpen()).toBeLessThanOrEqual(21)
})

test('a thread closes a statement that it prepares again', () => {
  const countOpen = watchStatements()

  runThreadProgram(['SELECT 1', 'SELECT 1'])

  expect(countOpen()).toBe(1)
})

test.each([
  { where: "the member's thread", free: finalize },
  { where: 'another thread', free: runInThisContext(`(${finalizeCode})`) as typeof finalize },
])('a long statement that cannot be closed gets a weight, on $where', ({ free }) => {
  const statement = { sourceSQL: 'x'.repeat(1000) } as StatementSync

  free(statement)

  expect(statement).toMatchObject({ weight: { byteLength: 64_000, resizable: true } })
})
