import { collections, replicate, table } from 'synod'
import { expect, onTestFinished, test } from 'vitest'
import { rowsOf } from '../../../test/fixtures/replicate/sql-cluster.ts'
import { Cluster, failure } from '../../../test/fixtures/replicate/sum-cluster.ts'

// `cluster.run` runs `synod replicate` at member a, and `failure(code, text)` matches an exit code and part of an error.

type Key = string | number | readonly (string | number)[]

async function clusterWith(rows: readonly (readonly [Key, unknown])[]): Promise<Cluster> {
  const cluster = await Cluster.withPortsFor(1)
  const schema = { things: table<Key, unknown>(), empty: table<string, number>() }
  const machine = collections(schema, ({ things }, [key, value]: readonly [Key, unknown]) => things.set(key, value))

  const member = await replicate({ ...cluster.options('a'), machine })
  onTestFinished(async () => member.close())
  await Promise.all(rows.map(async (row) => member.propose(row)))
  return cluster
}

test('get lists the tables, and selects rows by key, prefix and limit', async () => {
  const keys: Key[] = [7, '7', '70', 'ann', ['ann', 1], ['ann', 2], ['bob', 1]]
  const cluster = await clusterWith(keys.map((key) => [key, 0]))
  const keysFor = async (...args: string[]): Promise<unknown> =>
    (rowsOf(await cluster.run('get', 'things', '--json', ...args)) as { key: Key }[]).map(({ key }) => key)

  expect((await cluster.run('get')).stdout).toBe('TABLE   ROWS\nthings  7\nempty   0\n')

  expect(await keysFor()).toEqual(keys)
  expect(await keysFor('7')).toEqual([7, '7'])
  expect(await keysFor('"7"')).toEqual(['7'])
  expect(await keysFor('--prefix=7')).toEqual(['7', '70'])
  expect(await keysFor('--prefix=["ann"]', '--from=["ann",2]')).toEqual([['ann', 2]])

  const cut = await cluster.run('get', 'things', '--limit=1')
  expect(cut).toMatchObject({
    code: 0,
    stdout: 'KEY  VALUE\n7    0\n',
    stderr: expect.stringContaining('more than 1 row'),
  })

  expect(await cluster.run('get', 'things', 'eve')).toMatchObject(failure(4, 'has no row with the key eve'))
  expect(await cluster.run('get', 'constructor')).toMatchObject(failure(1, 'The tables are: things, empty'))
  expect(await cluster.run('get', 'things', '[ann')).toMatchObject(failure(2, 'is not JSON'))
  expect(await cluster.run('sql', 'SELECT 1')).toMatchObject(failure(1, 'use `synod replicate get`'))
  expect(await cluster.run('export', cluster.path('out.db'))).toMatchObject(failure(1, 'not the backup of a sqlite()'))
})

test('get shows values beyond JSON, aligns wide characters, and escapes control characters', async () => {
  const rich = new Map<unknown, unknown>([[2n ** 64n, new Set([new Date(0), Uint8Array.of(255)])]])
  const cluster = await clusterWith([
    ['abcdef', rich],
    ['e\u0301👍', 1],
    ['日本', '\u009B2J'],
  ])

  const { stdout } = await cluster.run('get', 'things')

  expect(stdout.split('\n')).toEqual([
    'KEY       VALUE',
    '"abcdef"  {"$map":[[{"$integer":"18446744073709551616"},{"$set":[{"$date":"1970-01-01T00:00:00.000Z"},{"$base64":"/w=="}]}]]}',
    '"e\u0301👍"     1',
    '"日本"    "\\u009b2J"',
    '',
  ])
})
