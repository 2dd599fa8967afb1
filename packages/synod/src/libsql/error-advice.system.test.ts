import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { clusterOf, column, open } from '../../test/fixtures/libsql/members.ts'
import { archivedThrough } from '../../test/fixtures/replicate/archived.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { backupFromDirectory, restoreFromBackup, type Config } from '../api/libsql.ts'
import { libsqlMachine } from './storage/machine.ts'

// Goal: a member that cannot start or has stopped gives a code, names the library's page of the manual, and advises
// nothing that only the server has. Method: real members, whose files the tests change.

const page = '(docs/replicate/troubleshooting.md#when-a-member-stops)'

async function expectFailedStart(config: Config, code: string): Promise<void> {
  const withPage: unknown = expect.stringContaining(page)

  await expect(open(config).execute('SELECT 1')).rejects.toMatchObject({ code, message: withPage, stack: withPage })
}

async function usedDirectory(): Promise<string> {
  const data = folder()
  const client = open({ data })
  await client.execute('CREATE TABLE t (v)')
  await client.close()
  return data
}

function onCopyOfDirectory(member: Config): Config {
  const data = folder()
  cpSync(member.data, data, { recursive: true })
  return { ...member, data }
}

test.for(['identity', 'peers', 'openings'])('a damaged file %s fails the start as corrupt', async (name) => {
  const data = await usedDirectory()
  writeFileSync(join(data, name), 'damaged')

  await expectFailedStart({ data }, 'corrupt')
})

test.for(['state.sqlite', 'state.sqlite-undo'])('a damaged %s fails the start as corrupt', async (name) => {
  const data = await usedDirectory()
  writeFileSync(join(data, name), 'damaged')

  await expectFailedStart({ data }, 'corrupt')
})

test('a start over an archive with data fails with the code archive', async () => {
  const url = pathToFileURL(folder()).href
  const client = open({ data: folder(), archive: { url } })
  await client.execute('CREATE TABLE t (v)')
  await archivedThrough(url, await client.member, libsqlMachine())
  await client.close()

  const unknownLineage = { lineage: '20270102T053600Z-3f9a0c1b22de' }
  await expectFailedStart({ data: folder(), archive: { url } }, 'archive')
  await expectFailedStart({ data: folder(), archive: { url, restore: unknownLineage } }, 'archive')
})

test('a file that cannot be imported fails the start with the code import', async () => {
  const file = join(folder(), 'app.db')
  await expectFailedStart({ data: folder(), url: `file:${file}` }, 'import')

  writeFileSync(file, 'This is not a database.')
  await expectFailedStart({ data: folder(), url: `file:${file}` }, 'import')
})

test('a directory that cannot be used names the page too', async () => {
  const file = join(folder(), 'file')
  writeFileSync(file, '')

  await expectFailedStart({ data: join(file, 'data') }, 'directory')
})

test('a member on an older copy names the option for a restore, and no flag', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const olderCopy = folder()
  const peer = open(b)
  for (const table of ['first', 'second']) {
    const client = open(a)
    await client.execute(`CREATE TABLE ${table} (v)`)
    await peer.execute(`SELECT * FROM ${table}`)
    await client.close()
    if (table === 'first') cpSync(a.data, olderCopy, { recursive: true })
  }

  const reason = await open({ ...a, data: olderCopy }).member.then(
    async (member) => member.closed,
    (error: unknown) => error as Error,
  )

  expect(reason).toMatchObject({ code: 'reverted' })
  expect(reason?.message).toContain("`acceptRevertedMajority: 'NAME'`")
  expect(reason?.message).toContain(page)
  expect(reason?.message).not.toMatch(/--|replicate\(\)/)
})

test('a member with another history than the others stays out, and its writes can be saved', async () => {
  const { a, b, c } = await clusterOf('a', 'b', 'c')
  const run = async (sql: string, members: readonly Config[]): Promise<void> => {
    const clients = members.map(open)
    await clients[0]?.execute(sql)
    await Promise.all(clients.map(async (client) => client.execute('SELECT * FROM t')))
    await Promise.all(clients.map(async (client) => client.close()))
  }
  await run('CREATE TABLE t (v)', [a, b, c])
  const copies = [b, c].map(onCopyOfDirectory)
  await run("INSERT INTO t VALUES ('lost')", [a, b, c])
  const [restored = expect.unreachable()] = copies.map(open)
  await restored.execute("INSERT INTO t VALUES ('new')")

  const reason = await open(a).member.then(
    async (member) => member.closed,
    (error: unknown) => error as Error,
  )

  expect(reason).toMatchObject({ code: 'forked' })
  expect(reason?.message).toContain('docs/replicate/troubleshooting.md#if-the-history-has-forked')
  await expect(open(a).member).rejects.toMatchObject({ code: 'forked' })
  expect(await column(restored, 'SELECT v FROM t')).toEqual(['new'])

  const backup = join(folder(), 'a.backup')
  const rescued = { data: folder() }
  await backupFromDirectory(a, backup)
  await restoreFromBackup(rescued, backup)
  expect(await column(open(rescued), 'SELECT v FROM t')).toEqual(['lost'])
})

test('a SQLite file in place of a backup leads to the import', async () => {
  const file = join(await usedDirectory(), 'state.sqlite')

  await expect(restoreFromBackup({ data: folder() }, file)).rejects.toThrow('docs/replicate/data.md#import-a-database')
})
