import { join } from 'node:path'
import { type Client, createClient as createFileClient, type IntMode, type ResultSet } from '@libsql/client'
import { expect, onTestFinished, test } from 'vitest'
import { type Call, scenarios, schema, valueCalls } from '../../../test/fixtures/libsql/compared-calls.ts'
import { column } from '../../../test/fixtures/libsql/members.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { isError } from '../../core/index.ts'
import { silent } from '../../runtime/guarded-logger.ts'
import { createClient } from '../create-client.ts'

// Goal: programs cannot tell the client from `@libsql/client` on a local file, except as the manual says. Method: make
// the same calls on both, and compare every outcome and the final tables.

/** The result's type also checks that the client is assignable to that of `@libsql/client`. */
function replicatedClient(data: string, intMode: IntMode): Client {
  const client = createClient({ data, intMode, log: silent })
  onTestFinished(() => client.close())
  return client
}

function fileClient(intMode: IntMode): Client {
  const client = createFileClient({ url: `file:${join(folder(), 'app.db')}`, intMode })
  onTestFinished(() => client.close())
  return client
}

/** Returns plain data with all that a program can observe of a result or an error. */
function observe(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(observe)
  if (value instanceof ArrayBuffer) return { bytes: [...new Uint8Array(value)] }

  if (isError(value)) {
    const { name, message, cause, code, extendedCode, rawCode, statementIndex } = value as Error &
      Record<string, unknown>
    return { name, message, code, extendedCode, rawCode, statementIndex, cause: observe(cause) }
  }

  if ('rowsAffected' in value) {
    // A file reports the rowid of an earlier transaction if this one has inserted nothing, so only the type must match.
    const { lastInsertRowid, ...fields } = value as ResultSet
    const json = JSON.stringify(value).replace(/"lastInsertRowid":"\d+"/, '"lastInsertRowid":"0"')
    return { ...fields, rows: fields.rows.map(observe), lastInsertRowid: typeof lastInsertRowid, json }
  }

  return Object.entries(Object.getOwnPropertyDescriptors(value)).map(([name, field]) => [
    name,
    { ...field, value: observe(field.value) },
  ])
}

async function outcomesOf(client: Client, calls: readonly Call[]): Promise<unknown[]> {
  await client.executeMultiple(schema)

  const outcomes: unknown[] = []
  for (const call of [...calls, contentsOf]) {
    const run = async (): Promise<unknown> => (typeof call === 'function' ? call(client) : client.execute(call))
    outcomes.push(await run().then(observe, (error: unknown) => ({ thrown: observe(error) })))
  }
  return outcomes
}

/** Returns the rows of all tables, as text, so that no `intMode` refuses them. */
async function contentsOf(client: Client): Promise<unknown> {
  const { rows } = await client.execute(
    `SELECT t.name, group_concat('quote("' || c.name || '")') FROM sqlite_master t, pragma_table_info(t.name) c
     WHERE t.type = 'table' GROUP BY t.name ORDER BY t.name`,
  )
  return client.batch(rows.map((row) => `SELECT ${row[1] as string} FROM "${row[0] as string}" ORDER BY 1`))
}

const cases: readonly (readonly [name: string, calls: readonly Call[], intMode: IntMode])[] = [
  ...Object.entries(scenarios).map(([name, calls]) => [name, calls, 'number'] as const),
  ['integers as numbers', valueCalls, 'number'],
  ['integers as bigints', valueCalls, 'bigint'],
  ['integers as strings', valueCalls, 'string'],
]

test.each(cases)('the outcomes are those of a local file: %s', async (_name, calls, intMode) => {
  const expected = await outcomesOf(fileClient(intMode), calls)

  const actual = await outcomesOf(replicatedClient(folder(), intMode), calls)

  for (const [index, outcome] of actual.entries()) {
    const call = calls[index]
    expect.soft(outcome, `call ${index} ${typeof call === 'string' ? call : ''}`).toEqual(expected[index])
  }
})

const largeText = 'x'.repeat(20 * 2 ** 20)
const largeBatch = ['INSERT INTO t VALUES (1)', { sql: 'INSERT INTO t VALUES (?)', args: [largeText] }]

test('a transaction may be larger than a log entry', async () => {
  const client = replicatedClient(folder(), 'number')
  await client.execute('CREATE TABLE t (v)')

  await client.batch(largeBatch)

  expect(await column(client, 'SELECT length(v) FROM t')).toEqual([1, largeText.length])
})
