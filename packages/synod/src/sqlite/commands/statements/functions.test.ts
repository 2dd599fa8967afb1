import { expect, test } from 'vitest'
import { context, first, open, rulesOf, run, tentatively } from '../../../../test/fixtures/sqlite-store.ts'
import { Connection } from '../connection.ts'
import { openDatabase } from '../../node-sqlite.ts'

// Synod replaces SQLite's date functions, so that all members use the command's time instead of their own clocks.
//
// How often a call is evaluated depends on the cluster _level_, a number that rises when an upgrade is finalized. At
// level 0, a call is evaluated for each row. From level 1 on, a call with constant arguments is evaluated once for the
// statement. `rulesOf(level)` returns the rules of a level.
//
// `open(directory?, machine?, options?)` starts a storage, by default in memory and at the newest level. `first` is its
// default machine, whose table `t` is empty. `run` applies SQL as a command, and `tentatively` commits what its
// callback has applied. A command's `context` supplies its time (`now`, in milliseconds) and its random numbers.

test.each([`datetime('now', '-1 day')`, 'CURRENT_TIMESTAMP'])(
  'a scan evaluates %s once, also after a migration',
  (time) => {
    using db = openDatabase(':memory:')
    const connection = new Connection(db, {}, rulesOf(1))
    connection.begin()
    connection.migrate('CREATE TABLE t (at); INSERT INTO t VALUES (1), (2), (3)', context)

    // Count how often the statement asks for the time, while it scans three rows.
    let readings = 0
    const inputs = {
      random: context.random,
      get now() {
        return readings++
      },
    }

    connection.query('read', inputs, `SELECT * FROM t WHERE at < ${time}`, (query) => query.all())

    expect(readings).toBe(1)
  },
)

test('a cached statement gets the time of each command', () => {
  const store = open()
  const queryAt = (now: number): unknown =>
    tentatively(store, () => store.apply((db) => db.prepare('SELECT unixepoch() AS at').get(), { ...context, now }))

  expect(queryAt(1000)).toEqual({ at: 1 })
  expect(queryAt(2000)).toEqual({ at: 2 })
})

test('until the upgrade is finalized, a command calls date functions only where earlier releases do', () => {
  // The time zone makes this call throw. At level 0 it is evaluated for each row, and the table has none.
  const sql = `SELECT * FROM t WHERE date('now', 'localtime') > '2000'`

  expect(run(open(undefined, first, { rules: rulesOf(0) }), sql)).toEqual([])
  expect(() => run(open(), sql)).toThrow('time zones')
})
