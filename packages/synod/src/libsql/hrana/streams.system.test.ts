import { expect, test } from 'vitest'
import { column, patiently } from '../../../test/fixtures/libsql/members.ts'
import {
  execute,
  RawStream,
  send,
  servedAlone,
  servedCluster,
  servedWithLimits,
  unlessBlocked,
} from '../../../test/fixtures/libsql/url.ts'

// Goal: streams behave like separate connections, wherever their requests arrive. Method: exact requests to real members.

const all = 'SELECT v FROM t'
const insert = 'INSERT INTO t VALUES (1)'

test('streams with different settings affect neither each other nor the embedded client', async () => {
  const members = await servedCluster()
  const [{ embedded }] = members
  await embedded.execute('CREATE TABLE child (id PRIMARY KEY, parent REFERENCES child)')

  const insertOrphan = async (id: number): Promise<string[]> => {
    const stream = new RawStream(members[id % 3]?.url ?? '')
    await stream.run(`PRAGMA foreign_keys = ${id % 2}`)
    stream.url = members[(id + 1) % 3]?.url ?? ''
    return stream.run(`INSERT INTO child VALUES (${id}, -1)`)
  }
  const ids = Array.from({ length: 40 }, (_, id) => id)
  const outcomes = await Promise.all(ids.map(insertOrphan))

  expect(outcomes.flat()).toEqual(ids.map((id) => (id % 2 === 0 ? 'ok' : 'SQLITE_CONSTRAINT_FOREIGNKEY')))
  expect(await column(embedded, 'PRAGMA foreign_keys')).toEqual([1])
})

test("a stream's counters and settings go with it to another member, and the next stream has none of them", async () => {
  const [first, second] = await servedCluster()
  const stream = new RawStream(first.url)
  await stream.run('PRAGMA case_sensitive_like = ON', 'INSERT INTO t (rowid) VALUES (7), (8)')
  await first.embedded.close()
  const questions = ['SELECT last_insert_rowid()', 'SELECT changes()', "SELECT 'a' LIKE 'A'"]

  stream.url = second.url
  const own = await stream.run(...questions, 'UPDATE t SET v = last_insert_rowid() RETURNING v')
  const others = await new RawStream(second.url).run(...questions, 'UPDATE t SET v = last_insert_rowid() RETURNING v')

  expect(own).toEqual(['8', '2', '0', '8'])
  expect(others).toEqual(['0', '0', '1', '0'])
})

test("a stream's temporary table is reached through any member, and no other stream sees it", async () => {
  const [first, second] = await servedCluster()
  const stream = new RawStream(first.url)
  await stream.run('CREATE TEMP TABLE mine AS SELECT 5')

  stream.url = second.url
  const own = await stream.run('SELECT * FROM mine')
  await stream.pipeline({ type: 'close' })

  expect([own, await new RawStream(first.url).run('SELECT * FROM mine')]).toEqual([['5'], ['SQLITE_ERROR']])
})

test('a baton that was used runs nothing', async () => {
  const { url, embedded } = await servedAlone()
  const stream = new RawStream(url)
  await stream.run('BEGIN')
  const copy = Object.assign(new RawStream(url), { baton: stream.baton })
  await stream.run(insert)

  expect(await copy.run(insert)).toEqual(['SQLITE_BUSY'])
  expect(await stream.run('COMMIT')).toEqual(['ok'])
  expect(await column(embedded, all)).toEqual([1])
})

test.for([[[insert, 'COMMIT']], [['ROLLBACK', insert]], [['COMMIT']]] as const)(
  'the second copy of %j runs nothing, and never says that nothing was applied',
  async ([statements]) => {
    const { url, embedded } = await servedAlone()
    const stream = new RawStream(url)
    await stream.run('BEGIN', ...(statements.length === 1 ? [insert] : []))
    const copy = Object.assign(new RawStream(url), { baton: stream.baton })
    await stream.run(...statements)

    const outcomes = await copy.run(...statements)

    expect(outcomes).toEqual(statements.map((sql) => (sql === 'ROLLBACK' ? 'ok' : 'SYNOD_OUTCOME_UNKNOWN')))
    expect(await column(embedded, all)).toEqual([1])
  },
)

test('a repeated request has an unknown outcome even if its errors fill the response', async () => {
  const stream = new RawStream(await servedWithLimits({ responseBytes: 1000 }))
  const statements = ['COMMIT', ...Array.from({ length: 9 }, () => insert)]
  await stream.run('BEGIN')
  const copy = Object.assign(new RawStream(stream.url), { baton: stream.baton })
  await stream.run(...statements)

  const outcomes = await copy.run(...statements)

  expect(outcomes).toEqual(statements.map(() => 'SYNOD_OUTCOME_UNKNOWN'))
})

test.for([
  ['a RELEASE', [execute('SAVEPOINT a')], execute('RELEASE a')],
  [
    'a stored COMMIT',
    [{ type: 'store_sql', sql_id: 1, sql: 'COMMIT' }, execute('BEGIN')],
    { type: 'execute', stmt: { sql_id: 1 } },
  ],
] as const)('the second copy of %s that has committed has an unknown outcome', async ([, beginning, ending]) => {
  const stream = new RawStream((await servedAlone()).url)
  await stream.pipeline(...beginning, execute(insert))
  const copy = Object.assign(new RawStream(stream.url), { baton: stream.baton })
  await stream.pipeline(ending)

  expect(await copy.pipeline(ending)).toMatchObject([{ error: { code: 'SYNOD_OUTCOME_UNKNOWN' } }])
})

test('a transaction that has passed its time limit stays aborted until its ROLLBACK', async () => {
  const { url, embedded } = await servedAlone({}, { transactionTimeLimit: 100 })
  const stream = new RawStream(url)
  await stream.run('BEGIN', insert)

  await embedded.execute('INSERT INTO t VALUES (2)')

  expect([await stream.run(insert), await stream.isAutocommit()]).toEqual([['SQLITE_BUSY'], false])
  expect(await stream.run('ROLLBACK', 'SELECT group_concat(v) FROM t')).toEqual(['ok', '2'])
})

test('the statements behind a BEGIN that fails do not run outside their transaction', async () => {
  const [first, second, third] = await servedCluster({ timeout: 5000 })
  await Promise.all([second.embedded.close(), third.embedded.close()])
  const stream = new RawStream(first.url)

  const results = await stream.pipeline(execute('BEGIN'), execute(insert), execute('PRAGMA foreign_keys'))

  expect(results).toEqual([results[0], results[0], results[0]])
  expect([results[0].error.code, await stream.run('PRAGMA foreign_keys')]).toEqual(['SQLITE_BUSY', ['1']])
})

test.for([
  ['a script', [{ type: 'sequence', sql: 'BEGIN; INSERT INTO missing VALUES (1); COMMIT' }]],
  ['a script before its BEGIN', [{ type: 'sequence', sql: 'INSERT INTO missing VALUES (1); BEGIN' }]],
  ['a COMMIT', ['BEGIN', 'INSERT INTO child VALUES (1, 2)', 'COMMIT'].map((sql) => execute(sql))],
] as const)('if %s fails, the statements before the ROLLBACK behind it do not run', async ([, failing]) => {
  const { url, embedded } = await servedAlone()
  await embedded.execute('CREATE TABLE child (id PRIMARY KEY, parent REFERENCES child DEFERRABLE INITIALLY DEFERRED)')

  await new RawStream(url).pipeline(
    ...failing,
    execute(insert),
    execute('ROLLBACK'),
    execute('INSERT INTO t VALUES (2)'),
  )

  expect(await column(embedded, all)).toEqual([2])
})

test('clients that vanish while they wait for the lock, here or through another member, never get it', async () => {
  const [first, second] = await servedCluster({ transactionTimeLimit: 600_000 })
  const holder = new RawStream(first.url)
  await holder.run('BEGIN')

  // Its stored text keeps this stream on the first member.
  const forwarded = new RawStream(first.url)
  await forwarded.pipeline({ type: 'store_sql', sql_id: 1, sql: all })
  forwarded.url = second.url

  const vanishing = new AbortController()
  const waiting = [new RawStream(first.url), new RawStream(second.url), forwarded].map((stream) => {
    stream.options = { signal: vanishing.signal }
    return stream.run('BEGIN', insert)
  })
  const openStreams = async () => (await send(`${first.url}/metrics`, '', { method: 'GET' })).body
  await expect.poll(openStreams, patiently).toContain('synod_http_open_streams 1\n')
  vanishing.abort()
  await Promise.allSettled(waiting)

  expect(await new RawStream(second.url).run('SELECT count(*) FROM t')).toEqual(['0'])
  await holder.run('COMMIT')
  expect(await unlessBlocked(new RawStream(second.url).run('INSERT INTO t VALUES (2)', all))).toEqual(['ok', '2'])
})

test('a script may begin a transaction, and a later one may end it', async () => {
  const { url, embedded } = await servedAlone()
  const stream = new RawStream(url)

  await stream.pipeline({ type: 'sequence', sql: `${insert}; BEGIN; INSERT INTO t VALUES (2)` })
  const during = [await stream.isAutocommit(), await column(embedded, all)]
  await stream.pipeline({ type: 'sequence', sql: 'COMMIT; INSERT INTO t VALUES (3)' })

  expect(during).toEqual([false, [1]])
  expect(await column(embedded, all)).toEqual([1, 2, 3])
})

test('a transaction in a batch without a ROLLBACK stays open after an error', async () => {
  const { url, embedded } = await servedAlone()
  const stream = new RawStream(url)
  const steps = ['BEGIN', insert, 'INSERT INTO missing VALUES (1)', 'COMMIT'].map((sql, at) => ({
    stmt: { sql },
    condition: at === 0 ? null : { type: 'ok', step: at - 1 },
  }))

  await stream.pipeline({ type: 'batch', batch: { steps } })

  expect([await stream.run('COMMIT'), await column(embedded, all)]).toEqual([['ok'], [1]])
})

test('describe runs nothing, and sees what its own transaction has created', async () => {
  const { url, embedded } = await servedAlone()
  const stream = new RawStream(url)
  const describe = async (sql: string) => (await stream.pipeline({ type: 'describe', sql }))[0]

  const ofWrite = await describe('INSERT INTO t VALUES (:v) RETURNING v')
  await describe('PRAGMA user_version = 5')
  await stream.run('BEGIN', 'CREATE TABLE fresh (name TEXT)')
  const ofFresh = await describe('SELECT * FROM fresh')
  await describe(insert)
  await stream.run('COMMIT')

  expect(ofWrite.response.result).toEqual({
    params: [{ name: ':v' }],
    cols: [{ name: 'v', decltype: null }],
    is_explain: false,
    is_readonly: false,
  })
  expect(ofFresh.response.result.cols).toEqual([{ name: 'name', decltype: 'TEXT' }])
  expect((await describe('SELECT * FROM missing')).error.message).toContain('no such table')
  expect([await column(embedded, all), await column(embedded, 'PRAGMA user_version')]).toEqual([[], [0]])
})

test('a cursor has the baton, and then the rows and errors of each step', async () => {
  const { url } = await servedAlone()
  const steps = [{ stmt: { sql: "SELECT 2.0 AS a, x'ff' AS b" } }, { stmt: { sql: 'nonsense' } }]

  const { body } = await send(`${url}/v3/cursor`, JSON.stringify({ baton: null, batch: { steps } }))

  expect(body.split('\n')).toEqual([
    expect.stringMatching(/^\{"baton":"[\w-]+","base_url":null\}$/),
    '{"type":"step_begin","step":0,"cols":[{"name":"a","decltype":null},{"name":"b","decltype":null}]}',
    '{"type":"row","row":[{"type":"float","value":2.0},{"type":"blob","base64":"/w"}]}',
    '{"type":"step_end","affected_row_count":0,"last_insert_rowid":null}',
    expect.stringMatching(/^\{"type":"step_error","step":1,"error":\{"message":".*syntax error","code":"SQLITE_ERROR"/),
    '',
  ])
})

test('a response that is larger than a frame of the tunnel arrives whole', async () => {
  const [first, second] = await servedCluster()
  const stream = new RawStream(first.url)
  await stream.run('BEGIN READONLY')

  stream.url = second.url
  const [text] = await stream.run("SELECT replace(hex(zeroblob(4000000)), '0', char(1))")

  expect(text === '\u0001'.repeat(8_000_000)).toBe(true)
})
