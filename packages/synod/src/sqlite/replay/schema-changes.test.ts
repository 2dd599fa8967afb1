import { expect, test, vi } from 'vitest'
import { contentsOf, Pair, runAll } from '../../../test/fixtures/sqlite/interactive.ts'
import { nodeSqlite } from '../node-sqlite.ts'

const setup = [
  'CREATE TABLE t (a, b)',
  'INSERT INTO t VALUES (1, 1), (2, 1)',
  'CREATE VIRTUAL TABLE words USING fts5(text)',
  "INSERT INTO words VALUES ('one two')",
]

function filledPair(): Pair {
  const pair = new Pair()
  pair.run(...setup)
  return pair
}

function sumOf(pair: Pair): number {
  return pair.maker.writeRecorder.rowSum()
}

/** Returns how much a statement adds to the checksum. */
function sumChangeBy(pair: Pair, sql: string): number {
  const before = sumOf(pair)
  pair.run(sql)
  return (sumOf(pair) - before) >>> 0
}

const changes = [
  ['ALTER TABLE t DROP COLUMN b', 'INSERT INTO t VALUES (3)'],
  ['DROP TABLE t', 'CREATE TABLE t (other)', 'INSERT INTO t VALUES (3)'],
  ["INSERT INTO words VALUES ('two')", 'DROP TABLE words', 'CREATE VIRTUAL TABLE words USING fts5(x, y)'],
]

test.each(changes)('ROLLBACK TO and a discarded draft undo a schema change exactly: %s', (...statements) => {
  const pair = filledPair()
  const untouched = filledPair()
  const writes = ['INSERT INTO t VALUES (4, 4)', "UPDATE words SET text = 'four'"]

  expect(() => pair.run(...statements, 'nonsense')).toThrow('syntax error')
  pair.run('SAVEPOINT a', ...statements, 'ROLLBACK TO a', ...writes)
  untouched.run(...writes)

  expect(contentsOf(pair.maker)).toEqual(contentsOf(untouched.maker))
})

test('a table whose triggers were undone with a transaction gets them again', () => {
  const pair = new Pair()
  pair.run('CREATE TABLE t (a)')
  const insert = 'INSERT INTO t VALUES (1)'

  expect(() => pair.run(insert, 'nonsense')).toThrow('syntax error')

  expect(sumChangeBy(pair, insert)).not.toBe(0)
})

test('a statement that is invalid only with triggers fails alike before and after its table has them', () => {
  const pair = new Pair()
  pair.run('CREATE TABLE parent (a)', 'CREATE TABLE child (a REFERENCES parent (missing))')

  const outcome = pair.transact((change) => change.execute('INSERT INTO parent VALUES (1)', []))

  expect(outcome).toMatchObject({ message: 'foreign key mismatch - "child" referencing "parent"' })
  expect(pair.writes).toBe('')
})

test('a failed schema change leaves the transaction usable', () => {
  const pair = filledPair()

  const codes = pair.transact((change) =>
    ['CREATE UNIQUE INDEX i ON t (b)', 'ALTER TABLE t ADD c NOT NULL', 'INSERT INTO t VALUES (3, 1)'].map((sql) => {
      const outcome = change.execute(sql, [])
      return outcome.type === 'failure' ? outcome.code : 0
    }),
  )

  expect(codes).toEqual([2067, 1, 0])
  expect(pair.select('SELECT count(*) FROM t')).toEqual([[3n]])
})

test('the schema can change after an R*Tree was written and read', () => {
  const pair = new Pair()
  pair.run('CREATE VIRTUAL TABLE boxes USING rtree(id, low, high)')

  pair.run('INSERT INTO boxes VALUES (1, 2, 3)', 'SELECT * FROM boxes', 'CREATE TABLE t (a)', 'DROP TABLE boxes')

  expect(pair.select('SELECT name FROM sqlite_master')).toEqual([['t']])
})

test('a table may have the name of a shadow table that its virtual table does not use', () => {
  const pair = new Pair()
  pair.run('CREATE TABLE f_content (a PRIMARY KEY) WITHOUT ROWID', "CREATE VIRTUAL TABLE f USING fts5(a, content='')")

  expect(pair.run("INSERT INTO f VALUES ('word')", "SELECT rowid FROM f('word')")).toEqual([[1n]])
})

test('a cached query follows a change of its columns', () => {
  const pair = filledPair()
  const query = 'SELECT * FROM t LIMIT 1'
  pair.select(query)

  pair.run('ALTER TABLE t RENAME COLUMN b TO c')

  expect(pair.maker.state.query(query, [])).toMatchObject({ columns: ['a', 'c'] })
})

test.each([
  ['another definition', 'CREATE INDEX i ON t (a)', 'CREATE INDEX IF NOT EXISTS i ON t (b)'],
  ['another schema', 'CREATE INDEX i ON t (a)', 'ALTER TABLE t ADD c'],
  ['other rows in a copied table', 'UPDATE t SET b = 5', 'CREATE TABLE copy AS SELECT * FROM t'],
  ['other rows in a full-text table', "UPDATE words SET text = 'other'", 'DELETE FROM words'],
])('the checksum shows a statement that ends with %s', (_, divergence, sql) => {
  const pair = filledPair()
  const diverged = filledPair()
  diverged.run(divergence)

  expect(sumChangeBy(diverged, sql)).not.toBe(sumChangeBy(pair, sql))
})

test("a full-text table's options are undone with their savepoint", () => {
  const pair = filledPair()
  const rank = "SELECT rank FROM words WHERE text MATCH 'one'"
  const before = pair.select(rank)

  const after = pair.run(
    'SAVEPOINT a',
    "INSERT INTO words (words, rank) VALUES ('rank', 'bm25(9)')",
    rank,
    'ROLLBACK TO a',
    rank,
  )

  expect(after).toEqual(before)
})

test('statistics are stored in the order of the tables, and apply from the next statement on', () => {
  const pair = new Pair()
  for (const name of 'bca') pair.run(`CREATE TABLE ${name} (x, y)`, `INSERT INTO ${name} VALUES (1, 1)`)
  pair.run('CREATE INDEX by_x ON a (x)', 'CREATE INDEX by_y ON a (y)', 'ANALYZE')
  const planWith = (poorIndex: string): unknown =>
    pair.run(
      `UPDATE sqlite_stat1 SET stat = iif(idx = '${poorIndex}', '1000 1000', '1000 1')`,
      'EXPLAIN QUERY PLAN SELECT * FROM a WHERE x = 1 AND y = 1',
    )[0]?.[3]

  expect(pair.select('SELECT tbl FROM sqlite_stat1').flat()).toEqual(['a', 'a', 'b', 'c'])
  expect(planWith('by_x')).toContain('by_y')
  expect(planWith('by_y')).toContain('by_x')
})

test('a migration prepares as many statements beside many tables as beside few', () => {
  const migration = ['CREATE TABLE u (a)', 'INSERT INTO u VALUES (1)', 'ALTER TABLE u ADD b', 'DROP TABLE u']
  const statementsBeside = (tableCount: number): number => {
    const pair = new Pair()
    pair.run(...Array.from({ length: tableCount }, (_, at) => `CREATE TABLE t${at} (a)`))

    return pair.transact((change) => {
      const spies = (['prepare', 'exec'] as const).map((name) => vi.spyOn(nodeSqlite().DatabaseSync.prototype, name))
      runAll(change, migration)
      const counts = spies.map(({ mock }) => mock.calls.length)
      vi.restoreAllMocks()
      return counts.reduce((sum, count) => sum + count)
    })
  }

  expect(statementsBeside(12)).toBe(statementsBeside(2))
})

test.each([
  { replaced: 'VIEW', before: 'AS SELECT a, b FROM t', after: 'AS SELECT b, a FROM t' },
  { replaced: 'TABLE', before: '(a, b)', after: 'AS SELECT b, a FROM t' },
])('a view has the new columns of a replaced $replaced', ({ replaced, before, after }) => {
  const pair = filledPair()
  pair.run(`CREATE ${replaced} base ${before}`, 'CREATE VIEW everything AS SELECT * FROM base')

  const rows = pair.run(
    `DROP ${replaced} base`,
    `CREATE ${replaced} base ${after}`,
    'INSERT INTO t (a) SELECT a FROM everything RETURNING a',
  )

  expect(rows).toEqual([[1n], [2n]])
})

test('an FTS4 table that has lost its columns with its content table cannot be dropped, even if it was just read', () => {
  const pair = new Pair()
  pair.run('CREATE TABLE notes (text)', 'CREATE VIRTUAL TABLE search USING fts4(content=notes)')

  const dropBoth = (): unknown => pair.run('SELECT * FROM search', 'DROP TABLE notes', 'DROP TABLE search')

  // A member that has not opened the table could not repeat this.
  expect(dropBoth).toThrow('create the missing table first')
})

test('a statement has the earlier columns again after ROLLBACK TO has undone a change of the schema', () => {
  const pair = new Pair()
  pair.run('CREATE TABLE notes (a)')

  const outcome = pair.transact((change) => {
    runAll(change, ['SAVEPOINT s', 'ALTER TABLE notes ADD COLUMN b', 'SELECT * FROM notes', 'ROLLBACK TO s'])
    return change.execute('SELECT * FROM notes', [])
  })

  expect(outcome).toMatchObject({ columns: ['a'] })
})
