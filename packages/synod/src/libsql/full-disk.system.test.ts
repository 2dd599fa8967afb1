import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { clusterOf, column, open } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { smallVolume } from '../../test/fixtures/sqlite/full-disk.ts'
import { silent } from '../replicate/options.ts'
import { databaseName } from '../sqlite/database-name.ts'

// Goal: a member refuses writes while its disk still has room for reads, deletions and a restart.
// Method: real members, for which the file system reports a small volume.

const mebibyte = 2 ** 20
const full = { code: 'SQLITE_FULL', message: expect.stringContaining('disk space') }

/** It changes enough pages for the member to measure the volume again. */
const insertMebibyte = `INSERT INTO t VALUES (randomblob(${mebibyte}))`

test('at the reserve, the database stops growing, but reads, deletions and a restart work', async () => {
  const volume = smallVolume()
  const data = folder()
  const before = open({ data })
  await before.batch(['CREATE TABLE t (v)', 'INSERT INTO t VALUES (1), (2), (3)'])

  volume.freeMebibytes = 20
  await expect(before.execute(insertMebibyte)).rejects.toMatchObject(full)
  await before.execute('DELETE FROM t WHERE v = 1')
  await before.close()
  const after = open({ data })
  await after.execute('UPDATE t SET v = 4 WHERE v = 3')

  expect(await column(after, 'SELECT v FROM t')).toEqual([2, 4])
  expect((await after.member).prometheusMetrics()).toMatch(/^synod_replicate_disk_free_bytes\S* 20971520$/m)
})

test('a deletion may use the reserve for new pages, but not all of it', async () => {
  const volume = smallVolume()
  const client = open({ data: folder() })
  await client.executeMultiple(`
    CREATE TABLE t (v);
    CREATE TABLE deleted (v);
    CREATE TRIGGER audit AFTER DELETE ON t BEGIN INSERT INTO deleted VALUES (randomblob(${mebibyte})); END;
    INSERT INTO t VALUES (1), (2)`)

  volume.freeMebibytes = 20
  await client.execute('DELETE FROM t WHERE v = 1')
  volume.freeMebibytes = 5

  await expect(client.execute('DELETE FROM t WHERE v = 2')).rejects.toMatchObject(full)
  expect(await column(client, 'SELECT v FROM t')).toEqual([2])
})

test('a large transaction that is refused leaves nothing, and all members go on', async () => {
  const volume = smallVolume()
  const { a, b } = await clusterOf('a', 'b')
  const maker = open(a)
  const follower = open(b)
  await maker.execute('CREATE TABLE t (v)')

  const reading = await maker.transaction('read')
  await maker.execute('INSERT INTO t VALUES (1)')

  volume.freeMebibytes = 30
  await expect(maker.execute(`INSERT INTO t VALUES (randomblob(${10 * mebibyte}))`)).rejects.toMatchObject(full)
  await follower.execute('INSERT INTO t VALUES (2)')
  await maker.execute('INSERT INTO t VALUES (3)')

  expect((await reading.execute('SELECT v FROM t')).rows).toEqual([])
  for (const client of [maker, follower]) {
    expect(await column(client, 'SELECT v FROM t')).toEqual([1, 2, 3])
    expect(await column(client, 'PRAGMA integrity_check')).toEqual(['ok'])
  }
})

test("the archive's copy of the database does not begin if it would take the reserve", async () => {
  const volume = smallVolume()
  const data = folder()
  const before = open({ data })
  await before.batch(['CREATE TABLE t (v)', `INSERT INTO t VALUES (zeroblob(${3 * mebibyte}))`])
  await before.close()
  const reports: string[] = []
  const report = (...message: unknown[]): void => void reports.push(inspect(message))
  const log = { ...silent, warn: report, error: report }

  volume.freeMebibytes = 28
  open({ data, log, archive: { url: pathToFileURL(folder()).href } })

  await expect.poll(() => reports.join(), { timeout: 30_000 }).toContain('too little free space')
})

test('the journal and the undo log stay within the reserve of a small volume', async () => {
  smallVolume()
  const data = folder()
  const client = open({ data })
  await client.batch(['CREATE TABLE t (v)', insertMebibyte])

  for (let update = 0; update < 40; update++) await client.execute('UPDATE t SET v = randomblob(length(v))')

  const sizeOf = (name: string): number => statSync(join(data, name), { throwIfNoEntry: false })?.size ?? 0
  const usedBytes = readdirSync(data).reduce((sum, name) => sum + sizeOf(name), 0)
  expect(usedBytes).toBeLessThan(25 * mebibyte)
})

test('the undo log stays short while the file shrinks, although the log has only small entries', async () => {
  smallVolume().freeMebibytes = 99
  const data = folder()
  const client = open({ data })
  await client.execute('CREATE TABLE t (v)')
  for (let row = 0; row < 40; row++) await client.execute(`INSERT INTO t VALUES (zeroblob(${mebibyte}))`)
  await client.close()
  const sizeOf = (suffix: string): number => statSync(join(data, databaseName + suffix)).size

  await open({ data }).execute('DROP TABLE t')
  let largestUndoBytes = 0
  while (sizeOf('') > 10 * mebibyte) {
    largestUndoBytes = Math.max(largestUndoBytes, sizeOf('-undo'))
    await sleep(5)
  }

  expect(largestUndoBytes).toBeLessThan(25 * mebibyte)
})
