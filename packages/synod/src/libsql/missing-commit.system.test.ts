import { expect, test } from 'vitest'
import { column, open } from '../../test/fixtures/libsql/members.ts'
import { execute, RawStream, remote, send, servedAlone } from '../../test/fixtures/libsql/url.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'

// Goal: the error or the success of a call says what has become of its writes. Method: a real member with the table `t`.

const close = { type: 'close' }
const missingCommit = { code: 'SQLITE_MISUSE', message: expect.stringContaining('without a COMMIT') }

function insert(value: number): string {
  return `INSERT INTO t VALUES (${value})`
}

test.for(['embedded', 'at the URL'])('a script fails if it leaves its writes uncommitted: %s', async (place) => {
  const { embedded, url } = await servedAlone()
  const client = place === 'embedded' ? embedded : remote(url)

  const cutOff = client.executeMultiple(`BEGIN; ${insert(1)}; COMMIT; SAVEPOINT a; ${insert(2)}; SELECT 1`)

  await expect(cutOff).rejects.toMatchObject(missingCommit)
  await client.executeMultiple(`BEGIN; ${insert(3)}; ROLLBACK; BEGIN; ${insert(4)}; COMMIT; BEGIN; SELECT 1`)
  expect(await column(embedded, 'SELECT * FROM t')).toEqual([1, 4])
})

test('a message that closes its stream fails exactly the writes that this rolls back', async () => {
  const { embedded, url } = await servedAlone()
  const statements = [insert(1), 'BEGIN', insert(2), 'COMMIT', 'BEGIN', insert(3), 'SELECT 1', insert(4)]

  const replies = await new RawStream(url).pipeline(...statements.map((sql) => execute(sql)), close)

  const failed = statements.filter((_, at) => replies[at].error?.code === missingCommit.code)
  expect(failed).toEqual([insert(3), insert(4)])
  expect(await column(embedded, 'SELECT * FROM t')).toEqual([1, 2])
})

test('a batch of version 1 fails if it skips its ROLLBACK, and has no COMMIT', async () => {
  const { url } = await servedAlone()
  const steps = [
    { stmt: { sql: 'BEGIN' } },
    { stmt: { sql: insert(1) } },
    { stmt: { sql: 'ROLLBACK' }, condition: { type: 'error', step: 1 } },
  ]

  const { body } = await send(`${url}/v1/batch`, JSON.stringify({ batch: { steps } }))

  expect(JSON.parse(body).result.step_errors).toMatchObject([null, missingCommit, null])
})

test("the missing COMMIT hides no statement's own error, and a later message may still give up the transaction", async () => {
  const { url } = await servedAlone()
  const abandoned = new RawStream(url)

  const [, first, second] = await new RawStream(url).pipeline(
    execute('BEGIN'),
    execute(insert(1)),
    execute('oops'),
    close,
  )
  await abandoned.run('BEGIN', insert(2))
  const ending = await abandoned.pipeline(execute('SELECT 1'), close)

  expect([first, second]).toMatchObject([{ type: 'ok' }, { error: { code: 'SQLITE_ERROR' } }])
  expect(ending).toMatchObject([{ type: 'ok' }, { type: 'ok' }])
})

test('a `setup` fails if it leaves its BEGIN open', async () => {
  const client = open({ data: folder(), setup: async (own) => own.execute('BEGIN') })

  await expect(client.execute('SELECT 1')).rejects.toMatchObject({ code: 'SYNOD_SETUP_FAILED', cause: missingCommit })
})

test.for(['embedded', 'at the URL'])('a script is busy or full only if it has committed nothing: %s', async (place) => {
  const { embedded, url } = await servedAlone()
  const client = place === 'embedded' ? embedded : remote(url)
  const tooLarge = 'INSERT INTO t VALUES (zeroblob(1000000))'

  const script = client.executeMultiple(`PRAGMA max_page_count = 50; ${insert(1)}; ${tooLarge}; ${insert(2)}`)

  await expect(script).rejects.toThrow(/^SQLITE_INTERRUPT: .* after statement 2, .*: database or disk is full/)
  expect(await column(embedded, 'SELECT * FROM t')).toEqual([1])
})
