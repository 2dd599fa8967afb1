import { mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import { replicate, type ArchiveRestore } from 'synod'
import { createClient } from 'synod/libsql'
import { sqlite } from 'synod/sqlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { today } from 'synod/internal/runtime'
import { runCommandInProcess, type Ended } from '../../../test/fixtures/processes.ts'
import { Cluster, failure, longTimeout } from '../../../test/fixtures/replicate/sum-cluster.ts'

// Goal: `synod replicate archive` brings back an earlier state without the user's code, and never less than was asked.
// Method: real members, with an archive in a directory. `cluster.path(name)` returns the path of a temporary file.

const silent = { debug() {}, info() {}, warn() {}, error() {} }

async function archive(...args: string[]): Promise<Ended> {
  return runCommandInProcess(['replicate', 'archive', ...args])
}

function newFolder(cluster: Cluster, name: string): string {
  mkdirSync(cluster.path(name))
  return cluster.path(name)
}

function rowsIn(file: string, sql: string): unknown[] {
  using db = new DatabaseSync(file)
  return db.prepare(sql).all()
}

/** Waits until the newest state in the archive has these rows in the table t. Returns its lineage and its time. */
async function archived(cluster: Cluster, url: string, rows: object[]): Promise<{ lineage: string; time: string }> {
  const file = cluster.path('newest.db')

  const restoreNewest = async (): Promise<{ lineage: string; time: string }> => {
    rmSync(file, { force: true })
    const restored = await archive('restore', url, file, '--json')
    expect(restored).toMatchObject({ code: 0 })
    expect(rowsIn(file, 'SELECT * FROM t')).toEqual(rows)
    return JSON.parse(restored.stdout) as { lineage: string; time: string }
  }
  return vi.waitFor(restoreNewest, { ...longTimeout, interval: 500 })
}

test('a DELETE is undone while the cluster runs, and damage is reported', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const directory = newFolder(cluster, 'archive')
  const url = pathToFileURL(directory).href
  const client = createClient({ data: cluster.path('a'), archive: { url }, create: today(), log: silent })
  onTestFinished(async () => client.close())

  await client.batch(['CREATE TABLE t (v)', "INSERT INTO t (rowid, v) VALUES (7, 'tea')"], 'write')
  const { lineage, time } = await archived(cluster, url, [{ v: 'tea' }])
  await client.execute('DELETE FROM t')
  await archived(cluster, url, [])

  const output = newFolder(cluster, 'output')
  const file = join(output, 'before.db')
  expect(await archive('restore', url, file, '--time', time)).toMatchObject({ code: 0 })

  expect(rowsIn(file, 'SELECT rowid, v FROM t')).toEqual([{ rowid: 7, v: 'tea' }])
  expect(rowsIn(file, 'SELECT name FROM sqlite_master')).toEqual([{ name: 't' }])
  expect((await archive('list', url)).stdout).toMatch(new RegExp(`^Lineage ${lineage} .*\n  restorable `))
  expect(await archive('verify', url)).toMatchObject({ code: 0, stdout: expect.stringContaining('Verified') })

  const other = join(output, 'other.db')
  const contents = readFileSync(file)
  expect(await archive('restore', url, file)).toMatchObject(failure(1, 'exists'))
  expect(await archive('restore', url, other, '--time', time.slice(0, -1))).toMatchObject(failure(2, 'no time zone'))
  expect(await archive('restore', url, other, '--time', '2000-01-01T00:00Z')).toMatchObject(failure(1, 'first point'))
  expect(await archive('delete', url, lineage)).toMatchObject(failure(1, 'no other lineage has all its writes'))

  // By these times, the store had the DELETE long before the members say that it ran.
  await client.close()
  const log = join(directory, lineage, 'log')
  for (const path of readdirSync(log, { recursive: true, encoding: 'utf8' })) utimesSync(join(log, path), 0, 0)

  const doubtful = await archive('restore', url, cluster.path('doubtful.db'), '--time', time)
  expect(doubtful).toMatchObject({ code: 0, stderr: expect.stringContaining('may be missing') })

  const snapshots = join(directory, lineage, 'snapshots')
  for (const name of readdirSync(snapshots)) truncateSync(join(snapshots, name), 1000)

  expect(await archive('verify', url)).toMatchObject({ code: 1, stdout: expect.stringContaining('truncated') })
  expect(await archive('restore', url, other)).toMatchObject(failure(1, 'truncated'))
  expect(readdirSync(output)).toEqual(['before.db'])
  expect(readFileSync(file)).toEqual(contents)

  expect(await archive('delete', url, lineage, '--force')).toMatchObject({ code: 0 })
  expect(JSON.parse((await archive('list', url, '--json')).stdout)).toEqual({ lineages: [] })
})

test('verify fails for a damaged or an old end, and a snapshot makes the end restorable again', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const directory = newFolder(cluster, 'archive')
  const url = pathToFileURL(directory).href
  const endpoint = cluster.clientAddress('a')
  const addresses = { node: 'a', members: { a: cluster.peerAddress('a') }, clients: { listen: endpoint } }
  const client = createClient({ ...addresses, data: cluster.path('a'), archive: { url }, create: today(), log: silent })
  onTestFinished(async () => client.close())

  // The log must stay smaller than the last snapshot, or the leader would take another by itself.
  await client.batch(['CREATE TABLE t (v)', 'CREATE TABLE ballast AS SELECT randomblob(200000)'], 'write')
  expect(await archive('snapshot', '--endpoints', endpoint)).toMatchObject({ code: 0 })
  await client.execute('INSERT INTO t VALUES (1)')
  const { lineage } = await archived(cluster, url, [{ v: 1 }])

  expect(await archive('verify', url, '--max-age', '24h')).toMatchObject({ code: 0 })
  expect(await archive('verify', url, '--max-age', '0s')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('too old'),
  })

  const log = readdirSync(join(directory, lineage, 'log'), { recursive: true, withFileTypes: true })
  for (const entry of log) if (entry.isFile()) truncateSync(join(entry.parentPath, entry.name))
  const verified = await archive('verify', url)
  expect(verified).toMatchObject({ code: 1, stdout: expect.stringContaining('archive snapshot') })

  expect(await archive('snapshot', '--endpoints', endpoint)).toMatchObject({ code: 0 })
  expect(await archive('restore', url, cluster.path('healed.db'))).toMatchObject({ code: 0 })
  expect(rowsIn(cluster.path('healed.db'), 'SELECT * FROM t')).toEqual([{ v: 1 }])
})

test('the writes before a migration are restored without the code of their version', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const url = pathToFileURL(newFolder(cluster, 'archive')).href
  const migrations = ['CREATE TABLE t (v)', 'ALTER TABLE t ADD w DEFAULT 0']

  const start = async (version: number, directory: string, restore?: ArchiveRestore) => {
    const machine = sqlite({
      migrations: migrations.slice(0, version),
      execution: 'leader',
      commands: { insert: (db, value: number) => void db.prepare('INSERT INTO t (v) VALUES (?)').run(value) },
      queries: { all: (db) => db.prepare('SELECT * FROM t').all() },
    })
    const options = {
      node: 'a',
      members: { a: cluster.peerAddress('a') },
      electionTimeout: 100,
      log: silent,
      create: today(),
    }
    const member = await replicate({ ...options, data: cluster.path(directory), machine, archive: { url, restore } })
    onTestFinished(async () => member.close())
    return member
  }

  // The first snapshot is there before the insert, so that a restore has to replay it.
  const old = await start(1, 'a')
  await archived(cluster, url, [])
  await old.commands.insert(1)
  const { time } = await archived(cluster, url, [{ v: 1 }])
  await old.close()

  const migrated = await start(2, 'a')
  await migrated.commands.insert(2)
  await archived(
    cluster,
    url,
    [1, 2].map((v) => ({ v, w: 0 })),
  )
  await migrated.close()

  const before = cluster.path('before.db')
  expect(await archive('restore', url, before, '--time', time)).toMatchObject({ code: 0 })
  expect(rowsIn(before, 'SELECT * FROM t')).toEqual([{ v: 1 }])
  expect(await archive('verify', url)).toMatchObject({ code: 0 })

  const restored = await start(2, 'new', { time })
  expect(await restored.queries.all()).toEqual([{ v: 1, w: 0 }])
})

test('verify says that a new archive needs its first snapshot', async () => {
  const url = pathToFileURL(newFolder(await Cluster.withPortsFor(1), 'archive')).href

  expect(await archive('verify', url)).toMatchObject(failure(1, 'wait for its first snapshot'))
})

test('keep replaces the longer time that a member has recorded, and refuses a wrong time or URL', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const directory = newFolder(cluster, 'archive')
  const url = pathToFileURL(directory).href
  expect(await archive('keep', url, '2h')).toMatchObject(failure(1, 'is empty'))

  const client = createClient({ data: cluster.path('a'), archive: { url }, create: today(), log: silent })
  onTestFinished(async () => client.close())
  await client.execute('CREATE TABLE t (v)')
  const { lineage } = await archived(cluster, url, [])
  const recorded = (): string[] => readdirSync(join(directory, lineage, 'keep'))
  await vi.waitFor(() => expect(recorded()).toEqual(['604800000']), longTimeout)

  expect(await archive('keep', url, '2')).toMatchObject(failure(2, 'is not a time'))
  expect(await archive('keep', url, '2h')).toMatchObject({ code: 0 })
  expect(recorded()).toEqual(['7200000'])
})
