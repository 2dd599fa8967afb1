import { expect, test } from 'vitest'
import { contentsOf } from '../../../test/fixtures/sqlite-runs.ts'
import { context, folder, open, run, save, tentatively } from '../../../test/fixtures/sqlite-store.ts'
import type { Store } from '../../../test/fixtures/sqlite-store.ts'
import { sqlite, type Database } from '../index.ts'

// SQLite caches the planner's statistics in memory. Goal: the order in which a statement writes rows depends only on
// the database, and not on that cache. Method: compare a connection that may have stale statistics with a fresh one.
//
// A `Store` is one member's database. `run` applies SQL to it as a command, and `save` commits the commands so far to
// the file. `contentsOf` returns all rows.

/** Two tables of different sizes, whose statistics decide which of them a join reads first. */
const analyzed = `
  CREATE TABLE few (k, v); CREATE INDEX few_v ON few (v);
  CREATE TABLE many (k, v); CREATE INDEX many_v ON many (v);
  CREATE TABLE pairs (few, many);
  WITH RECURSIVE n (i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 50)
    INSERT INTO many SELECT 5 - i % 5, i FROM n;
  INSERT INTO few SELECT v, v FROM many WHERE v <= 5;
  ANALYZE few; ANALYZE many`

/** The order of the new rows depends on the plan. */
function copyPairs(store: Store): void {
  run(store, 'INSERT INTO pairs SELECT few.v, many.v FROM few JOIN many USING (k)')
  run(store, 'INSERT INTO pairs SELECT few.v, many.v FROM many JOIN few USING (k)')
}

const deleteStatistics = 'DELETE FROM sqlite_stat1'

const doNothing = 'SELECT 1'

test.each([
  {
    what: 'a migration renames a table',
    migration: 'ALTER TABLE few RENAME TO other; ALTER TABLE other RENAME TO few',
  },
  { what: 'a migration deletes the statistics', migration: deleteStatistics },
  { what: 'a migration drops the statistics', migration: 'DROP TABLE sqlite_stat1' },
  { what: 'a command deletes the statistics', command: deleteStatistics },
])('a restart does not change a plan after $what', ({ migration = doNothing, command = doNothing }) => {
  const apply = (db: Database, work: (db: Database) => unknown): unknown => work(db)
  // Version 1 has the analyzed tables, and version 2 adds the migration under test.
  const previous = sqlite({ migrations: [analyzed], apply })
  const machine = sqlite({ previous, migrations: [analyzed, migration], apply })

  const directory = folder()
  const running = open(folder(), machine)
  const stopped = open(directory, machine)
  for (const store of [running, stopped]) {
    // Create the database at version 1, and migrate it. `tentatively` commits the change, as a member does.
    store.reset(1)
    tentatively(store, () => store.migrate(2, context))
    run(store, command)
    save(store, 1)
  }

  stopped.close()
  const restarted = open(directory, machine)
  copyPairs(running)
  copyPairs(restarted)

  expect(contentsOf(restarted)).toEqual(contentsOf(running))
})
