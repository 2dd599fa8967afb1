import { mkdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { clusterOf, column, open } from '../../../test/fixtures/libsql/members.ts'
import { archivedThrough } from '../../../test/fixtures/replicate/archived.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { backupFromDirectory, restoreFromBackup } from '../../api/libsql.ts'
import { importFile } from '../../libsql/admin/import-file.ts'
import { libsqlMachine } from '../../libsql/storage/machine.ts'

// Goal: a recovery from a backup, a directory or an import never drops the archive's newer writes unasked.
// Method: a real member, with an archive in a directory.

/** The archive and the member's directory have the rows 1 and 2. The backup has only the first. */
async function stoppedService() {
  const directory = join(folder(), 'archive')
  mkdirSync(directory)
  const config = { data: folder(), archive: { url: pathToFileURL(directory).href } }
  const backup = join(folder(), 'backup')
  const client = open(config)
  const member = await client.member

  await client.batch(['CREATE TABLE t (v)', 'INSERT INTO t VALUES (1)'], 'write')
  await archivedThrough(config.archive.url, member, libsqlMachine())
  await member.backup(backup)
  await client.execute('INSERT INTO t VALUES (2)')
  await client.close()

  return { directory, config, backup, onNewDisk: () => ({ ...config, data: folder() }) }
}

test('an older backup is restored only if the loss is accepted, which needs no store', async () => {
  const { directory, backup, onNewDisk } = await stoppedService()
  const config = onNewDisk()

  await expect(restoreFromBackup(config, backup)).rejects.toThrow('has newer writes')

  renameSync(directory, `${directory}-away`)
  await expect(restoreFromBackup(config, backup)).rejects.toThrow('cannot be checked for newer writes')

  await restoreFromBackup(config, backup, { acceptLoss: true })
  expect(await column(open(config), 'SELECT v FROM t')).toEqual([1])
})

test('a directory that has all writes is recovered, and its new lineage supersedes the old one', async () => {
  const { config, backup, onNewDisk } = await stoppedService()
  const recovered = onNewDisk()

  await backupFromDirectory(config, backup)
  await restoreFromBackup(recovered, backup)
  const client = open(recovered)
  await client.execute('INSERT INTO t VALUES (3)')
  await archivedThrough(config.archive.url, await client.member, libsqlMachine())
  await client.close()

  const restored = open({ data: folder(), archive: { ...config.archive, restore: true } })
  expect(await column(restored, 'SELECT v FROM t')).toEqual([1, 2, 3])
})

test('a directory that was filled without the archive is checked at its first start', async () => {
  const { backup, onNewDisk } = await stoppedService()
  const database = join(folder(), 'app.db')
  const db = new DatabaseSync(database)
  db.exec('CREATE TABLE t (v); INSERT INTO t VALUES (0)')
  db.close()
  const [restored, imported, accepted] = [onNewDisk(), onNewDisk(), onNewDisk()]
  const request = { source: database, converted: async () => undefined, warn: () => undefined }

  await restoreFromBackup({ data: restored.data }, backup)
  await importFile({ ...request, config: { data: imported.data }, acceptsLoss: false })
  await importFile({ ...request, config: { data: accepted.data }, acceptsLoss: true })

  await expect(open(restored).member).rejects.toThrow('has newer writes')
  await expect(open(imported).member).rejects.toThrow('--accept-loss')
  expect(await column(open(accepted), 'SELECT v FROM t')).toEqual([0])
})

test('a member with peers is checked at its first start too', async () => {
  const { config, backup } = await stoppedService()
  const { a } = await clusterOf('a', 'b', 'c')

  await restoreFromBackup(a, backup)

  await expect(open({ ...a, archive: config.archive }).member).rejects.toThrow('has newer writes')
})

test('a member is not checked again once it has run', async () => {
  const { backup } = await stoppedService()
  const config = { data: folder(), archive: { url: pathToFileURL(folder()).href } }
  await restoreFromBackup({ data: config.data }, backup)

  const first = open(config)
  await archivedThrough(config.archive.url, await first.member, libsqlMachine())
  await first.close()

  expect(await column(open(config), 'SELECT v FROM t')).toEqual([1])
})
