import { expect, test } from 'vitest'
import { digestOf } from '../../../../test/fixtures/sqlite/digests.ts'
import { openReader, recordingOf, replayOn } from '../../../../test/fixtures/sqlite/interactive.ts'
import { context, followedBy, open, perform, run, tentatively } from '../../../../test/fixtures/sqlite-store.ts'

// Goal: statements that are large enough to queue their rows have the same effects and checksums as in Synod 0.3.0,
// which hashed every row directly. The expected values come from that release, and must never change.

const wideColumns = Array.from({ length: 110 }, (_, at) => `c${at} DEFAULT ${at}`)
const schema = [
  'CREATE TABLE parent (id INTEGER PRIMARY KEY, code UNIQUE, price REAL, label TEXT, odd, filler)',
  'CREATE TABLE child (id PRIMARY KEY REFERENCES parent ON DELETE CASCADE, filler) WITHOUT ROWID',
  `CREATE TABLE wide (${wideColumns.join()})`,
  `CREATE TRIGGER guard AFTER UPDATE ON parent WHEN new.price < 0 BEGIN SELECT RAISE(FAIL, 'negative'); END`,
]

const numbers = 'WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500)'
const oddValue = `CASE i % 5 WHEN 0 THEN x'' WHEN 1 THEN 'a' || char(0) || i WHEN 2 THEN i / 3.0 WHEN 3 THEN '7' END`
/** Each of these passes more than 1 MiB to the checksum. Those that fail do so near their end. */
const statements = [
  `${numbers} INSERT INTO parent SELECT i, i, i, i, ${oddValue}, printf('%.4000c', 'x') FROM n`,
  'INSERT INTO child SELECT id, filler FROM parent',
  'INSERT INTO wide (c0, c109) SELECT id, odd FROM parent',
  'UPDATE parent SET code = iif(id = 450, 500, -id)',
  'UPDATE OR FAIL parent SET code = iif(id = 450, 500, -id)',
  'UPDATE OR IGNORE parent SET code = 1000 + id % 400',
  'UPDATE OR REPLACE parent SET code = 2000 + id % 480',
  'UPDATE parent SET price = 470 - id',
  'DELETE FROM parent WHERE id > 100',
]
const selectCounters = 'SELECT changes() AS changes, last_insert_rowid() AS rowid'

test('large statements of a command have the outcomes and the checksums of release 0.3.0', () => {
  const store = open(undefined, followedBy(schema.join(';')))
  tentatively(store, () => store.migrate(2, context))

  const outcomes = statements.map((sql) => {
    const counters = perform(store, (db) => {
      try {
        db.prepare(sql).run()
      } catch {
        // The counters and the checksums show what the statement has kept.
      }
      return db.prepare(selectCounters, { returnArrays: true }).get()
    })
    const { sum, content, extra } = digestOf(store)
    return [counters, sum, content, extra].flat().join(' ')
  })

  expect(outcomes).toEqual([
    '500 500 18535389 3981416487 0 97306731',
    '500 0 689745419 357659221 0 97306731',
    '500 500 3527423362 3722764884 0 2728911485',
    '0 0 3527423362 3722764884 0 2728911485',
    '449 0 3527423362 3722764884 0 4217024752',
    '400 0 4267037385 1370007170 0 3267072614',
    '500 0 714687069 3045728882 0 4258820309',
    '451 0 714687069 3045728882 0 94523288',
    '400 0 863194506 4070700136 0 283005466',
  ])
})

test('large statements of transactions have the checksums of release 0.3.0, also after rollbacks', () => {
  const storage = openReader()
  // The result codes of the statements that fail, by their position.
  const codes: Record<number, number | undefined> = { 3: 2067, 4: 2067, 7: 1811 }
  const tried = statements.slice(0, -1).map((sql, at) => (codes[at] === undefined ? sql : ([sql, codes[at]] as const)))
  const rolledBack = ['SAVEPOINT s', 'DELETE FROM parent', 'ROLLBACK TO s']
  const copy = 'CREATE TABLE copy AS SELECT * FROM wide'
  replayOn(storage, recordingOf([...schema, ...tried, ...rolledBack, copy]))

  expect([storage.digest().step(), storage.extraSums()]).toEqual([
    { content: 1261650181, length: 0, sum: 3225575664 },
    [0, 94523288],
  ])
})

test.each(['', 'BLOB', 'NUMERIC', 'INTEGER', 'TEXT', 'REAL'])(
  'a float that is an integer has the same hash in the queue as outside it, in a column of the type "%s"',
  (type) => {
    const sumAfter = (updates: string[]): unknown => {
      const storage = openReader()
      const writes = recordingOf([
        `CREATE TABLE t (id INTEGER PRIMARY KEY, price REAL, total REAL AS (price * 2), saved ${type}, filler)`,
        `${numbers} INSERT INTO t (price, filler) SELECT i, zeroblob(2000) FROM n`,
        ...updates,
      ])
      replayOn(storage, writes)
      return storage.writeRecorder.rowSum()
    }

    const atOnce = sumAfter(['UPDATE t SET saved = total'])
    const inSmallParts = sumAfter([0, 1, 2, 3, 4].map((part) => `UPDATE t SET saved = total WHERE id % 5 = ${part}`))

    expect(atOnce).toBe(inSmallParts)
  },
)

test('a migration of large tables has the checksum of release 0.3.0', () => {
  const virtualTables = `CREATE VIRTUAL TABLE boxes USING rtree (id, low, high);
    INSERT INTO boxes SELECT id, id * 37 % 101, 200 FROM parent`
  const store = open(undefined, followedBy([...schema, ...statements.slice(0, 3), virtualTables].join(';')))

  tentatively(store, () => store.migrate(2, context))
  run(store, 'DELETE FROM boxes WHERE id % 4 > 0')

  expect(digestOf(store).extra).toEqual([2000098008, 589466258])
})
