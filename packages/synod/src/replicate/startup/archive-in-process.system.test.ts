import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { clusterOf, column, open, patiently } from '../../../test/fixtures/libsql/members.ts'
import { archivedThrough } from '../../../test/fixtures/replicate/archived.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import type { Client } from '../../api/libsql.ts'
import { libsqlMachine } from '../../libsql/storage/machine.ts'
import { readLeases } from '../archive/leases.ts'
import { aliveIn, readFamily } from '../archive/restore/family.ts'
import { openStore } from '../archive/stores/open-store.ts'
import { silent } from '../options.ts'

// Goal: neither a copy, nor a rehearsal, nor a missing volume takes the place of production's archive.
// Method: real members, with an archive in a directory.

/** Inserts the value, and returns the lineage once that has it, and has a lease. */
async function archive(client: Client, url: string, value: number): Promise<string> {
  await client.batch(['CREATE TABLE IF NOT EXISTS t (v)', `INSERT INTO t VALUES (${value})`], 'write')
  const { lineage } = await archivedThrough(url, await client.member, libsqlMachine())

  const store = await openStore(url)
  await expect.poll(async () => (await readLeases(store, lineage, {})).leases, patiently).toHaveLength(1)
  return lineage
}

function recorder(): { readonly log: typeof silent; readonly said: () => string } {
  const lines: string[] = []
  const warn = (message: string, fields?: object): void => void lines.push(message + JSON.stringify(fields))
  return { log: { ...silent, warn }, said: () => lines.join('\n') }
}

test("a copy of a running member's directory writes a lineage of its own, which supersedes nothing", async () => {
  const url = pathToFileURL(folder()).href
  const data = folder()
  const production = await archive(open({ data, archive: { url } }), url, 1)

  // Closing a file in this process would drop SQLite's locks.
  const copied = join(folder(), 'copy')
  execFileSync('cp', ['-a', data, copied])
  const staging = await archive(open({ data: copied, archive: { url } }), url, 2)

  const alive = aliveIn(await readFamily(await openStore(url), {}))
  expect(alive.map(({ name }) => name).toSorted()).toEqual([production, staging].toSorted())
})

test('a restore into the archive of a running cluster waits until that has stopped', async () => {
  const url = pathToFileURL(folder()).href
  const production = open({ data: folder(), archive: { url } })
  await archive(production, url, 1)
  const { log, said } = recorder()

  const rehearsal = open({ data: folder(), archive: { url, restore: true }, log })
  await expect.poll(said, patiently).toMatch(/restore\.from|restored lineage/)
  await production.execute('INSERT INTO t VALUES (2)')
  await production.close()

  expect(await column(rehearsal, 'SELECT v FROM t')).toEqual([1, 2])
})

test('a member that restarts without the volume of its archive writes nothing below the mount point', async () => {
  const mountPoint = folder()
  const unmounted = join(folder(), 'volume')
  const url = pathToFileURL(mountPoint).href
  const config = { data: folder(), archive: { url } }
  const first = open(config)
  await archive(first, url, 1)
  await first.close()
  const { log, said } = recorder()

  renameSync(mountPoint, unmounted)
  mkdirSync(mountPoint)
  const second = open({ ...config, log })
  await second.execute('INSERT INTO t VALUES (2)')
  await expect.poll(() => said() + readdirSync(mountPoint).join(), patiently).toContain('.uploads')

  expect(readdirSync(mountPoint)).toEqual([])
  rmdirSync(mountPoint)
  renameSync(unmounted, mountPoint)
  await archive(second, url, 3)
})

test('a member that gets another URL uses its empty directory', async () => {
  const oldUrl = pathToFileURL(folder()).href
  const url = pathToFileURL(folder()).href
  const data = folder()
  const first = open({ data, archive: { url: oldUrl } })
  const lineage = await archive(first, oldUrl, 1)
  await first.close()

  const continued = await archive(open({ data, archive: { url } }), url, 2)

  expect(continued).toBe(lineage)
})

test('followers remember that the directory of another URL is in use', async () => {
  const oldUrl = pathToFileURL(folder()).href
  const url = pathToFileURL(folder()).href
  const { a, b } = await clusterOf('a', 'b')
  const first = [open({ ...a, archive: { url: oldUrl } }), open({ ...b, archive: { url: oldUrl } })] as const
  await archive(first[0], oldUrl, 1)
  await Promise.all(first.map(async (client) => client.close()))

  open({ ...b, archive: { url } })
  await archive(open({ ...a, archive: { url } }), url, 2)

  const recordedUrls = (): string[] => [a, b].map(({ data }) => readFileSync(join(data, 'archive-url'), 'utf8'))
  await expect.poll(recordedUrls, patiently).toEqual([url, url])
})
