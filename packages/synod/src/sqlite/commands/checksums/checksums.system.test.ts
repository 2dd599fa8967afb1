import { expect, test } from 'vitest'
import { open, run } from '../../../../test/fixtures/sqlite-store.ts'
import { perform } from '../../../../test/fixtures/sqlite-store.ts'
import { digestOf, openMigrated } from '../../../../test/fixtures/sqlite/digests.ts'
import { isSame } from '../../../machine/index.ts'

// Goal: the checksums of two members differ if their rows do. Members compare a _digest_, which consists of all their
// checksums, with `isSame`.
//
// `open()` gives a store with the tables `t`, whose column `v` is unique, and `loose`. `openMigrated(sql)` also inserts
// the row 1 into `t`, and then runs that migration. `run` applies SQL as a command, and `perform` a function.

const virtual = (module: string): string => `CREATE VIRTUAL TABLE x USING ${module}`
/** Writes to virtual tables, and one of a text with a NUL. `$n` stands for a number that differs between members. */
const writes = [
  { migration: '', sql: `UPDATE t SET v = 'a' || char(0) || $n` },
  { migration: virtual('fts5 (v)'), sql: `INSERT INTO x VALUES ('word' || $n)` },
  { migration: `${virtual('fts4 (v)')}; INSERT INTO x VALUES ('a')`, sql: `UPDATE x SET v = 'word' || $n` },
  { migration: virtual(`fts5 (v, content = '')`), sql: `INSERT INTO x (rowid, v) VALUES ($n, 'a')` },
  { migration: `${virtual('rtree (id, a, b)')}; INSERT INTO x VALUES (1, 0, 9)`, sql: 'UPDATE x SET b = $n' },
  { migration: virtual('rtree (id, a, b, +v)'), sql: 'INSERT INTO x VALUES (1, 0, 1, $n)' },
  { migration: virtual('geopoly (v)'), sql: 'INSERT INTO x VALUES (geopoly_regular(0, $n, 1, 4), 1)' },
]

test.for(writes)('a difference is found after the migration $migration and the command $sql', ({ migration, sql }) => {
  const digestWith = (n: number) => {
    const store = openMigrated(migration)
    run(store, sql.replace('$n', `${n}`))
    return digestOf(store)
  }

  expect(isSame(digestWith(1), digestWith(1))).toBe(true)
  expect(isSame(digestWith(1), digestWith(2))).toBe(false)
})

test.each([
  ...writes.map(({ migration, sql }) => `${migration}; ${sql}`),
  'UPDATE T SET v = $n',
  'DELETE FROM t WHERE v = $n',
  'CREATE TABLE u AS SELECT $n AS v; ALTER TABLE loose RENAME TO old; ALTER TABLE u RENAME TO loose',
  'CREATE TRIGGER g AFTER DELETE ON t BEGIN INSERT INTO loose VALUES ($n); END; DELETE FROM t',
])('a difference is found after the migration %s', (sql) => {
  // Members run the same migration text, so the difference comes from the time: `unixepoch()` is n.
  const migration = sql.replace('$n', 'unixepoch()')
  const digestWith = (n: number) => digestOf(openMigrated(migration, { now: 1000 * n }))

  expect(isSame(digestWith(1), digestWith(1))).toBe(true)
  expect(isSame(digestWith(1), digestWith(2))).toBe(false)
})

// The second row violates UNIQUE. FAIL keeps the first row, so the digests differ. ABORT keeps nothing.
test.each([
  { resolution: 'FAIL', areEqual: false },
  { resolution: 'ABORT', areEqual: true },
])('only the rows that INSERT OR $resolution keeps after an error are compared', ({ resolution, areEqual }) => {
  const digestWith = (n: number) => {
    const store = open()
    const sql = `INSERT OR ${resolution} INTO t (v) VALUES (${n}), (${n})`
    perform(store, (db) => {
      expect(() => db.prepare(sql).run()).toThrow('UNIQUE')
    })
    return digestOf(store)
  }

  expect(isSame(digestWith(1), digestWith(2))).toBe(areEqual)
})
