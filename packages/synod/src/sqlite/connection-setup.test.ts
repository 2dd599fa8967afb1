import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { folder, followedBy, open, run, save } from '../../test/fixtures/sqlite-store.ts'

// Goal: a member's connection is set up for statistics and temporary files.
//
// `open(directory, machine?)` starts a store, and `followedBy(sql)` is a machine with `sql` as its second migration.
// `run` applies SQL as a command, and `save` commits to the file.

test('a new cluster runs ANALYZE, even if the empty database was saved before', () => {
  const store = open(folder(), followedBy('INSERT INTO t (v) VALUES (1); ANALYZE'))
  save(store, 1)

  // `reset(2)` runs both migrations, as a new cluster does. ANALYZE stores its statistics in `sqlite_stat1`.
  store.reset(2)
  expect(run(store, 'SELECT tbl FROM sqlite_stat1')).toEqual([{ tbl: 't' }])
})

test('temporary files go to the directory of a database that is open', () => {
  using db = new DatabaseSync(':memory:')
  const setting = (): unknown => db.prepare('PRAGMA temp_store_directory').get()?.['temp_store_directory']
  const members = [folder(), folder()].map((directory) => ({ directory, store: open(directory) }))

  // The oldest database that is still open decides.
  for (const { directory, store } of members) {
    expect(setting()).toBe(directory)
    store.close()
  }
  expect(setting()).toBeUndefined()
})
