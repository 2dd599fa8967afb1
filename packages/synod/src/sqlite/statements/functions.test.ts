import { expect, test } from 'vitest'
import { context, first, open, rulesOf, run, tentatively } from '../../../test/fixtures/sqlite-store.ts'
import { Connection } from '../connection.ts'
import { openDatabase } from '../node-sqlite.ts'

// Goal: the replaced date functions use the time of the command, and are evaluated as often as the cluster level says.
// From level 1 on, a call with constant arguments is evaluated once for a statement, and at level 0 for each row.
// The level is a number that says which release's rules are in force. It rises when an upgrade is finalized.
//
// `open(directory?, machine?, options?)` starts a storage, by default in memory, with the machine `first`, and at the
// newest level. `run` applies SQL to it as a command. `tentatively` commits what its callback has applied.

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
