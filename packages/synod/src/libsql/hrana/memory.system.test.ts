import type { ClientRequest } from 'node:http'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { patiently } from '../../../test/fixtures/libsql/members.ts'
import {
  batchOf,
  execute,
  metricOf,
  RawStream,
  readOnlyToken,
  remote,
  send,
} from '../../../test/fixtures/libsql/url.ts'
import { begin, responseTo, servedWithLimits, token, unlessBlocked } from '../../../test/fixtures/libsql/url.ts'
import { limitsFor, readOnlyLimitsOf } from './limits.ts'

// @module-tag slow
// Its quicker twin is verify/campaigns/replicate/libsql/url/campaign.sim.test.ts.

// Goal: large messages take turns, and nothing keeps the others from theirs. Method: a real member with a small budget.
// verify/url/memory.ts checks that the real limits keep a process within its memory.

const mebibyte = 2 ** 20
/** Only an exempt message can be large with these. */
const small = { budgetBytes: 2 ** 16, smallMessageBytes: 2 ** 16, stallMs: Infinity }

const used = 'synod_http_memory_used_bytes{access="write"}'
const waiting = 'synod_http_memory_waiting_requests{access="write"}'

const count = 'SELECT count(*) FROM t'
const numbers = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 15000)'
const manyRows = `${numbers} SELECT n FROM numbers`
/** A small request whose result has 60 kB. */
const withinTrial = execute(`SELECT 1 FROM t UNION ALL SELECT ${Array(60).fill('?1').join(' || ')}`, {
  args: [{ type: 'text', value: 'a'.repeat(1000) }],
})
const manyColumns = `SELECT ${'*, '.repeat(200)}1 FROM (SELECT 1 AS ${'a'.repeat(2000)})`
const largeColumn = `hex(zeroblob(${10 * mebibyte})) AS a`
const largeValue = `SELECT ${largeColumn}`

function insertOf(length: number): string {
  return `INSERT INTO t VALUES ('${'a'.repeat(length)}')`
}

function bodyOf(sql: string): string {
  return JSON.stringify({ requests: [execute(sql), { type: 'close' }] })
}

function until(url: string, metric: string) {
  return expect.poll(() => metricOf(url, metric), patiently)
}

/** Lets a write take the budget of the writes, and wait for the lock of the stream that this returns. */
async function exhaust(url: string): Promise<RawStream> {
  const holder = new RawStream(url)
  await holder.run('BEGIN')

  const writing = Promise.allSettled([new RawStream(url).run(insertOf(1_000_000))])
  onTestFinished(async () => void (await Promise.allSettled([holder.run('ROLLBACK'), writing])))

  await until(url, used).toBeGreaterThan(3 * mebibyte)
  return holder
}

/** Lets the response to a query or a write take its budget, until the returned request is ended. */
async function leaveUnread(url: string, sql: string): Promise<ClientRequest> {
  const request = begin(url).end(bodyOf(sql))
  await responseTo(request)
  return request.on('error', () => 'The test ends it on purpose.')
}

/** Lets an unread response take the budget of the writes, but not the lock. It gives way once another message waits. */
async function servedWithoutRoom(): Promise<string> {
  const url = await servedWithLimits({ budgetBytes: 2 ** 16, smallMessageBytes: 2 ** 14, stallMs: 0 })
  await remote(url).execute('CREATE TABLE other (v)')
  await leaveUnread(url, `INSERT INTO other VALUES (1) RETURNING ${largeColumn}`)
  return url
}

/** Sends a part of a body, and no more. */
async function stall(url: string, sentBytes: number): Promise<ClientRequest> {
  const request = begin(url, { 'content-length': 30 * mebibyte })
  await new Promise((resolve) => request.write(' '.repeat(sentBytes), resolve))
  return request
}

const largeQuery = execute(`SELECT length('${'a'.repeat(50_000)}')`)

const queries = [
  ['a query on a thread', [execute(manyRows)]],
  ['a short query', [execute('SELECT zeroblob(500000)')]],
  ['a query in an attempt', [withinTrial]],
  ['a query with long column names', [execute(manyColumns)]],
  ['a long description', [{ type: 'describe', sql: 'SELECT ?32766' }]],
  ['a batch of queries', [batchOf(manyRows, count)]],
  ['a large query', [largeQuery]],
  ['a query in a read transaction', [execute('BEGIN READONLY'), execute(manyRows), execute('COMMIT')]],
] as const

test.for(queries)('%s waits for the memory of other queries, and is then served', async ([, requests]) => {
  const url = await servedWithLimits(small)
  const unread = await leaveUnread(url, largeValue)

  const answering = new RawStream(url).pipeline(...requests)
  await until(url, waiting).toBe(1)
  unread.destroy()

  expect(JSON.stringify(await answering)).not.toContain('"code"')
  await until(url, used).toBe(0)
})

test('no query waits for the memory of a write', async () => {
  // The end of the transaction would end the wait too.
  const url = await servedWithLimits(small, {}, { transactionTimeLimit: 600_000 })
  await exhaust(url)

  const answering = queries.map(([, requests]) => new RawStream(url).pipeline(...requests))

  expect(JSON.stringify(await unlessBlocked(Promise.all(answering)))).not.toContain('"code"')
})

test('a large write waits for the memory of other writes, holds none meanwhile, and is then served', async () => {
  const url = await servedWithLimits(small)
  const holder = await exhaust(url)
  const usedBefore = await metricOf(url, used)

  const writing = new RawStream(url).run(insertOf(500_000))
  await until(url, waiting).toBe(1)
  const usedMeanwhile = await metricOf(url, used)
  await holder.run('COMMIT')

  expect([usedMeanwhile, await writing, await holder.run(count)]).toEqual([usedBefore, ['ok'], ['2']])
  await until(url, used).toBe(0)
})

test('messages that already have results wait for the memory of their later queries', async () => {
  const url = await servedWithLimits({ ...small, budgetBytes: mebibyte })
  const unread = await leaveUnread(url, largeValue)

  const answering = [1, 2].map(() => new RawStream(url).run('SELECT 1, zeroblob(50000)', manyRows, manyRows))
  await until(url, waiting).toBe(2)
  unread.destroy()

  expect((await unlessBlocked(Promise.all(answering))).flat()).toEqual(Array(6).fill('1'))
})

test('queries that together need far more than the budget all get their rows', async () => {
  const client = remote(await servedWithLimits(small))

  const results = await Promise.all(Array.from({ length: 20 }, () => client.execute(manyRows)))

  expect(new Set(results.map(({ rows }) => rows.length))).toEqual(new Set([15_000]))
})

test.for([
  ['alone', execute],
  ['in a batch', batchOf],
] as const)('a write that has found no room for its rows is applied once %s', async ([, requestOf]) => {
  const stream = new RawStream(await servedWithoutRoom())

  await stream.pipeline(requestOf(`${numbers} INSERT INTO t SELECT n FROM numbers RETURNING v`))

  expect(await stream.run(count)).toEqual(['15000'])
})

test('a batch that has found no room runs again with the counters that it had before', async () => {
  const stream = new RawStream(await servedWithoutRoom())
  await stream.run('INSERT INTO t (rowid) VALUES (7)')

  await stream.pipeline(batchOf('INSERT INTO t VALUES (last_insert_rowid())', manyRows))

  expect(await stream.run('SELECT max(v) FROM t', 'SELECT total_changes()')).toEqual(['7', '2'])
})

test('a write to a temporary table is not stopped for lack of room, which would lose the table', async () => {
  const stream = new RawStream(await servedWithoutRoom())
  await stream.run('CREATE TEMP TABLE own (v)')

  const insert = `${numbers} INSERT INTO own SELECT n FROM numbers RETURNING v`
  const outcomes = await stream.run(insert, 'SELECT count(*) FROM own')

  expect(outcomes).toEqual(['1', '15000'])
})

test('a script is not stopped for lack of room after it has written', async () => {
  const stream = new RawStream(await servedWithoutRoom())

  const [reply] = await stream.pipeline({
    type: 'sequence',
    sql: `INSERT INTO t VALUES (1); BEGIN; ${manyRows}; COMMIT`,
  })

  expect([reply.type, await stream.run(count)]).toEqual(['ok', ['1']])
})

test('small requests and the holder of the write lock do not wait for the budget', async () => {
  const url = await servedWithLimits({ ...small, uploadBytes: 1 })
  const holder = await exhaust(url)

  const outsideTransaction = await unlessBlocked(new RawStream(url).run(count))
  const inTransaction = await unlessBlocked(holder.run(insertOf(500_000), manyRows))
  const afterSmallRequest = await unlessBlocked(holder.run(manyRows))

  expect([outsideTransaction, inTransaction, afterSmallRequest]).toEqual([['0'], ['ok', '1'], ['1']])
})

test('a request whose caller goes while it waits for the budget is not run', async () => {
  const url = await servedWithLimits(small)
  const holder = await exhaust(url)
  const request = begin(url).end(bodyOf(insertOf(500_000)))
  await until(url, waiting).toBe(1)

  request.on('error', () => 'The test ends it on purpose.').destroy()

  await until(url, waiting).toBe(0)
  await holder.run('COMMIT')
  await until(url, used).toBe(0)
  expect(await holder.run(count)).toEqual(['1'])
})

test.for([
  ['many objects', `{"requests":[],"other":[${'{},'.repeat(100_000)}{}]}`, 413, 'give the member more memory'],
  ['many tokens', bodyOf(`SELECT 1 IN (${'1,'.repeat(100_000)}1)`), 413, 'give the member more memory'],
  ['deep nesting', `{"requests":[],"other":${'['.repeat(300)}${']'.repeat(300)}}`, 400, '256 levels'],
  ['deep nesting behind a backslash', `{"other":["\\\\",${'['.repeat(300)}${']'.repeat(301)}}`, 400, '256 levels'],
  ['brackets in a text', bodyOf(`SELECT '\\"${'['.repeat(100_000)}'`), 200, '[[['],
] as const)('a request with %s is refused only if it cannot fit', async ([, body, status, message]) => {
  const url = await servedWithLimits({ requestCost: 4 * mebibyte })

  const response = await send(`${url}/v2/pipeline`, body)

  expect([response.status, response.body.includes(message)]).toEqual([status, true])
})

test.for([
  ['at once', 'SELECT length(randomblob(2000))'],
  ['on a thread', `${numbers} SELECT length(randomblob(2000)) FROM numbers LIMIT 1`],
  ['in a write', 'INSERT INTO t VALUES (randomblob(2000))'],
  // Some versions of SQLite return NULL instead.
  ['with printf()', "SELECT length(printf('%2000d', 1))"],
  ['with format() in a write', "INSERT INTO t VALUES (format('%2000d', 1))"],
])('SQLite builds no value beyond the limit %s', async ([, sql = '']) => {
  const stream = new RawStream(await servedWithLimits({ valueBytes: 1000 }))

  expect(await stream.run(sql, sql.replace('2000', '500'))).toEqual([
    'SQLITE_TOOBIG',
    sql.includes('INSERT') ? 'ok' : '500',
  ])
})

test('long texts and blobs arrive whole, although they are encoded in pieces', async () => {
  const client = remote(await servedWithLimits({}))
  const longText = `"${'😀'.repeat(100_000)}\n`
  const blob = Uint8Array.from({ length: 200_000 }, (_, at) => at % 251)

  const { rows } = await client.execute('SELECT 1, ?, ?', [longText, blob])

  expect(rows[0]?.[1] === longText).toBe(true)
  expect(Buffer.from(rows[0]?.[2] as ArrayBuffer).equals(blob)).toBe(true)
})

test('small blobs from a thread keep their bytes, although they share a buffer', async () => {
  const client = remote(await servedWithLimits({}))

  const { rows } = await client.execute(`${numbers} SELECT n, CAST(n AS BLOB), x'' FROM numbers`)

  const textOf = (blob: unknown) => Buffer.from(blob as ArrayBuffer).toString()
  expect(rows.map((row) => textOf(row[1]) + textOf(row[2]))).toEqual(rows.map((row) => String(Number(row[0]))))
})

test('the statements of a transaction are limited, and its end frees the room', async () => {
  const stream = new RawStream(await servedWithLimits({ transactionBytes: 15_000 }))
  const insert = insertOf(10_000)

  expect(await stream.run('BEGIN', insert, insert, 'COMMIT')).toEqual(['ok', 'ok', 'SQLITE_TOOBIG', 'ok'])
  expect(await stream.run('BEGIN', insert, 'COMMIT', count)).toEqual(['ok', 'ok', 'ok', '2'])
})

test('read transactions share a limit on their statements, which a writer neither uses nor meets', async () => {
  const url = await servedWithLimits({ transactionBytes: 15_000 })
  const first = new RawStream(url)
  const second = new RawStream(url)
  const writer = new RawStream(url)
  const query = `SELECT length('${'a'.repeat(10_000)}')`

  // This transaction becomes the writer with its insert.
  await writer.run('BEGIN READONLY', query, 'INSERT INTO t VALUES (1)')
  const besideWriter = await first.run('BEGIN READONLY', query)
  const besideReader = await second.run('BEGIN READONLY', query)
  const ofWriter = await writer.run('COMMIT', 'BEGIN', query)
  await first.run('COMMIT')

  expect([besideWriter[1], besideReader[1], ofWriter[2]]).toEqual(['10000', 'SQLITE_BUSY', '10000'])
  expect(await second.run(query)).toEqual(['10000'])
})

test('uploads that stall take only the room of what they have sent', async () => {
  const url = await servedWithLimits({ uploadBytes: 2 * mebibyte, stallMs: Infinity })
  for (let uploads = 0; uploads < 8; uploads++) await stall(url, 70_000)

  const writes = [1, 2].map(() => new RawStream(url).run(insertOf(500_000)))

  expect(await unlessBlocked(Promise.all(writes))).toEqual([['ok'], ['ok']])
})

test('an upload that has stalled with much of its body is refused once another needs the room', async () => {
  const url = await servedWithLimits({ uploadBytes: mebibyte, stallMs: 500 })
  const refusal = responseTo(await stall(url, 2 * mebibyte))
  await new RawStream(url).run(count)

  const outcomes = await unlessBlocked(new RawStream(url).run(insertOf(500_000)))

  expect([outcomes, (await refusal).statusCode]).toEqual([['ok'], 408])
})

test('uploads pause while the requests that have arrived fill their room, and all get their turn', async () => {
  const url = await servedWithLimits({ uploadBytes: mebibyte })
  const holder = await exhaust(url)

  const writes = [1, 2, 3, 4].map(() => new RawStream(url).run(insertOf(2 * mebibyte)))
  await until(url, waiting).toBe(4)
  await holder.run('COMMIT')

  expect((await unlessBlocked(Promise.all(writes))).flat()).toEqual(['ok', 'ok', 'ok', 'ok'])
})

test('a client that does not read its response loses it once others wait for the budget', async () => {
  const url = await servedWithLimits({ budgetBytes: 30 * mebibyte, stallMs: 500 })
  const unread = await responseTo(begin(url).end(bodyOf(largeValue)))

  const [value] = await unlessBlocked(new RawStream(url).run(largeValue))

  expect(value?.length).toBe(20 * mebibyte)
  await expect(text(unread)).rejects.toThrow('aborted')
})

test('the unread response to a large request is dropped once uploads wait for its room', async () => {
  const url = await servedWithLimits({ uploadBytes: mebibyte, stallMs: 500 })
  const unread = await responseTo(begin(url).end(bodyOf(largeValue) + ' '.repeat(mebibyte)))

  const outcomes = await unlessBlocked(new RawStream(url).run(insertOf(500_000)))

  expect(outcomes).toEqual(['ok'])
  await expect(text(unread)).rejects.toThrow('aborted')
})

test('unread responses of transactions that had the lock do not exceed the budget either', async () => {
  const url = await servedWithLimits({ ...small, responseBytes: 21 * mebibyte })
  const statements = ['BEGIN', largeValue, 'COMMIT']
  const body = JSON.stringify({ requests: statements.map((sql) => execute(sql)) })
  const unread = await responseTo(begin(url).end(body))

  for (let more = 0; more < 4; more++) await responseTo(begin(url).end(body))

  await expect(unlessBlocked(text(unread))).rejects.toThrow('aborted')
})

test('read-only tokens have their own budget, streams and stored SQL', async () => {
  const limits = { ...small, keptStreams: 2, storedSqlLength: count.length }
  const url = await servedWithLimits(limits, { token, readOnlyToken })
  const store = { type: 'store_sql', sql_id: 1, sql: count }
  await new RawStream(url, readOnlyToken).pipeline(store)
  await new RawStream(url, readOnlyToken).run('BEGIN')

  const thirdReader = await new RawStream(url, readOnlyToken).run('BEGIN')
  const writer = await new RawStream(url, token).pipeline(store)
  await responseTo(begin(url, { authorization: `Bearer ${token}` }).end(bodyOf(largeValue)))
  const largeRead = await unlessBlocked(new RawStream(url, readOnlyToken).run(manyRows))

  expect([thirdReader, writer[0].type, largeRead]).toEqual([['SQLITE_BUSY'], 'ok', ['1']])
})

test("read-only tokens do not count toward the writers' running requests", async () => {
  const url = await servedWithLimits({ runningRequests: 1 }, { token, readOnlyToken })
  const reader = new RawStream(url, readOnlyToken)
  begin(url, { ...reader.options.headers, 'content-length': 10 }).flushHeaders()
  await expect
    .poll(() => send(`${url}/v2/pipeline`, bodyOf(count), reader.options), patiently)
    .toMatchObject({ status: 429 })

  expect(await new RawStream(url, token).run('INSERT INTO t VALUES (1)')).toEqual(['ok'])
})

test('a metric counts the statements that fail, by their code', async () => {
  const url = await servedWithLimits({})

  await new RawStream(url).run('SELECT nothing', 'SELECT 1', 'COMMIT')

  expect(await metricOf(url, 'synod_http_failed_statements_total{code="SQLITE_ERROR"}')).toBe(2)
})

test('with 1 GiB, every token gets the largest results, and with less, smaller ones', () => {
  const resultsWith = (mebibytes: number) => {
    const limits = limitsFor(mebibytes * mebibyte)
    return [limits, readOnlyLimitsOf(limits)].map(({ responseBytes }) => responseBytes / mebibyte)
  }

  expect([resultsWith(1024), resultsWith(256)]).toEqual([
    [32, 32],
    [8, 8],
  ])
})
