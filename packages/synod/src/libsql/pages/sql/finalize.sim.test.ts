import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { runInThisContext } from 'node:vm'
import { expect, onTestFinished, test, vi } from 'vitest'
import { present } from '../../../core/index.ts'
import { program, type Request, type Response } from '../threads/program.ts'
import { RemoteDatabase } from '../threads/remote-database.ts'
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

/** Returns a connection whose thread's code runs on this thread, where its statements can be watched. */
function connectToThreadProgram(): RemoteDatabase {
  const requests: Request[] = []
  const responses: Response[] = []
  const port = { postMessage: (response: Response) => responses.push(response) }
  const threads = {
    workerData: { port, signals: new Int32Array(new SharedArrayBuffer(8)), refusableActions: [] },
    parentPort: { postMessage: () => {} },
    receiveMessageOnPort: () => ({ message: requests.shift() ?? { type: 'stop' } }),
  }
  const getBuiltinModule = (name: string): unknown =>
    name === 'node:worker_threads' ? threads : process.getBuiltinModule(name)

  // The code ends with its loop over the requests, which becomes a function here.
  const [setup, loop] = program.split("parentPort.postMessage('ready')")
  const serve = runInThisContext(`(process) => { ${setup}; return () => { ${loop} } }`)({ getBuiltinModule })

  const send = (request: Request): void => {
    requests.push(request)
    serve()
  }
  const call = (_: RemoteDatabase, request: Request): Response => {
    send(request)
    return present(responses.pop(), 'the thread has responded')
  }
  const start = async (from: RemoteDatabase, request: Request): Promise<Response> => call(from, request)

  const db = new RemoteDatabase({ isAlive: true, statement: undefined, send, call, start }, 1)
  db.call({ type: 'open', connection: 1, path: ':memory:', options: {}, extensions: [] })
  onTestFinished(() => db.close())
  return db
}

test('a thread closes the statements that leave its cache', async () => {
  const connection = new SqlConnection(connectToThreadProgram())
  const countOpen = watchStatements()

  for (const sql of longQueries) await run(connection, sql)

  expect(countOpen()).toBeLessThanOrEqual(10)
})

test('a thread closes a long statement at once, whether that has run, was described, or was refused', async () => {
  const connection = new SqlConnection(connectToThreadProgram())
  const countOpen = watchStatements()
  const long = `SELECT length('${'x'.repeat(cachedLengthMax)}')`

  await run(connection, long)
  await connection.describe(statementOf(long))
  await expect(run(connection, `${long}; DROP TRIGGER next`)).rejects.toThrow('several statements')

  expect(countOpen()).toBe(0)
})

test.each([
  { where: "the member's thread", free: finalize },
  { where: 'another thread', free: runInThisContext(`(${finalizeCode})`) as typeof finalize },
])('a long statement that cannot be closed gets a weight, on $where', ({ free }) => {
  const statement = { sourceSQL: 'x'.repeat(1000) } as StatementSync

  free(statement)

  expect(statement).toMatchObject({ weight: { byteLength: 64_000, resizable: true } })
})
