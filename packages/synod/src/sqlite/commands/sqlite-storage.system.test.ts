import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { folder, open } from '../../../test/fixtures/sqlite-store.ts'
import { progress, run, save, sumOf, values } from '../../../test/fixtures/sqlite-store.ts'

// Goal: a save is atomic, and the checksum that members compare (`sumOf`) follows the data.
//
// `open(directory?)` opens one member's database, with the tables `t (id, v UNIQUE, at)` and `loose (v)`. `run` applies
// SQL as a command, and `values` lists `t.v`. `save(store, index)` makes the store durable as of that log index,
// together with one named record, `head`. `progress(index)` is what such a store reports as saved.

test('the stored row and the checksum, which members of different releases compare, keep their format', () => {
  const directory = folder()
  const store = open(directory)
  run(store, `INSERT INTO loose VALUES (NULL), (1), (1.5), ('é' || char(0) || 'x'), (x'00ff')`)
  save(store, 7)

  using db = new DatabaseSync(join(directory, 'state.sqlite'), { readOnly: true })
  const row = db.prepare('SELECT format, applied, sum, migrations, key, value FROM synod_state, synod_records').get()

  // `applied` is the log index, and `sum` is the checksum of the data. `migrations` has a hash of the migration that
  // created the tables. Its trailing space is deliberate: it says that the file was last written by a release that also
  // keeps a checksum of the file's pages. `key` and `value` are the record `head`.
  expect({ ...row }).toEqual({
    format: 1,
    applied: 7,
    sum: 3805976389,
    migrations: '461960418 ',
    key: 'head',
    value: '7',
  })
})

test('the checksum follows the data, and not the SQL or the commands that were rolled back', () => {
  const one = open()
  const other = open()

  // Both reach the same rows in different ways.
  run(one, 'INSERT INTO t (v) VALUES (1), (2)')
  expect(() => run(other, 'INSERT INTO t (v) VALUES (5), (5)')).toThrow('UNIQUE constraint failed')
  for (const sql of ['INSERT INTO t (v) VALUES (1)', 'INSERT INTO t (v) VALUES (3)', 'UPDATE t SET v = 2 WHERE v = 3'])
    run(other, sql)

  expect(sumOf(other)).toBe(sumOf(one))

  // A number differs from the same digits as text.
  run(one, 'INSERT INTO loose VALUES (1)')
  run(other, `INSERT INTO loose VALUES ('1')`)
  expect(sumOf(other)).not.toBe(sumOf(one))
})

test('after a crash, the data and the index are those of one save', () => {
  const directory = folder()
  const crashed = folder()
  const store = open(directory)
  run(store, 'INSERT INTO t (v) VALUES (1)')
  save(store, 7)
  const sum = sumOf(store)
  run(store, 'INSERT INTO t (v) VALUES (2)')

  // Copying the files of the open store gives what a crash would leave.
  cpSync(directory, crashed, { recursive: true })

  const again = open(crashed)
  expect(again.files?.saved()).toEqual(progress(7))
  expect(values(again)).toEqual([1])
  expect(sumOf(again)).toBe(sum)
})

test('a save changes only the records that it names', () => {
  const store = open(folder())

  store.files?.save(1, new Map(Object.entries({ a: '1', b: '2', c: '3' })))
  // Undefined deletes a record.
  store.files?.save(2, new Map(Object.entries({ a: '4', b: undefined })))

  expect(store.files?.saved()).toEqual({ index: 2, records: new Map(Object.entries({ a: '4', c: '3' })) })
})
