import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { copy, folder, open, run, save, values, type Store } from '../../../../test/fixtures/sqlite-store.ts'
import {
  corrupt,
  createDatabase,
  damage,
  fileIn,
  flipBitIn,
  insertAndSave,
} from '../../../../test/fixtures/sqlite/database-files.ts'
import { Malformed } from '../../../core/index.ts'
import { CheckedFile } from './checked-file.ts'

// Goal: damage to an open database is found by the background scan (`verify` does one step of it), and when the
// database is copied. Concurrent writes are not taken for damage.
//
// `createDatabase(paddingBytes)` returns the directory of a closed database with the tables `t` and `loose`. It has a
// row 'coins', in which `damage` flips a bit. `run` applies SQL as a command, `save(store, index)` commits it as of
// that log index, and `copy(snapshot, store, index)` installs a snapshot.

/** Runs the background scan for long enough to finish. */
function scanWholeFile(store: Store): void {
  for (let step = 0; step < 200; step++) store.files?.verify?.()
}

test('the background scan finds damage, even after a command has rewritten the page', () => {
  const directory = createDatabase()
  const store = open(directory)
  scanWholeFile(store)

  damage(fileIn(directory))
  run(store, 'INSERT INTO loose VALUES (2)')
  save(store, 2)

  expect(() => scanWholeFile(store)).toThrow(corrupt)
})

test('commits during the background scan are not taken for damage', () => {
  // The database is large enough that a scan takes several steps, with commits between them.
  const store = open(createDatabase(3_000_000))

  for (let value = 2; value < 110; value++) {
    expect(() => store.files?.verify?.()).not.toThrow()
    insertAndSave(store, value)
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
  const damagedFile = flipBitIn(readFileSync(fileIn(createDatabase())), 'coins')
  const chunks = [damagedFile]
  const damagedSnapshot = { next: () => chunks.pop(), close: () => undefined }
  const store = open(folder())
  insertAndSave(store, 7)

  expect(() => copy(damagedSnapshot, store, 8)).toThrow(Malformed)
  scanWholeFile(store)
  expect(values(store)).toEqual([7])
})
