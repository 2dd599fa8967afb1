import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { changeLetter } from '../../../test/fixtures/sqlite/file-damage.ts'
import { inputsOf, now, rowsOf } from '../../../test/fixtures/sqlite/interactive.ts'
import { insertPages, openLibsqlStorage, PageMember, recordsAt } from '../../../test/fixtures/sqlite/page-members.ts'
import { deathMessage, volatileVolume } from '../../../test/fixtures/sqlite/volatile-disk.ts'
import { present } from '../../core/index.ts'
import type { LibsqlStorage } from '../../libsql/storage.ts'
import { libsqlVersions } from '../../machine/index.ts'
import { Writes } from '../../machine/runs/writes.ts'
import type { SqlChange } from '../interactive/contract.ts'
import { withDatabase } from '../node-sqlite.ts'
import { createPlainFile } from '../transfer/export.ts'

// Goal: the switch from the replay of statements loses nothing, wherever a member dies in it.

const switchIndex = 7
const schema = ['CREATE TABLE t (v)', "INSERT INTO t VALUES ('before')", 'PRAGMA user_version = 5']

/** Returns a storage that has replayed the statements, and has applied the switch, but has not saved that. */
function storageAtSwitch(directory: string, statements: readonly string[] = schema): LibsqlStorage {
  const storage = openLibsqlStorage(directory)
  storage.reset(libsqlVersions.replay)
  const recorder = present(storage.writeRecorder, 'the storage has a version')

  const draft = recorder.openDraft()
  draft.enter(() => {
    const change = recorder.beginChange?.(inputsOf('seed'), new Writes()) as SqlChange
    for (const sql of statements) rowsOf(change.execute(sql, []))
    change.finish()
    storage.commit()
    draft.endRun()
  })
  draft.keepRun(now)
  draft.discard()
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
  expect(() => new PageMember(directory)).toThrow('its pages do not match their checksum')
})

test('a damaged copy of a database from before the switch is not exported', async () => {
  const storage = storageAtSwitch(folder(), [...schema, "INSERT INTO t VALUES ('precious')"])
  storage.close()

  changeLetter(storage['path'])

  const exporting = createPlainFile(join(folder(), 'plain.db'), 'failed', async () => storage['path'])
  await expect(exporting).rejects.toThrow('its pages do not match their checksum')
})
