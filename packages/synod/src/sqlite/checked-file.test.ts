import { cpSync, existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { copy, folder, followedBy, open, run, save, values, type Store } from '../../test/fixtures/sqlite-store.ts'
import { Malformed } from '../core/index.ts'
import { CheckedFile } from './checked-file.ts'

// Goal: damaged files are never taken for intact, nor intact ones for damaged. Method: edit a real database's files.
//
// `open(directory)` starts a storage with the tables `t` and `loose`, and `values` lists `t.v`. `run` applies SQL as a
// command, and `save(store, index)` commits it as of that log index. `copy(snapshot, store, index)` installs a snapshot.
// `followedBy(sql)` is a machine with a second migration, which `reset(2)` runs. The WAL is SQLite's write-ahead log.

const corrupt: unknown = expect.objectContaining({ name: 'StorageFailure', code: 'corrupt' })
/** Windows refuses to delete a file that SQLite has open. */
const canDeleteOpenFiles = process.platform !== 'win32'
/** A frame of the WAL is a header and a page. */
const frameBytes = 24 + 4096
const fileIn = (directory: string, suffix = ''): string => join(directory, `state.sqlite${suffix}`)

/** Flips one bit in the first occurrence of `text`. */
function flip<Bytes extends Buffer>(bytes: Bytes, text: string): Bytes {
  const at = bytes.indexOf(text)
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at)
  return bytes
}

/** Changes one bit of the file, by default in the row that `createDatabase` has inserted. */
const damage = (path: string, text = 'coins'): void => writeFileSync(path, flip(readFileSync(path), text))

/** Inserts the value, and saves with the same number as the log index. */
function insert(store: Store, value: number): void {
  run(store, `INSERT INTO t (v) VALUES (${value})`)
  save(store, value)
}

/** Returns the directory of a closed database. Its table `loose` has the row 'coins', and a row of `paddingBytes`. */
function createDatabase(paddingBytes = 10_000): string {
  const directory = folder()
  const store = open(directory)
  run(store, `INSERT INTO loose VALUES ('coins'), (printf('%.${paddingBytes}c', 'x'))`)
  insert(store, 1)
  store.close()
  return directory
}

/** Returns a copy of the files as they are now, which is what a crash would leave. */
function afterCrash(directory: string): string {
  const crashed = folder()
  cpSync(directory, crashed, { recursive: true })
  return crashed
}

/** Runs the background scan for long enough to finish. */
function scan(store: Store): void {
  for (let step = 0; step < 200; step++) store.files?.verify?.()
}

test('a changed byte in any part of the database fails every start', () => {
  const machine = followedBy(`
    CREATE TABLE u (v DEFAULT 'schema'); CREATE INDEX i ON u (upper(v)); CREATE VIRTUAL TABLE words USING fts5 (v);
    INSERT INTO u VALUES ('coins'), (char(0) || 'hidden'); INSERT INTO words VALUES ('Virtual')`)
  const directory = folder()
  const store = open(directory, machine)
  store.reset(2)
  save(store, 1)
  store.close()
  const intact = readFileSync(fileIn(directory))

  // Each text marks a different part of the file.
  const texts = [
    'coins', // A row.
    'COINS', // The index on `upper(v)`.
    'hidden', // A value behind a NUL.
    'Virtual', // The full-text table.
    'virtual', // Its index, which has the words in lower case.
    'schema', // The definition of table `u`.
    'migrations', // The definition of Synod's own table `synod_state`.
    '461960418', // The checksum of the first migration, which that table stores.
    'head', // The record that `save` puts into Synod's table `synod_records`.
  ]
  for (const text of texts) {
    writeFileSync(fileIn(directory), flip(Buffer.from(intact), text))
    // The second start shows that the first has not accepted the damage as the new content.
    for (let start = 0; start < 2; start++) expect(() => open(directory, machine), text).toThrow(corrupt)
  }
})

test.each([3000, 4096])('a database that lacks its last %i bytes fails the start', (bytes) => {
  const directory = createDatabase()
  truncateSync(fileIn(directory), statSync(fileIn(directory)).size - bytes)

  expect(() => open(directory)).toThrow(corrupt)
})

test('an older WAL is refused, and is not copied into the database', () => {
  const directory = createDatabase()
  const store = open(directory)
  insert(store, 2)
  const olderWal = readFileSync(fileIn(directory, '-wal'))
  run(store, 'INSERT INTO loose VALUES (3)')
  insert(store, 3)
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
  for (const value of [2, 3]) insert(store, value)

  for (let size = statSync(fileIn(directory, '-wal')).size; size > 0; size -= frameBytes) {
    const crashed = afterCrash(directory)
    truncateSync(fileIn(crashed, '-wal'), size)
    const damaged = afterCrash(crashed)

    const again = open(crashed)
    // The newest row belongs to the saved log index, so the database is at one of its commits.
    expect(values(again).at(-1)).toBe(again.files?.saved()?.index)

    damage(fileIn(damaged))
    expect(() => open(damaged)).toThrow(corrupt)
  }
})

test('the background scan finds damage, even after a command has rewritten the page', () => {
  const directory = createDatabase()
  const store = open(directory)
  scan(store)

  damage(fileIn(directory))
  run(store, 'INSERT INTO loose VALUES (2)')
  save(store, 2)

  expect(() => scan(store)).toThrow(corrupt)
})

test('commits during the background scan are not taken for damage', () => {
  // The database is large enough that a scan takes several steps, with commits between them.
  const store = open(createDatabase(3_000_000))

  for (let value = 2; value < 110; value++) {
    expect(() => store.files?.verify?.()).not.toThrow()
    insert(store, value)
  }
})

test('the pages of a rolled-back command that exceeded the cache are not taken for damage', () => {
  const file = new CheckedFile(fileIn(createDatabase(200_000)), 'PRAGMA cache_size = 20')
  onTestFinished(() => file.close())

  // The inserted row exceeds the cache of 20 pages, so SQLite writes some of it to the WAL before the commit. The first
  // transaction rolls that row back, and the second keeps it.
  const grow = 'INSERT INTO loose VALUES (randomblob(400000))'
  for (const sql of [`SAVEPOINT s; ${grow}; ROLLBACK TO s; UPDATE loose SET v = upper(v)`, grow]) {
    file.db.exec(`BEGIN; ${sql}`)
    file.commit()
    // Without a limit on its work, `verify` scans the whole file, and returns true when it has finished.
    expect(file.verify(Infinity)).toBe(true)
  }
})

test('a snapshot of a damaged database does not end', () => {
  const directory = createDatabase()
  const store = open(directory)
  damage(fileIn(directory))

  // The source throws before its last chunk, so no receiver can take the snapshot for complete.
  expect(() => copy(store.snapshot(), open(folder()), 1)).toThrow(corrupt)
  expect(() => store.files?.verify?.()).toThrow(corrupt)
})

test('a damaged copy is refused, and the receiver keeps its database', () => {
  const chunks = [flip(readFileSync(fileIn(createDatabase())), 'coins')]
  const store = open(folder())
  insert(store, 7)

  expect(() => copy({ next: () => chunks.pop(), close: () => undefined }, store, 8)).toThrow(Malformed)
  scan(store)
  expect(values(store)).toEqual([7])
})

test('a database that an earlier release has changed gets a new checksum', () => {
  const directory = createDatabase()

  const earlier = new DatabaseSync(fileIn(directory))
  // An earlier release does not update the checksum, and removes the space with which this release marks it as valid.
  earlier.exec('INSERT INTO t (v) VALUES (2); UPDATE synod_state SET migrations = trim(migrations)')
  earlier.close()

  const store = open(directory)
  insert(store, 3)
  store.close()

  expect(values(open(afterCrash(directory)))).toEqual([1, 2, 3])

  damage(fileIn(directory))
  expect(() => open(directory)).toThrow(corrupt)
})

test.runIf(canDeleteOpenFiles)(
  'a deleted WAL does not count as synced, and the next commit saves its contents',
  async () => {
    const directory = createDatabase()
    const store = open(directory)
    const sync = async (): Promise<Error | undefined> => new Promise((done) => store.files?.sync(done))
    insert(store, 2)

    for (const suffix of ['-wal', '-shm']) rmSync(fileIn(directory, suffix))
    expect((await sync())?.message).toContain('another program has deleted')

    for (const value of [3, 4]) insert(store, value)
    expect(await sync()).toBeUndefined()
    expect(existsSync(fileIn(directory, '-wal'))).toBe(true)
    expect(values(open(afterCrash(directory)))).toEqual([1, 2, 3, 4])
  },
)

test.runIf(canDeleteOpenFiles)('a database that is deleted while it is open is a failure', () => {
  const directory = createDatabase()
  const store = open(directory)

  rmSync(fileIn(directory))

  expect(() => insert(store, 2)).toThrow('deleted or replaced')
})
