import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { changeLetter } from '../../../test/fixtures/sqlite/file-damage.ts'
import { recordingOf, replayOn } from '../../../test/fixtures/sqlite/interactive.ts'
import { insertPages, PageMember, recordsAt } from '../../../test/fixtures/libsql/page-members.ts'
import { deathMessage, volatileVolume } from '../../../test/fixtures/sqlite/volatile-disk.ts'
import type { LibsqlStorage } from '../storage/storage.ts'
import { convertingMachine } from './converting-machine.ts'
import { withDatabase } from '../../sqlite/node-sqlite.ts'
import { createPlainFile } from '../transfer/export.ts'
import { libsqlVersions } from '../versions.ts'

// Goal: the switch to pages in an old log loses nothing, wherever a member dies in it.

const switchIndex = 7
const schema = ['CREATE TABLE t (v)', "INSERT INTO t VALUES ('before')", 'PRAGMA user_version = 5']

function openConverting(directory: string): LibsqlStorage {
  const storage = convertingMachine().open({ directory, isByzantine: false, checksum: crc32 }) as LibsqlStorage
  onTestFinished(() => storage.close())
  return storage
}

/** Returns a storage that has replayed the statements, and has applied the switch, but has not saved that. */
function storageAtSwitch(directory: string, statements: readonly string[] = schema): LibsqlStorage {
  const storage = openConverting(directory)
  storage.reset(libsqlVersions.replay)
  replayOn(storage, recordingOf(statements))
  storage.files?.save(switchIndex - 1, recordsAt(switchIndex - 1))

  storage.migrate()
  storage.commit()
  return storage
}

function saveSwitch(storage: LibsqlStorage): void {
  storage.files?.save(switchIndex, recordsAt(switchIndex))
}

function switchedMember(statements: readonly string[]): PageMember {
  const directory = folder()
  const storage = storageAtSwitch(directory, statements)
  saveSwitch(storage)
  storage.close()
  return new PageMember(directory)
}

// The switch has this order: the replay's last save, the progress file, the conversion, and the undo log.
test.each([
  { moment: 'after the last save', callsLeft: 0, files: [] },
  { moment: 'before the progress file has its name', callsLeft: 1, files: [] },
  { moment: 'after the progress file', callsLeft: 2, files: ['-progress'] },
  { moment: 'after the conversion', callsLeft: 3, files: ['-progress'] },
  { moment: 'before the undo log has its name', callsLeft: 5, files: ['-progress'] },
  { moment: 'after the undo log', callsLeft: 6, files: ['-progress', '-undo'] },
])('a member that dies $moment completes the switch at its start', ({ callsLeft, files }) => {
  const volume = volatileVolume()
  const storage = storageAtSwitch(volume.path)
  const existingFiles = (): string[] => ['-progress', '-undo'].filter((suffix) => existsSync(storage['path'] + suffix))

  volume.callsLeft = callsLeft
  expect(() => saveSwitch(storage)).toThrow(deathMessage)
  storage.close()
  volume.endProcess()
  expect(existingFiles()).toEqual(files)

  openConverting(volume.path).close()
  const member = new PageMember(volume.path)

  expect(member.files.saved()).toMatchObject({ index: switchIndex, records: recordsAt(switchIndex) })
  expect(member.select('SELECT name, v, user_version FROM sqlite_master, t, pragma_user_version')).toEqual([
    ['t', 'before', 5n],
  ])
  expect(existingFiles()).toEqual(['-undo'])
})

test.each([
  { size: 'small', makerPages: 1, followerPages: 30 },
  { size: 'large', makerPages: 1100, followerPages: 1 },
])("the first transaction gives all members the bytes of its maker's $size file", ({ makerPages, followerPages }) => {
  const withHistory = (pageCount: number): PageMember =>
    switchedMember([...schema, insertPages(pageCount), 'DELETE FROM t WHERE rowid > 1'])
  const [maker, follower] = [withHistory(makerPages), withHistory(followerPages)]

  // The follower's own attempt is undone.
  follower.propose("INSERT INTO t VALUES ('undone')")
  const entries = maker.propose("INSERT INTO t VALUES ('after')")
  for (const member of [maker, follower]) member.apply(entries)

  expect(follower.select('SELECT v FROM t')).toEqual([['before'], ['after']])
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

test('a member whose database is damaged does not convert it, because its first transaction would carry every page', () => {
  const directory = folder()
  const storage = storageAtSwitch(directory, [...schema, "INSERT INTO t VALUES ('precious')"])
  withDatabase(storage['path'], (db) => db.exec('PRAGMA wal_checkpoint(TRUNCATE)'))

  changeLetter(storage['path'])

  expect(() => saveSwitch(storage)).toThrow('its pages do not match their checksum')
  storage.close()
  expect(() => openConverting(directory)).toThrow('its pages do not match their checksum')
})

test('a damaged copy of a database from before the switch is not exported', async () => {
  const storage = storageAtSwitch(folder(), [...schema, "INSERT INTO t VALUES ('precious')"])
  storage.close()

  changeLetter(storage['path'])

  const exporting = createPlainFile(join(folder(), 'plain.db'), 'failed', async () => storage['path'])
  await expect(exporting).rejects.toThrow('its pages do not match their checksum')
})
