import { readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { folder, followedBy, open, save, values } from '../../../../test/fixtures/sqlite-store.ts'
import {
  afterCrash,
  corrupt,
  createDatabase,
  damage,
  fileIn,
  flipBitIn,
  insertAndSave,
} from '../../../../test/fixtures/sqlite/database-files.ts'

// Goal: a start refuses a damaged database, and accepts an intact one. Method: edit a real database's files.
//
// `createDatabase` returns the directory of a closed database with the row 1 in table `t`, and `damage` flips a bit in
// a file. `open(directory)` starts a storage, and `values` lists `t.v`. `followedBy(sql)` is a machine with a second
// migration, which `reset(2)` runs. `afterCrash` copies a directory as a crash would leave it.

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
    writeFileSync(fileIn(directory), flipBitIn(Buffer.from(intact), text))
    // The second start shows that the first has not accepted the damage as the new content.
    for (let start = 0; start < 2; start++) expect(() => open(directory, machine), text).toThrow(corrupt)
  }
})

test.each([3000, 4096])('a database that lacks its last %i bytes fails the start', (bytes) => {
  const directory = createDatabase()
  truncateSync(fileIn(directory), statSync(fileIn(directory)).size - bytes)

  expect(() => open(directory)).toThrow(corrupt)
})

test('a database that an earlier release has changed gets a new checksum', () => {
  const directory = createDatabase()

  const earlier = new DatabaseSync(fileIn(directory))
  // An earlier release does not update the checksum, and removes the space with which this release marks it as valid.
  earlier.exec('INSERT INTO t (v) VALUES (2); UPDATE synod_state SET migrations = trim(migrations)')
  earlier.close()

  const store = open(directory)
  insertAndSave(store, 3)
  store.close()

  expect(values(open(afterCrash(directory)))).toEqual([1, 2, 3])

  damage(fileIn(directory))
  expect(() => open(directory)).toThrow(corrupt)
})
