import { cpSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { createClient } from 'synod/libsql'
import { expect, onTestFinished, test } from 'vitest'
import { runCommandInProcess, type Ended } from '../../../test/fixtures/processes.ts'
import { schema } from '../../../test/fixtures/replicate/notes-machine.ts'
import { rowsOf, sqlCluster, startLibsql, startSqlite } from '../../../test/fixtures/replicate/sql-cluster.ts'
import { Cluster, failure } from '../../../test/fixtures/replicate/sum-cluster.ts'

// `cluster.run` runs `synod replicate` at member a, `cluster.path(name, contents?)` returns the path of a temporary
// file, and `failure(code, text)` matches an exit code and part of an error.

/** Creates a plain SQLite file whose only note has the ID 9. */
function plainFile(cluster: Cluster): string {
  const file = cluster.path('plain.db')
  using db = new DatabaseSync(file)
  db.exec(`${schema} DELETE FROM notes; INSERT INTO notes (id) VALUES (9)`)
  return file
}

async function importFor(cluster: Cluster, node: string, ...args: string[]): Promise<Ended> {
  const members = `--members=a=${cluster.peerAddress('a')},b=${cluster.peerAddress('b')}`
  return runCommandInProcess([
    'replicate',
    'import',
    `--data=${cluster.path(node)}`,
    `--node=${node}`,
    members,
    ...args,
  ])
}

test('export writes a plain file, and never replaces one', async () => {
  const cluster = await sqlCluster('sqlite')
  const file = cluster.path('out.db')
  const taken = cluster.path('taken.db', 'precious')

  expect(await cluster.run('export', file)).toMatchObject({ code: 0, stdout: expect.stringContaining('exported') })
  expect(await cluster.run('export', taken)).toMatchObject(failure(1, 'taken.db exists'))

  using db = new DatabaseSync(file)
  expect(db.prepare('SELECT name, (SELECT count(*) FROM notes) AS notes FROM sqlite_master').all()).toEqual([
    { name: 'notes', notes: 3 },
  ])
  expect(readFileSync(taken, 'utf8')).toBe('precious')
  expect(readdirSync(cluster.path('.')).toSorted()).toEqual(['a', 'out.db', 'taken.db'])
})

test('members of synod/libsql that have imported the same file form a cluster', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const file = plainFile(cluster)

  for (const node of ['a', 'b']) expect(await importFor(cluster, node, file)).toMatchObject({ code: 0 })
  expect(await importFor(cluster, 'a', file)).toMatchObject(failure(1, 'already belongs to a member'))
  await Promise.all(['a', 'b'].map(async (node) => startLibsql(cluster, node, ['a', 'b'])))

  expect(rowsOf(await cluster.run('sql', '--json', 'SELECT id FROM notes'))).toEqual([[9]])
})

test('members of a sqlite() machine that have imported the same file form a cluster', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const file = plainFile(cluster)
  const machine = `--machine=${import.meta.dirname}/../../../test/fixtures/replicate/notes-machine.ts`

  for (const node of ['a', 'b']) expect(await importFor(cluster, node, file, machine)).toMatchObject({ code: 0 })
  await Promise.all(['a', 'b'].map(async (node) => startSqlite(cluster, node, { members: ['a', 'b'] })))

  expect(rowsOf(await cluster.run('sql', '--json', 'SELECT id FROM notes'))).toEqual([[9]])
})

test('an import says how many tables it has found, and warns if there are none', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const dump = 'BEGIN; CREATE TABLE t (v); CREATE VIRTUAL TABLE words USING fts5 (v); COMMIT;'

  const full = await importFor(cluster, 'a', cluster.path('full.sql', dump))
  const empty = await importFor(cluster, 'b', cluster.path('empty.sql', 'BEGIN; COMMIT;'))

  expect(full).toMatchObject({ code: 0, stdout: expect.stringContaining('with 2 tables'), stderr: '' })
  expect(empty).toMatchObject({ code: 0, stderr: expect.stringContaining('has no tables') })
})

test('a failed import leaves only its mark', async () => {
  const cluster = await Cluster.withPortsFor(2)
  mkdirSync(cluster.path('b'))
  cluster.path('b/precious', 'data')

  expect(await importFor(cluster, 'a', cluster.path('missing.db'))).toMatchObject(failure(1, 'does not exist'))
  expect(await importFor(cluster, 'a', cluster.path('text.db', 'text'))).toMatchObject(failure(1, 'not a database'))
  expect(await importFor(cluster, 'b', plainFile(cluster))).toMatchObject(failure(1, 'needs an empty directory'))

  const visibleIn = (node: string): string[] =>
    readdirSync(cluster.path(node)).filter((name) => !name.startsWith('.lock'))
  expect(visibleIn('a')).toEqual(['.import'])
  expect(visibleIn('b')).toEqual(['precious'])
})

test('backup and import take the newest of several survivors', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const run = async (...args: string[]): Promise<Ended> => runCommandInProcess(['replicate', ...args])
  const newest = cluster.path('newest')
  const lagging = cluster.path('lagging')
  const write = async (sql: string): Promise<void> => {
    const client = createClient({ data: newest })
    await client.execute(sql)
    await client.close()
  }
  // An earlier copy stands in for a member that has lagged.
  await write('CREATE TABLE t (v)')
  cpSync(newest, lagging, { recursive: true })
  await write('INSERT INTO t VALUES (7)')

  await run('backup', `${lagging}.backup`, '--data', lagging)
  const saved = await run('backup', `${newest}.backup`, '--data', newest, '--data', lagging)
  const imported = await run('import', `${lagging}.backup`, `${newest}.backup`, '--data', cluster.path('new'))

  expect(saved.stdout).toContain(`Chose ${newest}, because`)
  expect(imported.stdout).toContain(`Chose ${newest}.backup, because`)
  const restored = createClient({ data: cluster.path('new') })
  onTestFinished(async () => restored.close())
  expect((await restored.execute('SELECT v FROM t')).rows[0]?.[0]).toBe(7)
})

test('a stopped member is repaired beside a quorum, and its backup starts a new cluster', async () => {
  const cluster = await Cluster.withPortsFor(3)
  const names = ['a', 'b', 'c']
  const members = `--members=${names.map((name) => `${name}=${cluster.peerAddress(name)}`).join(',')}`
  const data = `--data=${cluster.path('c')}`
  const backup = cluster.path('c.backup')
  const run = async (...args: string[]): Promise<Ended> => runCommandInProcess(['replicate', ...args])
  const [, , c] = await Promise.all(names.map(async (node) => startLibsql(cluster, node, names)))
  await c?.execute('CREATE TABLE t AS SELECT 7')

  expect(await run('backup', backup, data)).toMatchObject(failure(1, 'backup FILE --endpoints'))
  await c?.close()
  expect(await run('backup', backup, data)).toMatchObject({ code: 0, stdout: expect.stringContaining('command') })
  expect(await run('sql', '--database', backup, 'SELECT 1')).toMatchObject(failure(1, 'serve --import'))
  expect(await run('repair', data, '--node=c', members)).toMatchObject({ code: 0 })
  expect(await run('import', backup, `--data=${cluster.path('new')}`)).toMatchObject({ code: 0 })

  const repaired = await startLibsql(cluster, 'c', names)
  const restored = createClient({ data: cluster.path('new') })
  onTestFinished(async () => restored.close())
  for (const client of [repaired, restored]) expect((await client.execute('SELECT * FROM t')).rows[0]?.[0]).toBe(7)
})

test('convert refuses a directory that is not a member, without naming a flag that it lacks', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const parent = cluster.path('parent')
  mkdirSync(parent)

  const ended = await runCommandInProcess(['replicate', 'convert', parent])

  expect(ended).toMatchObject(failure(1, `synod: ${parent} is not the directory of a member`))
})
