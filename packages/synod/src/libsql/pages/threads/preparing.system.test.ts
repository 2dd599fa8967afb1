/** @module-tag linux */
import { expect, onTestFinished, test, vi } from 'vitest'
import { execute, RawStream, readOnlyToken, servedAlone, token } from '../../../../test/fixtures/libsql/url.ts'
import { GatedThreads } from '../../../../test/fixtures/sqlite/gated-threads.ts'
import { PagePair } from '../../../../test/fixtures/libsql/page-members.ts'
import { ViewEnded } from '../../sql/contract.ts'
import { cachedLengthMax } from '../sql/statement-cache.ts'
import { RemoteDatabase } from './remote-database.ts'
import { WorkerThread } from './sql-thread.ts'

// Goal: the member does not wait while a thread prepares a statement that may take long, and nothing that happens
// meanwhile goes unnoticed. Method: real threads, whose requests are watched.

const longList = `(${'1, '.repeat(cachedLengthMax / 2)}1)`

/** Returns a function that lists the first words of the marked statements for whose preparation the member has blocked. */
function watchBlocking(): () => string[] {
  const call = vi.spyOn(WorkerThread.prototype, 'call')
  onTestFinished(() => call.mockRestore())

  return () => {
    const texts = call.mock.calls.map(([, request]) => (request.type === 'prepare' ? request.sql : ''))
    return texts.filter((sql) => sql.includes('marked')).map((sql) => sql.split(' ')[0] ?? '')
  }
}

/** Calls `act` as soon as a thread has got the next request for a slow preparation. */
function whilePreparing(act: (db: RemoteDatabase) => void): void {
  const prepareSlow = Reflect.get(RemoteDatabase.prototype, 'prepareSlow')
  const spy = vi.spyOn(RemoteDatabase.prototype, 'prepareSlow')
  onTestFinished(() => spy.mockRestore())

  spy.mockImplementationOnce(async function (this: RemoteDatabase, sql) {
    const preparing = prepareSlow.call(this, sql)
    act(this)
    return preparing
  })
}

test('the member blocks for the preparation of short texts only', async () => {
  const { url } = await servedAlone()
  const blocking = watchBlocking()
  const query = `SELECT count(*) + changes() AS marked FROM t WHERE v IN ${longList}`
  const write = `INSERT INTO t SELECT 1 AS marked WHERE 1 IN ${longList}`
  const describe = { type: 'describe', sql: query }
  const stream = new RawStream(url)

  const outcomes = await stream.run(write, query, 'BEGIN', write, query, "UPDATE t SET v = 'marked'")
  const descriptions = await stream.pipeline(describe, execute('COMMIT'), describe)

  expect(outcomes).toEqual(['ok', '2', 'ok', 'ok', '3', 'ok'])
  const description = { response: { result: { cols: [{ name: 'marked' }] } } }
  expect(descriptions).toMatchObject([description, { type: 'ok' }, description])
  expect(blocking()).toEqual(['UPDATE'])
})

test("the member blocks for the preparation of none of a read-only token's statements", async () => {
  const { url } = await servedAlone({ token, readOnlyToken })
  const blocking = watchBlocking()

  const describe = { type: 'describe', sql: 'SELECT 1 AS marked' }
  const results = await new RawStream(url, readOnlyToken).pipeline(execute('SELECT changes() AS marked'), describe)

  expect(results).toMatchObject([{ type: 'ok' }, { type: 'ok' }])
  expect(blocking()).toEqual([])
})

test("a read-only token's counters are 0, so that the member need not rewrite its query", async () => {
  const { url } = await servedAlone({ token, readOnlyToken })
  const writer = new RawStream(url, token)
  await writer.run('INSERT INTO t VALUES (1)')
  const reader = Object.assign(new RawStream(url, readOnlyToken), { baton: writer.baton })
  const prepareSlow = vi.spyOn(RemoteDatabase.prototype, 'prepareSlow')
  onTestFinished(() => prepareSlow.mockRestore())
  const query = 'SELECT changes() + total_changes() + last_insert_rowid()'

  expect([await reader.run(query), await writer.run(query)]).toEqual([['0'], ['3']])
  expect(prepareSlow.mock.calls).toEqual([[query]])
})

test("the member learns of all of a statement's actions, a limited number at a time", async () => {
  const { url } = await servedAlone({ token, readOnlyToken })
  const answer = vi.spyOn(RemoteDatabase.prototype, 'answer')
  onTestFinished(() => answer.mockRestore())

  // Only the first action shows that the query writes.
  const query = `SELECT optimize FROM pragma_optimize, t WHERE 1 IN (${'v, '.repeat(2500)}v)`

  const outcomes = await new RawStream(url, readOnlyToken).run(query)

  expect(outcomes).toEqual(['SQLITE_READONLY'])
  expect(Math.max(...answer.mock.calls.map(([{ actions }]) => actions.length))).toBe(1000)
})

test.each(['its view ends', 'its connection is closed'])(
  'a query does not start if %s while it is prepared',
  async (event) => {
    const gate = new GatedThreads().openGate()
    const view = new PagePair().maker.beginRead()
    whilePreparing((db) => (event === 'its view ends' ? view.close() : db.close()))

    const reading = view.query(`SELECT ${gate.sql} WHERE 1 IN ${longList}`, [])

    await expect(reading).rejects.toThrow(ViewEnded)
    expect(gate.arrivals).toBe(0)
  },
)

test('a write does not start if it is discarded while it is prepared', async () => {
  const gate = new GatedThreads().openGate()
  const { maker, write } = new PagePair()
  whilePreparing(() => queueMicrotask(() => maker.discard()))

  const { ended } = maker.beginSlow(`INSERT INTO t SELECT ${gate.sql} WHERE 1 IN ${longList}`)
  await Promise.allSettled([ended])
  await maker.whenReady()

  write("INSERT INTO t VALUES ('next')")
  expect([await maker.read('SELECT v FROM t'), gate.arrivals]).toEqual([[['next']], 0])
})
