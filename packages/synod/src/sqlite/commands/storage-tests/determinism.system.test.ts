import { expect, test } from 'vitest'
import { open, perform, run } from '../../../../test/fixtures/sqlite-store.ts'

// Goal: the result of SQL depends only on the database and the command's context. `open()` opens one member's database,
// with the table `t (id, v, at DEFAULT CURRENT_TIMESTAMP)`. `run` applies SQL as a command, and `perform` a function.

// In each command's context, the time is 2001-02-03 04:05:06.700, and every random number is 0.25 (as a byte, 0x40).
test.each([
  ['CURRENT_TIMESTAMP', '2001-02-03 04:05:06'],
  ['CURRENT_DATE', '2001-02-03'],
  ['CURRENT_TIME', '04:05:06'],
  [`datetime('NOW', '+1 day')`, '2001-02-04 04:05:06'],
  [`date(CAST('now' AS BLOB))`, '2001-02-03'],
  [`date('no' || 'w' || char(0) || 'x')`, '2001-02-03'],
  [`typeof(unixepoch()) || unixepoch()`, 'integer981173106'],
  [`unixepoch('subsec')`, 981173106.7],
  [`strftime('%Y')`, '2001'],
  [`timediff('now', '2001-02-03')`, '+0000-00-00 04:05:06.700'],
  [`date(86400, 'unixepoch')`, '1970-01-02'],
  ['hex(randomblob(2))', '4040'],
  // Each half of the 64-bit result is a quarter of 2^32.
  ['CAST(random() AS TEXT)', `${2n ** 62n + 2n ** 30n}`],
])('%s depends only on the context', (expression, expected) => {
  expect(run(open(), `SELECT ${expression} AS result`)).toEqual([{ result: expected }])
})

test('a column default uses the time of the command', () => {
  const rows = run(open(), 'INSERT INTO t (v) VALUES (1), (2) RETURNING at')

  expect(rows).toContainEqual({ at: '2001-02-03 04:05:06' })
})

test('earlier commands leave no trace in last_insert_rowid() and changes()', () => {
  const store = open()
  run(store, 'INSERT INTO t (v) VALUES (1), (2)')

  const counters = 'SELECT last_insert_rowid() AS id, changes() AS n'
  expect(run(store, counters)).toEqual(run(open(), counters))

  const inserted = perform(store, (db) => db.prepare('INSERT INTO t (v) VALUES (?)').run(3))
  expect(inserted).toEqual({ changes: 1, lastInsertRowid: 3 })
})
