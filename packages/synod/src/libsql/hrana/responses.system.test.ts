import { expect, test } from 'vitest'
import { execute, RawStream, remote, servedAlone, servedCluster } from '../../../test/fixtures/libsql/url.ts'

// Goal: results, descriptions and errors have the fields that sqld sends. Method: exact requests to real members.

const returning = (rowid: number): string => `INSERT INTO t (rowid, v) VALUES (${rowid}, 'x') RETURNING v`

test('an INSERT with RETURNING reports its rowid on every member, alone, in a batch and in a transaction', async () => {
  const rowids: unknown[] = []

  for (const { url } of await servedCluster()) {
    const client = remote(url)
    const alone = await client.execute(returning(7))
    const batch = await client.batch([returning(5), returning(6)], 'write')

    const transaction = await client.transaction('write')
    const inTransaction = await transaction.execute(returning(3))
    await transaction.execute('DELETE FROM t')
    await transaction.commit()

    rowids.push([alone, ...batch, inTransaction].map(({ lastInsertRowid }) => lastInsertRowid))
  }

  expect(rowids).toEqual(Array.from({ length: 3 }, () => [7n, 5n, 6n, 3n]))
})

test('the embedded client reports no rowid with RETURNING, as on a local file', async () => {
  const { embedded } = await servedAlone()

  const result = await embedded.execute(returning(7))

  expect([result.rows, result.lastInsertRowid]).toEqual([[{ v: 'x' }], undefined])
})

test('a result counts the rows that its statement has returned and changed', async () => {
  const stream = new RawStream((await servedAlone()).url)

  const results = await stream.pipeline(
    execute('INSERT INTO t VALUES (1), (2), (3)'),
    execute('SELECT v FROM t WHERE v > 1', { want_rows: false }),
    execute('DELETE FROM t WHERE v = 1 RETURNING v'),
  )

  expect(results.map(({ response }) => response.result)).toMatchObject([
    { rows_read: 0, rows_written: 3, query_duration_ms: expect.any(Number) },
    { rows_read: 2, rows_written: 0, query_duration_ms: expect.any(Number) },
    { rows_read: 1, rows_written: 1, query_duration_ms: expect.any(Number) },
  ])
})

test('describe names numbered parameters as SQLite does', async () => {
  const stream = new RawStream((await servedAlone()).url)

  const [{ response }] = await stream.pipeline({ type: 'describe', sql: "SELECT ?, ?3, :a, ?4, '?2', @b" })

  expect(response.result.params).toEqual([null, null, '?3', ':a', '@b'].map((name) => ({ name })))
})

test('describe calls the control of a transaction read-only, unless it takes the write lock', async () => {
  const stream = new RawStream((await servedAlone()).url)
  const reading = ['BEGIN', 'COMMIT', 'END', 'ROLLBACK', 'SAVEPOINT a', 'RELEASE a', 'ROLLBACK TO a']
  const statements = [...reading, 'begin immediate', 'BEGIN EXCLUSIVE', 'DELETE FROM t']

  const results = await stream.pipeline(...statements.map((sql) => ({ type: 'describe', sql })))

  const readOnly = statements.filter((_, at) => results[at].response.result.is_readonly === true)
  expect(readOnly).toEqual(reading)
})

const duplicate = 'INSERT INTO t (rowid) VALUES (1), (1)'
const sqldDuplicate = { code: 'SQLITE_CONSTRAINT', message: 'SQLite error: UNIQUE constraint failed: t.rowid' }

test("with `errors: 'sqld'`, a statement fails with the code and the message of sqld", async () => {
  const stream = new RawStream((await servedAlone({ errors: 'sqld' })).url)
  const statements = [duplicate, 'SELECT * FROM u', 'SELECT w FROM t', 'SELEC 1', 'SELECT 1; SELECT 2']

  const results = await stream.pipeline(...statements.map((sql) => execute(sql)), { type: 'sequence', sql: duplicate })

  expect(results.map(({ error }) => error)).toEqual([
    sqldDuplicate,
    { code: 'SQLITE_UNKNOWN', message: 'SQLite error: no such table: u' },
    { code: 'SQL_INPUT_ERROR', message: 'SQL input error: no such column: w' },
    { code: 'SQL_PARSE_ERROR', message: 'SQL string could not be parsed: near "SELEC": syntax error' },
    { code: 'SQL_MANY_STATEMENTS', message: 'SQL string contains more than one statement' },
    sqldDuplicate,
  ])
})

test("a forwarded statement gets sqld's error too, but a lost transaction keeps Synod's", async () => {
  const [first, second] = await servedCluster({}, { errors: 'sqld' })
  const stream = new RawStream(first.url)
  await stream.run('BEGIN IMMEDIATE')
  const usedBaton = stream.baton

  stream.url = second.url
  const [forwarded] = await stream.pipeline(execute(duplicate))
  await stream.run('ROLLBACK')
  stream.baton = usedBaton
  const [lost] = await stream.pipeline(execute(duplicate))

  expect(forwarded.error).toEqual(sqldDuplicate)
  expect(lost.error).toEqual({ code: 'SQLITE_BUSY', message: expect.stringMatching(/^the transaction was lost/) })
})
