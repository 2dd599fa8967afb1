import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { folder, open, perform } from '../../../../test/fixtures/sqlite-store.ts'
import { run, save } from '../../../../test/fixtures/sqlite-store.ts'
import { present } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import type { Database } from '../../index.ts'

// Goal: a damaged or foreign file is reported as a failure of the storage. `open(directory)` opens one member's
// database, with the table `loose`. `run` applies SQL as a command, `perform` a function, and `save` commits them.

test('the error for a damaged file names its directory and the remedy', () => {
  const directory = folder()
  writeFileSync(join(directory, 'state.sqlite'), 'damaged'.repeat(100))

  expect(() => open(directory)).toThrow(`state.sqlite in ${directory}`)
  expect(() => open(directory)).toThrow('repairFromPeers')
})

test("another program's database is refused as incompatible", () => {
  const directory = folder()
  using db = new DatabaseSync(join(directory, 'state.sqlite'))
  db.exec('CREATE TABLE u (v)')

  expect(() => open(directory)).toThrow('not created by Synod')
  expect(() => open(directory)).toThrow(expect.objectContaining({ code: 'incompatible' }))
})

test('a file that is not a database is refused as corrupt', () => {
  const directory = folder()
  writeFileSync(join(directory, 'state.sqlite'), 'x'.repeat(5000))

  expect(() => open(directory)).toThrow(expect.objectContaining({ name: 'StorageFailure', code: 'corrupt' }))
})

test('a damaged page is a failure of the storage, even if apply catches the error', () => {
  const directory = folder()
  const store = open(directory)
  run(store, 'INSERT INTO loose VALUES (zeroblob(100000))')
  save(store, 1)

  const findRoot = `SELECT rootpage FROM sqlite_master WHERE name = 'loose'`
  const { rootpage: rootPage } = present(store.state.prepare<{ rootpage: number }>(findRoot).get(), 'the table exists')
  store.close()

  const again = open(directory)
  // Overwrite the table's root page after the start has verified the file. Pages are numbered from 1.
  const path = join(directory, 'state.sqlite')
  const pageBytes = 4096
  writeFileSync(path, readFileSync(path).fill(7, (rootPage - 1) * pageBytes, rootPage * pageBytes))

  const careless = (db: Database): unknown => {
    try {
      return db.prepare('SELECT * FROM loose').all()
    } catch {
      return 'ignored'
    }
  }

  expect(() => perform(again, careless)).toThrow(StorageFailure)
})
