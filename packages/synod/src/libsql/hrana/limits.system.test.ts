import { connect } from 'node:net'
import { expect, test } from 'vitest'
import { patiently } from '../../../test/fixtures/libsql/members.ts'
import {
  begin,
  execute,
  RawStream,
  remote,
  responseTo,
  send,
  servedAlone,
  servedWithLimits,
} from '../../../test/fixtures/libsql/url.ts'

// Goal: input past a limit is refused, and changes nothing. Method: a real member, mostly with small limits.

const count = 'SELECT count(*) FROM t'
const endless = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers) SELECT n FROM numbers'
const mebibyte = 2 ** 20

function insertOf(length: number): string {
  return JSON.stringify({ requests: [execute(`INSERT INTO t VALUES ('${'a'.repeat(length)}')`), { type: 'close' }] })
}

test('a request that announces too much is refused before its body, and one in chunks as soon as it has too much', async () => {
  const url = await servedWithLimits({ requestBytes: mebibyte })
  const announced = begin(url, { 'content-length': mebibyte + 1 })
  const chunked = begin(url)

  announced.flushHeaders()
  chunked.write(insertOf(mebibyte))

  expect(await Promise.all([announced, chunked].map(responseTo))).toMatchObject([
    { statusCode: 413 },
    { statusCode: 413 },
  ])
  expect(await new RawStream(url).run(count)).toEqual(['0'])
})

test("libSQL's client gets the reason why its request is too large", async () => {
  const client = remote(await servedWithLimits({ requestBytes: mebibyte }))

  const inserting = client.execute('INSERT INTO t VALUES (?)', ['a'.repeat(20 * mebibyte)])

  await expect(inserting).rejects.toMatchObject({ code: 'SQLITE_TOOBIG', message: expect.stringContaining('1 MiB') })
})

test('a query without an end fails at the limit, on a thread and in a transaction', async () => {
  const stream = new RawStream((await servedAlone()).url)

  const outcomes = await stream.run(endless, 'BEGIN', endless, 'INSERT INTO t VALUES (1)', 'COMMIT', count)

  expect(outcomes).toEqual(['SQLITE_TOOBIG', 'ok', 'SQLITE_TOOBIG', 'ok', 'ok', '1'])
})

test.for([
  ['a short write', 'INSERT INTO t VALUES (1) RETURNING zeroblob(2000)'],
  ['a slow write', `INSERT INTO t ${endless} LIMIT 100 RETURNING v`],
])('%s whose result is too large is undone', async ([, sql = '']) => {
  const stream = new RawStream(await servedWithLimits({ responseBytes: 1000 }))

  expect(await stream.run(sql, count)).toEqual(['SQLITE_TOOBIG', '0'])
  expect(await stream.run('BEGIN', sql, 'COMMIT')).toEqual(['ok', 'SQLITE_TOOBIG', 'SQLITE_TOOBIG'])
  expect(await stream.run(count)).toEqual(['0'])
})

test('the limit holds for all results of a batch or a pipeline together', async () => {
  const url = await servedWithLimits({ responseBytes: 1000 })
  const query = 'SELECT hex(zeroblob(300)) AS a'

  const batch = remote(url).batch(['INSERT INTO t VALUES (1)', query, query], 'write')
  await expect(batch).rejects.toMatchObject({ code: 'SQLITE_TOOBIG', statementIndex: 2 })
  const outcomes = await new RawStream(url).run(query, query, 'INSERT INTO t VALUES (1)')

  expect([outcomes[2], await new RawStream(url).run(count)]).toEqual(['SQLITE_TOOBIG', ['0']])
})

test.for([
  ['descriptions', { type: 'describe', sql_id: 1 }],
  ['errors', { type: 'execute', stmt: { sql_id: 2 } }],
  ['names of columns', { type: 'execute', stmt: { sql_id: 1 } }],
] as const)('%s count toward the limit of a response', async ([, request]) => {
  const stream = new RawStream(await servedWithLimits({ responseBytes: 1000 }))
  const name = 'a'.repeat(50_000)
  await stream.pipeline(
    { type: 'store_sql', sql_id: 1, sql: `SELECT 1 AS ${name}` },
    { type: 'store_sql', sql_id: 2, sql: `SELECT ${name}` },
  )

  const results = await stream.pipeline(...Array.from({ length: 20 }, () => request))

  expect(JSON.stringify(results).length).toBeLessThan(2 * name.length)
})

test('requests that wait behind another on their connection no longer count once their client has gone', async () => {
  const url = await servedWithLimits({ runningRequests: 3 })
  const holder = new RawStream(url)
  await holder.run('BEGIN')
  const body = insertOf(1)
  const request = `POST /v2/pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`
  const socket = connect(Number(new URL(url).port), '127.0.0.1')
  socket.write(request.repeat(5))
  const asking = () => send(`${url}/v2/pipeline`, JSON.stringify({ requests: [] }))
  await expect.poll(asking, patiently).toMatchObject({ status: 429 })

  socket.destroy()

  await expect.poll(asking, patiently).toMatchObject({ status: 200 })
})

test('past the limit of open streams, a new one is refused, while single statements and the open ones go on', async () => {
  const url = await servedWithLimits({ keptStreams: 1 })
  const first = new RawStream(url)
  await first.run('BEGIN READONLY')

  expect(await new RawStream(url).run('BEGIN READONLY', count)).toEqual(['SQLITE_BUSY', 'SQLITE_BUSY'])
  expect((await remote(url).execute(count)).rows).toHaveLength(1)
  expect(await new RawStream(url).run(count)).toEqual(['0'])
  expect(await first.run(count, 'COMMIT')).toEqual(['0', 'ok'])
})

test('an idle stream gives way to a new one, and its transaction stays aborted', async () => {
  const url = await servedWithLimits({ keptStreams: 1, idleMsUnderPressure: 0 })
  const first = new RawStream(url)
  await first.run('BEGIN', 'INSERT INTO t VALUES (1)')

  expect(await new RawStream(url).run('BEGIN', count, 'COMMIT')).toEqual(['ok', '0', 'ok'])
  expect([await first.run('INSERT INTO t VALUES (2)'), await first.isAutocommit()]).toEqual([['SQLITE_BUSY'], false])
})

test('an idle stream is dropped in the end, and its client is told that its temporary table is gone', async () => {
  const url = await servedWithLimits({ idleMs: 0 })
  const stream = new RawStream(url)
  await stream.run('CREATE TEMP TABLE t (v)')

  const metrics = async () => (await send(`${url}/metrics`, '', { method: 'GET' })).body
  await expect.poll(metrics, patiently).toContain('synod_http_open_streams 0\n')

  expect(await stream.run('INSERT INTO t VALUES (1)')).toEqual(['SYNOD_OUTCOME_UNKNOWN'])
  expect(await stream.run(count)).toEqual(['0'])
})

test('stored SQL is limited for all streams together, and a stream that closes frees its share', async () => {
  const url = await servedWithLimits({ storedSqlLength: count.length })
  const store = { type: 'store_sql', sql_id: 1, sql: count }
  const first = new RawStream(url)
  await first.pipeline(store)

  const refused = await new RawStream(url).pipeline(store)
  await first.pipeline({ type: 'close' })

  expect(refused).toMatchObject([{ error: { code: 'SQL_STORE_TOO_MANY' } }])
  expect(await new RawStream(url).pipeline(store)).toMatchObject([{ type: 'ok' }])
})

test('past the limit of running requests, a further one is refused at once', async () => {
  const url = await servedWithLimits({ runningRequests: 1 })
  begin(url, { 'content-length': 10 }).flushHeaders()

  const reading = () => send(`${url}/v2/pipeline`, JSON.stringify({ requests: [] }))
  await expect.poll(reading, patiently).toMatchObject({ status: 429 })
})
