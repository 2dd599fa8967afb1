import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { folder, followedBy, open, run, save } from '../../../test/fixtures/sqlite-store.ts'

// Two properties of a member's SQLite connection: a new cluster's migrations may run ANALYZE, and SQLite's temporary
// files go to a member's data directory.
//
// `open(directory, machine?)` starts a store, and `followedBy(sql)` is a machine with `sql` as its second migration.
// `run` applies SQL as a command, and `save` commits to the file.

test('a new cluster runs ANALYZE, even if the empty database was saved before', () => {
  const store = open(folder(), followedBy('INSERT INTO t (v) VALUES (1); ANALYZE'))
  // A saved file has Synod's own tables, which the user's SQL must not touch. A plain ANALYZE visits all tables, so it
  // must skip those instead of being refused.
  save(store, 1)

  // `reset(2)` runs both migrations, as a new cluster does. ANALYZE stores its statistics in `sqlite_stat1`.
  store.reset(2)
  expect(run(store, 'SELECT tbl FROM sqlite_stat1')).toEqual([{ tbl: 't' }])
})

test('temporary files go to the directory of a database that is open', () => {
  // SQLite has one such directory for the whole process, so an unrelated connection can read the setting.
  using db = new DatabaseSync(':memory:')
  const setting = (): unknown => db.prepare('PRAGMA temp_store_directory').get()?.['temp_store_directory']
  const members = [folder(), folder()].map((directory) => ({ directory, store: open(directory) }))

  // The directory is that of the oldest store that is still open. After the last one, SQLite's default returns.
  for (const { directory, store } of members) {
    expect(setting()).toBe(directory)
    store.close()
  }
  expect(setting()).toBeUndefined()
})
