import { describe, expect, test, vi } from 'vitest'
import { now, openStorage, Pair, rowsOf, runAll } from '../../../test/fixtures/sqlite/interactive.ts'
import { standaloneRules } from '../../machine/index.ts'
import { RedoLog } from '../commands/redo-log.ts'
import type { SqlArguments } from '../interactive/contract.ts'

function pairWithTable(): Pair {
  const pair = new Pair()
  pair.run('CREATE TABLE t (id INTEGER PRIMARY KEY, a VARCHAR(9) UNIQUE)')
  return pair
}

describe('statements', () => {
  test('a result has the columns, or else the changes and the rowid', () => {
    const pair = pairWithTable()

    const outcomes = pair.transact((change) => [
      change.execute("INSERT INTO t (a) VALUES ('x'), ('y')", []),
      change.execute('CREATE INDEX i ON t (a)', []),
      change.execute("INSERT INTO t (a) VALUES ('z') RETURNING a, id + 1 AS next", []),
    ])

    expect(outcomes).toMatchObject([
      { columns: [], changes: 2, lastInsertRowid: 2n },
      { columns: [], changes: 0, lastInsertRowid: 2n },
      { columns: ['a', 'next'], columnTypes: ['VARCHAR(9)', ''], rows: [['z', 4n]], lastInsertRowid: undefined },
    ])
  })

  test.each<[string, SqlArguments, unknown[]]>([
    ['?, ?', ['a'], ['a', null]],
    ['?, NULL', ['a', 'b'], ['a', null]],
    [':a, ?1', { a: 'a', unused: 'b' }, ['a', 'a']],
    [':a, @a', { a: 'a' }, ['a', 'a']],
    ['$constructor, :b', { b: 'b' }, [null, 'b']],
    [':a || ?1, ?', ['a', 'b'], ['aa', 'b']],
    ["?2 /* ? */, ':a' || ?1", ['a', 'b'], ['b', ':aa']],
    ['?, ?', [2n ** 63n - 1n, -0], [2n ** 63n - 1n, -0]],
    ['?, ?', [new Uint8Array(), Uint8Array.of(1, 2, 3).subarray(1)], [new Uint8Array(), Uint8Array.of(2, 3)]],
    ['?, ?', [1, -Infinity], [1, -Infinity]],
    ['?, ?', ['line\nbreak', 'a\0b'], ['line\nbreak', 'a\0b']],
  ])('the parameters %s are bound and replayed (%#)', (placeholders, values, expected) => {
    const pair = new Pair()
    pair.run('CREATE TABLE t (a, b)')

    pair.transact((change) => rowsOf(change.execute(`INSERT INTO t VALUES (${placeholders})`, values)))

    expect(pair.select('SELECT * FROM t')).toEqual([expected])
  })

  test('a failed statement has its extended code, and keeps the rows that OR FAIL has written', () => {
    const pair = pairWithTable()

    const outcome = pair.transact((change) => change.execute("INSERT OR FAIL INTO t (a) VALUES ('x'), ('x')", []))

    expect(outcome).toEqual({
      type: 'failure',
      message: 'UNIQUE constraint failed: t.a',
      code: 2067,
      endsTransaction: false,
    })
    expect(pair.select('SELECT a FROM t')).toEqual([['x']])
  })

  test('reads, ignored pragmas and statements that cannot be prepared are not recorded', () => {
    const pair = pairWithTable()

    pair.transact((change) => {
      runAll(change, [
        'SELECT sqlite_version(), random()',
        'PRAGMA synchronous = OFF',
        'EXPLAIN DELETE FROM t',
        '-- no',
      ])
      for (const sql of ['INSERT INTO missing VALUES (1)', 'RELEASE missing', 'BEGIN foo'])
        expect(change.execute(sql, []).type).toBe('failure')
    })

    expect(pair.writes).toBe('')
  })

  test('a replay throws if a statement has another outcome', () => {
    const storage = openStorage()
    const replay = (writes: string) => (): void => {
      try {
        storage.writeRecorder.replay(writes, { now, random: Math.random })
      } finally {
        storage.rollback()
      }
    }

    expect(replay('["DELETE FROM missing",[]]\n')).toThrow('no such table: missing')
    expect(replay('["CREATE TABLE t (a)",[],{"code":1}]\n')).toThrow('succeeds when it is repeated')
  })

  test("a transaction's time is fixed, and each statement that draws has its own recorded seed", () => {
    const pair = pairWithTable()
    const draw = 'INSERT INTO t (a) VALUES (hex(randomblob(40)))'

    pair.run('INSERT INTO t (a) VALUES (CURRENT_TIMESTAMP)', draw, draw)

    const [time, first, second] = pair.select('SELECT a FROM t ORDER BY id').flat()
    expect(time).toBe('2030-01-02 03:04:05')
    expect(new Set(`${String(first)}${String(second)}`.match(/.{8}/g)).size).toBe(20)
    expect(pair.writes.match(/"seed":"[^"]*"/g)).toEqual(['"seed":"2-1"', '"seed":"2-2"'])
  })

  test('last_insert_rowid() is refused until the transaction has written', () => {
    const pair = pairWithTable()
    const insert = 'INSERT INTO t VALUES (7, 1)'

    expect(pair.run(insert, 'SELECT last_insert_rowid(), changes()')).toEqual([[7n, 1n]])
    expect(() => pair.select('SELECT last_insert_rowid()')).toThrow('only after a write in the same transaction')
    expect(() => pair.run('INSERT INTO t (a) VALUES (changes())')).toThrow('only after a write in the same transaction')
  })

  test('while members have different dialects, a write that depends on the difference is refused', () => {
    const pair = new Pair({ ...standaloneRules, command: { ...standaloneRules.command, isAmongDialects: true } })
    pair.run('CREATE TABLE t (price REAL, label)', 'INSERT INTO t VALUES (0.1, NULL)')

    expect(() => pair.run("UPDATE t SET label = '$' || price")).toThrow('converting a floating-point number')
  })
})

describe('savepoints', () => {
  test('ROLLBACK TO and RELEASE find the newest savepoint with the name, in any case and quoting', () => {
    const pair = pairWithTable()
    const insert = (value: number): string => `INSERT INTO t (a) VALUES (${value})`

    pair.transact((change) => {
      runAll(change, ['SAVEPOINT a', insert(1), 'SAVEPOINT "A"', insert(2), 'SAVEPOINT change', insert(3)])
      runAll(change, ['ROLLBACK TO [a]', insert(4), 'ROLLBACK TRANSACTION TO SAVEPOINT a;', insert(5), 'RELEASE a'])
      runAll(change, ['SAVEPOINT left_open', insert(6)])
    })

    expect(pair.select('SELECT a FROM t').flat()).toEqual(['1', '5', '6'])
    expect(() => pair.run('SAVEPOINT a', 'SAVEPOINT b', 'RELEASE a', 'ROLLBACK TO b')).toThrow('no such savepoint: b')
  })

  test("a user's name cannot reach one of Synod's savepoints", () => {
    expect(() => new Pair().run('RELEASE change')).toThrow('no such savepoint: change')
  })
})

describe('the conflict resolution ROLLBACK', () => {
  test('is refused once the redo log could not bring back the earlier changes', () => {
    const pair = pairWithTable()
    pair.run('INSERT INTO t (id) VALUES (1)')

    const outcome = pair.transact((change) => {
      const isComplete = vi.spyOn(RedoLog.prototype, 'isComplete', 'get').mockReturnValue(false)
      try {
        return change.execute('INSERT OR ROLLBACK INTO t (id) VALUES (1)', [])
      } finally {
        isComplete.mockRestore()
      }
    })

    expect(outcome).toMatchObject({ message: expect.stringContaining('too large for the conflict resolution') })
  })

  test.each([
    ['CREATE TABLE u (a UNIQUE)', 'INSERT OR ROLLBACK INTO u VALUES (1), (1)'],
    ['CREATE TABLE u (a UNIQUE ON CONFLICT ROLLBACK)', 'INSERT INTO u VALUES (1), (1)'],
    ["CREATE TRIGGER no BEFORE DELETE ON t BEGIN SELECT RAISE(ROLLBACK, 'no'); END", 'DELETE FROM t'],
  ])('ends its own transaction, and no earlier one: %s', (definition, conflict) => {
    const pair = pairWithTable()
    pair.run(definition, "INSERT INTO t (a) VALUES ('earlier')")

    const transact = (): void =>
      pair.transact((change) => {
        runAll(change, ["INSERT INTO t (a) VALUES ('own')"])
        expect(change.execute(conflict, [])).toMatchObject({ endsTransaction: true })
        expect(change.execute('SELECT 1', []).type).toBe('failure')
      })

    expect(transact).toThrow(/^(UNIQUE constraint failed: u\.a|no)$/)
    expect(pair.select('SELECT a FROM t')).toEqual([['earlier']])
  })
})

describe('a failed write to a full-text table', () => {
  test.each([
    { module: 'fts5', options: 'title, content = titles, content_rowid = id' },
    { module: 'fts4', options: 'title, content=titles' },
  ])('changes nothing, and its transaction goes on: $module', ({ module, options }) => {
    const pair = new Pair()
    const rebuild = "INSERT INTO search (search) VALUES ('rebuild')"
    pair.run(
      'CREATE TABLE docs (id INTEGER PRIMARY KEY, doc)',
      `INSERT INTO docs VALUES (2, '{"title":"fox"}')`,
      "CREATE VIEW titles AS SELECT id, id AS rowid, doc ->> 'title' AS title FROM docs",
      `CREATE VIRTUAL TABLE search USING ${module}(${options})`,
      rebuild,
    )

    const outcomes = pair.transact((change) =>
      ["INSERT INTO docs VALUES (1, 'not JSON')", rebuild, 'DELETE FROM docs WHERE id = 1'].map(
        (sql) => change.execute(sql, []).type,
      ),
    )

    expect(outcomes).toEqual(['result', 'failure', 'result'])
    const search = "SELECT rowid FROM search WHERE search MATCH 'fox'"
    for (const { state } of [pair.maker, pair.follower]) expect(rowsOf(state.query(search, []))).toEqual([[2n]])
  })

  test('keeps the earlier rows of OR FAIL', () => {
    const pair = new Pair()
    pair.run('CREATE VIRTUAL TABLE search USING fts5(title)')

    pair.transact((change) => change.execute("INSERT OR FAIL INTO search (rowid, title) VALUES (1, 'a'), (1, 'b')", []))

    expect(pair.select('SELECT * FROM search')).toEqual([['a']])
  })
})
