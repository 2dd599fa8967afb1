import { existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { open, run, values } from '../../../../test/fixtures/sqlite-store.ts'
import {
  afterCrash,
  corrupt,
  createDatabase,
  damage,
  fileIn,
  insertAndSave,
} from '../../../../test/fixtures/sqlite/database-files.ts'

// Goal: the checksum of a database stays right when its write-ahead log (WAL) is outdated, cut short or deleted.
//
// `createDatabase` returns the directory of a closed database with the row 1 in table `t`, and `damage` flips a bit in
// a file. `open(directory)` starts a storage, `run` applies SQL to it as a command, and `values` lists `t.v`.
// `insertAndSave(store, n)` inserts n into `t`, and commits with n as the log index. `afterCrash` copies a directory as
// a crash would leave it, and `corrupt` matches the error for a damaged database.

/** Windows refuses to delete a file that SQLite has open. */
const canDeleteOpenFiles = process.platform !== 'win32'
/** A frame of the WAL is a header and a page. */
const frameBytes = 24 + 4096

test('an older WAL is refused, and is not copied into the database', () => {
  const directory = createDatabase()
  const store = open(directory)
  insertAndSave(store, 2)
  const olderWal = readFileSync(fileIn(directory, '-wal'))

  // The database moves on, also in a second table, so that the copy of the WAL becomes outdated.
  run(store, 'INSERT INTO loose VALUES (3)')
  insertAndSave(store, 3)
  store.close()

  writeFileSync(fileIn(directory, '-wal'), olderWal)

  expect(() => open(directory)).toThrow(corrupt)

  // The failed start has left the database intact.
  rmSync(fileIn(directory, '-wal'))
  expect(values(open(directory))).toEqual([1, 2, 3])
})

test('a crash after any frame of the WAL leaves a valid checksum, which still detects damage', () => {
  const directory = createDatabase()
  const store = open(directory)
  for (const value of [2, 3]) insertAndSave(store, value)

  for (let size = statSync(fileIn(directory, '-wal')).size; size > 0; size -= frameBytes) {
    const crashed = afterCrash(directory)
    truncateSync(fileIn(crashed, '-wal'), size)
    const damaged = afterCrash(crashed)

    const again = open(crashed)
    // Each row's value is the log index of its save. If the newest matches, the database is at one of its commits.
    expect(values(again).at(-1)).toBe(again.files?.saved()?.index)

    damage(fileIn(damaged))
    expect(() => open(damaged)).toThrow(corrupt)
  }
})

test.runIf(canDeleteOpenFiles)(
  'a deleted WAL does not count as synced, and the next commit saves its contents',
  async () => {
    const directory = createDatabase()
    const store = open(directory)
    const sync = async (): Promise<Error | undefined> => new Promise((done) => store.files?.sync(done))
    insertAndSave(store, 2)

    for (const suffix of ['-wal', '-shm']) rmSync(fileIn(directory, suffix))
    expect((await sync())?.message).toContain('another program has deleted')

    for (const value of [3, 4]) insertAndSave(store, value)
    expect(await sync()).toBeUndefined()
    expect(existsSync(fileIn(directory, '-wal'))).toBe(true)
    expect(values(open(afterCrash(directory)))).toEqual([1, 2, 3, 4])
  },
)

test.runIf(canDeleteOpenFiles)('a database that is deleted while it is open is a failure', () => {
  const directory = createDatabase()
  const store = open(directory)

  rmSync(fileIn(directory))

  expect(() => insertAndSave(store, 2)).toThrow('deleted or replaced')
})
