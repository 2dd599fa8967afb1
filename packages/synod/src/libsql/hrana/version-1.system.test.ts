import { expect, test } from 'vitest'
import { column } from '../../../test/fixtures/libsql/members.ts'
import { RawStream, readOnlyToken, send, servedAlone, token } from '../../../test/fixtures/libsql/url.ts'
import { httpErrorOf } from './errors.ts'

// Goal: `/v1/execute` and `/v1/batch` respond as their clients expect. Method: exact requests to a member.

async function post(url: string, path: string, body: object, bearer?: string) {
  const response = await send(`${url}/v1/${path}`, JSON.stringify(body), new RawStream(url, bearer).options)
  return { status: response.status, ...JSON.parse(response.body) }
}

function stepsOf(...statements: string[]): object {
  return { batch: { steps: statements.map((sql) => ({ stmt: { sql } })) } }
}

test('a statement gets its result, or a status with its error', async () => {
  const { url } = await servedAlone({ token, readOnlyToken })
  const insert = { stmt: { sql: 'INSERT INTO t VALUES (?) RETURNING v', args: [{ type: 'real', value: 1.5 }] } }

  expect(await post(url, 'execute', insert, token)).toMatchObject({
    status: 200,
    result: { cols: [{ name: 'v' }], rows: [[{ type: 'float', value: 1.5 }]], last_insert_rowid: '1' },
  })
  expect(await post(url, 'execute', insert)).toMatchObject({ status: 401 })
  expect(await post(url, 'execute', insert, readOnlyToken)).toMatchObject({ status: 400, code: 'SQLITE_READONLY' })
  expect(await post(url, 'execute', { stmt: { sql: 'BEGIN' } }, token)).toMatchObject({ code: 'SQLITE_MISUSE' })
  expect(await post(url, 'execute', {}, token)).toMatchObject({ status: 400, message: 'stmt must be an object' })
})

test('only an unknown outcome has a status of 500 or more', () => {
  const statuses = ['SQLITE_ERROR', 'SQLITE_BUSY', 'SYNOD_OUTCOME_UNKNOWN'].map(
    (code) => httpErrorOf({ code, message: '' }).status,
  )

  expect(statuses).toEqual([400, 429, 500])
})

test('a batch reports each step, and leaves no transaction open', async () => {
  const { url, embedded } = await servedAlone()

  const steps = stepsOf('INSERT INTO t VALUES (1)', 'SELECT missing', 'BEGIN', 'INSERT INTO t VALUES (2)')
  const { status, result } = await post(url, 'batch', steps)

  expect(status).toBe(200)
  expect(result.step_errors).toMatchObject([
    null,
    { code: 'SQLITE_ERROR', message: 'no such column: missing' },
    null,
    { code: 'SQLITE_MISUSE' },
  ])
  await embedded.execute('INSERT INTO t VALUES (3)')
  expect(await column(embedded, 'SELECT v FROM t')).toEqual([1, 3])
})

test('a transaction without conditions is applied completely, or fails as a whole', async () => {
  const { url, embedded } = await servedAlone()
  const rebuild = (value: string) =>
    stepsOf(
      'BEGIN',
      'PRAGMA foreign_keys = ON',
      'CREATE TABLE new__t (v NOT NULL)',
      `INSERT INTO new__t SELECT ${value} FROM t`,
      'DROP TABLE t',
      'ALTER TABLE new__t RENAME TO t',
      'COMMIT',
    )
  await embedded.execute('INSERT INTO t VALUES (NULL)')

  expect(await post(url, 'batch', rebuild('v'))).toMatchObject({ status: 400, code: 'SQLITE_CONSTRAINT_NOTNULL' })
  expect(await column(embedded, 'SELECT v FROM t')).toEqual([null])

  const { result } = await post(url, 'batch', rebuild('coalesce(v, 0)'))
  expect(result.step_errors).toEqual(Array(7).fill(null))
  expect(await column(embedded, 'SELECT v FROM t')).toEqual([0])
})
