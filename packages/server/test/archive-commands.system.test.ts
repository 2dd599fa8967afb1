import { readdirSync, readFileSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import { replicate } from 'synod'
import { sqlite } from 'synod/sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { libsqlMachine } from '../../synod/src/libsql/machine.ts'
import { clusterOf, open } from '../../synod/test/fixtures/libsql/members.ts'
import { archivedThrough } from '../../synod/test/fixtures/replicate/archived.ts'
import { folder } from '../../synod/test/fixtures/sqlite-store.ts'
import { runCommandInProcess } from './fixtures/processes.ts'

// Goal: `synod replicate archive` brings back an earlier state without the user's code, and never less than was asked.
// Method: real members, with an archive in a directory.

async function archive(...args: string[]): ReturnType<typeof runCommandInProcess> {
  return runCommandInProcess(['replicate', 'archive', ...args])
}

function failure(code: number, text: string): object {
  return { code, stderr: expect.stringContaining(text) }
}

function rowsIn(file: string, sql: string): unknown[] {
  using db = new DatabaseSync(file)
  return db.prepare(sql).all()
}

test('a DELETE is undone while the cluster runs, and damage is reported', async () => {
  const directory = folder()
  const url = pathToFileURL(directory).href
  const client = open({ data: folder(), archive: { url } })
  const member = await client.member
  await client.batch(['CREATE TABLE t (v)', "INSERT INTO t (rowid, v) VALUES (7, 'tea')"], 'write')
  const { lineage, end } = await archivedThrough(url, member, libsqlMachine())
  await client.execute('DELETE FROM t')
  await archivedThrough(url, member, libsqlMachine())

  const output = folder()
  const file = join(output, 'before.db')
  const time = new Date(end.time).toISOString()
  const restored = await archive('restore', url, file, '--time', time, '--json')

  expect(JSON.parse(restored.stdout)).toMatchObject({ file, lineage })
  expect(rowsIn(file, 'SELECT rowid, v FROM t')).toEqual([{ rowid: 7, v: 'tea' }])
  expect(rowsIn(file, 'SELECT name FROM sqlite_master')).toEqual([{ name: 't' }])
  expect((await archive('list', url)).stdout).toMatch(new RegExp(`^Lineage ${lineage} .*\n  restorable `))
  expect(await archive('verify', url)).toMatchObject({ code: 0, stdout: expect.stringContaining('Verified') })

  const other = join(output, 'other.db')
  const contents = readFileSync(file)
  expect(await archive('restore', url, file)).toMatchObject(failure(1, 'exists'))
  expect(await archive('restore', url, other, '--time', time.slice(0, -1))).toMatchObject(failure(2, 'no time zone'))
  expect(await archive('restore', url, other, '--time', '2000-01-01T00:00Z')).toMatchObject(failure(1, 'first point'))
  expect(await archive('delete', url, lineage)).toMatchObject(failure(1, 'it is the newest lineage'))

  await client.close()
  for (const name of readdirSync(join(directory, lineage, 'snapshots')))
    truncateSync(join(directory, lineage, 'snapshots', name), 1000)

  expect(await archive('verify', url)).toMatchObject({ code: 1, stdout: expect.stringContaining('truncated') })
  expect(await archive('restore', url, other)).toMatchObject(failure(1, 'truncated'))
  expect(readdirSync(output)).toEqual(['before.db'])
  expect(readFileSync(file)).toEqual(contents)

  expect(await archive('delete', url, lineage, '--force')).toMatchObject({ code: 0 })
  expect(JSON.parse((await archive('list', url, '--json')).stdout)).toEqual({ lineages: [] })
})

test('a sqlite() machine is restored on both sides of a migration, without its code', async () => {
  const url = pathToFileURL(folder()).href
  const { node = '', members = {}, data } = (await clusterOf('a')).a
  const migrations = ['CREATE TABLE t (v)', "ALTER TABLE t ADD w DEFAULT 'new'"]

  const insertAtVersion = async (version: number): Promise<number> => {
    const machine = sqlite({
      migrations: migrations.slice(0, version),
      execution: 'leader',
      commands: { insert: (db) => void db.prepare('INSERT INTO t (v) VALUES (?)').run(version) },
    })
    const member = await replicate({ node, members, data, machine, electionTimeout: 100, archive: { url } })
    onTestFinished(async () => member.close())

    await member.commands.insert()
    const { end } = await archivedThrough(url, member, machine)
    await member.close()
    return end.index
  }
  const indexBefore = await insertAtVersion(1)
  await insertAtVersion(2)

  const before = join(folder(), 'before.db')
  expect(await archive('restore', url, before, '--index', String(indexBefore))).toMatchObject({ code: 0 })
  expect(rowsIn(before, 'SELECT * FROM t')).toEqual([{ v: 1 }])
  expect(await archive('verify', url)).toMatchObject({ code: 0 })
})
