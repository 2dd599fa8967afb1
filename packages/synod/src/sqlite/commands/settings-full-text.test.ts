import { expect, test } from 'vitest'
import { contentsOf, openWith, replay, speculate, type Work } from '../../../test/fixtures/sqlite-runs.ts'
import { context, folder, perform, run, save } from '../../../test/fixtures/sqlite-store.ts'
import type { Store } from '../../../test/fixtures/sqlite-store.ts'
import type { Database } from '../index.ts'

// SQLite caches the options of FTS5, its full-text search, in memory. Goal: an option that is set and then undone has
// no effect on later statements. Method: compare a connection that may have stale options with one that never saw them.
//
// A `Store` is one member's database. `run` applies SQL to it as a command, and `perform` applies a function. `save`
// commits the commands so far to the file. `contentsOf` returns all rows.

const texts = `
  CREATE VIRTUAL TABLE texts USING fts5 (title, body);
  INSERT INTO texts VALUES ('red', 'wine'), ('rose', 'red'), ('a', 'b'), ('c', 'd'), ('e', 'f');
  CREATE TABLE ranks (v)`

/** Sets an option of FTS5: the ranking function, in which a title now weighs ten times as much as a body. */
const preferTitles: Work = (db) => db.prepare(`INSERT INTO texts (texts, rank) VALUES ('rank', 'bm25(10, 1)')`).run()
const storeRanks: Work = (db) => db.prepare(`INSERT INTO ranks SELECT rank FROM texts ('red')`).run()

/**
 * Creates a database with the tables of `texts`, and saves it. While a change of the schema is unsaved, SQLite reloads
 * the schema at each rollback, which would also discard the stale options that these tests look for.
 */
function openSaved(): Store {
  const store = openWith(texts, folder())
  save(store, 1)
  return store
}

function preferTitlesAndThrow(db: Database): never {
  preferTitles(db, context)
  throw new Error('undo')
}

/** In a _speculation_, a leader runs commands, records their writes, and undoes them. `replay` applies a recording. */
function speculateOn(leader: Store, commands: Work[]): ReturnType<typeof speculate> {
  const randomSeed = 1
  return speculate(leader, /* inFlight */ [], randomSeed, commands)
}

test.each<[string, (store: Store) => void]>([
  ['a speculation', (store) => speculateOn(store, [preferTitles])],
  ['a rejected command', (store) => expect(() => perform(store, preferTitlesAndThrow)).toThrow('undo')],
])('the ranking function that %s has set is forgotten', (_, setAndUndo) => {
  const leader = openSaved()
  const follower = openSaved()

  // Synod notices a write to the options when SQLite prepares the statement. So do it twice: the write must also be
  // noticed if the statement has been prepared before.
  setAndUndo(leader)
  setAndUndo(leader)

  for (const store of [leader, follower]) perform(store, (db) => storeRanks(db, context))
  expect(contentsOf(leader)).toEqual(contentsOf(follower))
})

test('the ranking function that a failed nested transaction has set is forgotten', () => {
  const store = openSaved()
  const untouched = openSaved()

  perform(store, (db) => {
    expect(() => db.transaction(() => preferTitlesAndThrow(db))).toThrow('undo')
    storeRanks(db, context)
  })

  perform(untouched, (db) => storeRanks(db, context))
  expect(contentsOf(store)).toEqual(contentsOf(untouched))
})

test('a ranking function applies from its own run on, and the index keeps the rows around it', () => {
  const leader = openSaved()
  const add: Work = (db) => db.prepare(`INSERT INTO texts VALUES ('red', 'red')`).run()
  const preferAndAdd: Work = (db, given) => [preferTitles(db, given), add(db, given)]

  const runs = speculateOn(leader, [add, storeRanks, preferAndAdd, storeRanks, add])
  // `replay` fails unless each command leaves the same rows, and so the same ranks, as in the speculation.
  for (const recorded of runs) replay(leader, recorded)
  save(leader, 2)

  // Three rows match "red" at the first `storeRanks`, and four at the second.
  expect(run(leader, 'SELECT count(*) AS n FROM ranks')).toEqual([{ n: 3 + 4 }])
  // This statement throws if the index does not match the table.
  expect(run(leader, `INSERT INTO texts (texts) VALUES ('integrity-check')`)).toEqual([])
})
