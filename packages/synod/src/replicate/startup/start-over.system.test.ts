import { mkdirSync, readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect, onTestFinished, test, vi } from 'vitest'
import { archivedThrough } from '../../../test/fixtures/replicate/archived.ts'
import { WrittenLineage } from '../../../test/fixtures/replicate/written-lineage.ts'
import { clusterOf, column, open, patiently } from '../../../test/fixtures/libsql/members.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { collections, replicate, table } from '../../api/index.ts'
import type { Client, Config } from '../../api/libsql.ts'
import { readConfig } from '../../libsql/startup/config.ts'
import { libsqlMachine } from '../../libsql/storage/machine.ts'
import { silent } from '../options.ts'
import { openStore } from '../archive/stores/open-store.ts'
import { deleteLineage } from '../archive/restore/delete-lineage.ts'
import { startOverArchive } from './start-over.ts'
import { today } from '../../runtime/creation-consent.ts'

// Goal: after all disks are lost, a service comes back from its archive, and never starts empty by accident.
// Method: real members, with an archive in a directory.

function newArchive(): string {
  return pathToFileURL(folder()).href
}

/** Runs the statements, waits until they are archived, and closes the client. Returns the newest lineage. */
async function writeAndClose(client: Client, url: string, ...statements: string[]): Promise<string> {
  await client.batch(statements, 'write')
  const { lineage } = await archivedThrough(url, await client.member, libsqlMachine())
  await client.close()
  return lineage
}

test('a lone member refuses to start over its archive, restores it on request, and survives a second loss', async () => {
  const url = newArchive()
  const original = join(folder(), 'app.db')
  const db = new DatabaseSync(original)
  db.exec('CREATE TABLE t (v); INSERT INTO t VALUES (1)')
  db.close()
  const onNewDisk = (archive: Omit<NonNullable<Config['archive']>, 'url'>): Client =>
    open({ url: `file:${original}`, data: folder(), archive: { url, ...archive } })

  const first = await writeAndClose(onNewDisk({ restore: true }), url, 'INSERT INTO t VALUES (2)')

  await expect(onNewDisk({}).member).rejects.toThrow(`restore: { lineage: '${first}' }`)

  const restored = onNewDisk({ restore: { lineage: first } })
  expect(await column(restored, 'SELECT v FROM t')).toEqual([1, 2])
  const second = await writeAndClose(restored, url, 'INSERT INTO t VALUES (3)')
  expect(second).not.toBe(first)

  await expect(onNewDisk({ restore: { lineage: first } }).member).rejects.toThrow('is out of date')
  expect(await column(onNewDisk({ restore: true }), 'SELECT v FROM t')).toEqual([1, 2, 3])
})

test('a copy only reads its source, never hides its own archive, and can be made again', async () => {
  const [from, url] = [newArchive(), newArchive()]
  const production = { data: folder(), archive: { url: from } }
  const newCopy = (): Client => open({ data: folder(), archive: { url, restore: { from } } })
  const sourceFiles = (): unknown => readdirSync(fileURLToPath(from), { recursive: true })

  await expect(newCopy().member).rejects.toThrow(`the archive ${from} is empty`)
  await writeAndClose(open(production), from, 'CREATE TABLE t (v)', 'INSERT INTO t VALUES (1)')
  const filesBefore = sourceFiles()

  const copy = newCopy()
  expect(await column(copy, 'SELECT v FROM t')).toEqual([1])
  const lineageOfCopy = await writeAndClose(copy, url, 'DELETE FROM t')
  expect(sourceFiles()).toEqual(filesBefore)

  await expect(newCopy().member).rejects.toThrow('its own archive')

  await writeAndClose(open(production), from, 'INSERT INTO t VALUES (2)')
  await deleteLineage(await openStore(url), lineageOfCopy, {})
  expect(await column(newCopy(), 'SELECT v FROM t')).toEqual([1, 2])
})

test('an empty member waits while the archive cannot be listed, and one with data does not', async () => {
  const directory = join(folder(), 'archive')
  const archive = { url: pathToFileURL(directory).href, restore: true }
  const data = folder()
  mkdirSync(directory)
  await writeAndClose(open({ data, archive }), archive.url, 'CREATE TABLE t (v)', 'INSERT INTO t VALUES (1)')
  renameSync(directory, `${directory}-away`)

  const established = open({ data, archive })
  expect(await column(established, 'SELECT v FROM t')).toEqual([1])
  await established.close()

  const warn = vi.fn<(message: string) => void>()
  const closed = open({ data: folder(), archive, log: { ...silent, warn } })
  const empty = open({ data: folder(), archive })
  await expect.poll(() => warn.mock.calls.length, patiently).toBeGreaterThan(0)
  expect(warn.mock.calls[0]?.[0]).toContain('waiting for the archive')
  await closed.close()

  renameSync(`${directory}-away`, directory)
  expect(await column(empty, 'SELECT v FROM t')).toEqual([1])
})

test('three members restore one state, and a member whose peers have a cluster just joins', async () => {
  const url = newArchive()
  const machine = collections(
    { notes: table<string, string>() },
    {
      version: 1,
      execution: 'leader',
      commands: { add: ({ notes }, text: string) => notes.set(text, text) },
      queries: { all: ({ notes }) => [...notes.range()].map(([key]) => key) },
    },
  )
  const configs = await clusterOf('a', 'b', 'c')
  const start = async (node: 'a' | 'b' | 'c', members = configs[node].members ?? {}) => {
    const options = { node, members, data: folder(), machine, electionTimeout: 300, log: silent }
    const member = await replicate({ ...options, create: today(), archive: { url, restore: true } })
    onTestFinished(async () => member.close())
    return member
  }

  const lost = await start('a', { a: configs.a.members?.['a'] ?? '' })
  await lost.commands.add('old')
  await archivedThrough(url, lost, machine)
  await lost.close()

  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
  await a.commands.add('recent')
  for (const member of [a, b, c]) expect(await member.queries.all()).toEqual(['old', 'recent'])

  await c.close()
  const healed = await start('c')
  expect(await healed.queries.all()).toEqual(['old', 'recent'])
})

test('a restore counts as work and not as a wait, so that calls do not time out during it', async () => {
  const url = newArchive()
  await writeAndClose(open({ data: folder(), archive: { url } }), url, 'CREATE TABLE t (v)')
  const archive = { url, restore: true }
  const { member } = readConfig({ data: folder(), archive })
  const onWait = vi.fn<(reason: string | undefined) => void>()

  expect(await startOverArchive(member, archive, { log: silent, onWait })).toBe(true)

  expect(onWait).not.toHaveBeenCalled()
})

test('a cluster that begins over a log without a snapshot warns that its writes are left out', async () => {
  const url = newArchive()
  const lineage = new WrittenLineage()
  const key = lineage.segment(2, 6)
  await (await openStore(url)).put(key, lineage.store.get(key))
  const { member } = readConfig({ data: folder(), archive: { url } })
  const warn = vi.fn<(message: string) => void>()

  expect(await startOverArchive(member, { url }, { log: { ...silent, warn } })).toBe(false)

  expect(warn.mock.calls).toEqual([[expect.stringContaining('(index 6), but it has no snapshot')]])
})

test('an empty archive causes a warning if a restore was requested, and none otherwise', async () => {
  const url = newArchive()
  const { member } = readConfig({ data: folder(), archive: { url } })
  const warn = vi.fn<(message: string) => void>()
  const waits = { log: { ...silent, warn } }

  expect(await startOverArchive(member, { url }, waits)).toBe(false)
  expect(warn).not.toHaveBeenCalled()

  expect(await startOverArchive(member, { url, restore: true }, waits)).toBe(false)
  expect(warn.mock.calls).toEqual([[expect.stringContaining(`nothing was restored, because the archive ${url}`)]])
})
