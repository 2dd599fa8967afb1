import { describe, expect, test } from 'vitest'
import { Pair } from '../../../test/fixtures/sqlite/interactive.ts'

const largest = '9223372036854775807'

function pairWithTable(): Pair {
  const pair = new Pair()
  pair.run('CREATE TABLE t (a, synod_id)', 'INSERT INTO t VALUES (1, 2)')
  return pair
}

describe('refusals', () => {
  const refusals = new Map([
    [
      'temporary tables, views and triggers are not supported',
      [
        'CREATE TEMP TABLE u (a)',
        'CREATE VIEW temp.v AS SELECT 1',
        'CREATE VIRTUAL TABLE temp.f USING fts5(a)',
        'ANALYZE temp',
      ],
    ],
    ['only one database is replicated', ["ATTACH ':memory:' AS other", 'DETACH other']],
    ['VACUUM is not supported', ['vacuum']],
    ['syntax error', ['BEGIN CONCURRENT', 'COMMIT x', 'ROLLBACK x', 'SAVEPOINT a b', 'PRAGMA user_version = 1 2']],
    ['inside a batch or a transaction', ['COMMIT', 'END', 'ROLLBACK', '\uFEFFROLLBACK TRANSACTION']],
    [
      'several statements',
      [
        'SELECT 1; DELETE FROM t',
        'CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1; END; COMMIT',
        'PRAGMA foo; SELECT 1',
      ],
    ],
    ['NUL character', ['DELETE FROM t \0 WHERE 0']],
    [
      'time zones: store UTC',
      ["UPDATE t SET a = datetime('now', 'local' || 'time')", "CREATE TABLE u (a DEFAULT (date('now', 'localtime')))"],
    ],
    [
      'allowed only in a query',
      [
        'UPDATE t SET a = sqlite_version()',
        'CREATE TABLE u (a DEFAULT (total_changes()))',
        'CREATE TABLE u AS SELECT * FROM dbstat',
        'UPDATE t SET a = (SELECT * FROM pragma_page_count)',
        'UPDATE t SET a = (SELECT name FROM pragma_table_list(NULL))',
        "UPDATE t SET a = (SELECT rootpage FROM t, 'sqlite_master')",
        "UPDATE t SET a = (SELECT count(*) FROM t, 'sqlite_temp_master')",
      ],
    ],
    [
      'differs between members: query it directly',
      ['CREATE VIEW v AS SELECT * FROM sqlite_schema', "CREATE VIRTUAL TABLE f USING fts5(name, content='dbstat')"],
    ],
    ['cannot be replicated', ['CREATE VIRTUAL TABLE s USING sqlite_stmt']],
    [
      'is not supported',
      [
        'SELECT total_changes()',
        "SELECT fts3_tokenizer('simple')",
        'SELECT * FROM pragma_optimize',
        'EXPLAIN PRAGMA query_only = 1',
      ],
    ],
    [
      'date functions are not supported in an index',
      [
        'CREATE INDEX i ON t (1 + abs("date"(a)))',
        'CREATE UNIQUE INDEX i ON t (a) WHERE a < CURRENT_DATE',
        'ALTER TABLE t ADD c AS (lower(time(a)))',
      ],
    ],
    [
      "one of SQLite's own tables",
      [
        'CREATE TABLE IF NOT EXISTS main.pragma_table_info (a)',
        'CREATE VIEW pragma_table_xinfo AS SELECT 1',
        'ALTER TABLE t RENAME TO pragma_table_list',
      ],
    ],
    [
      'cannot be set',
      ['PRAGMA writable_schema = ON', 'PRAGMA legacy_alter_table = 1', 'PRAGMA application_id = 7', "PRAGMA key = 'k'"],
    ],
    [
      'names that begin with synod_ are reserved',
      [
        'SELECT count(*) FROM synod_records',
        'DELETE FROM Synod_State',
        'DROP TABLE synod_user_version',
        'CREATE TABLE synod_mine (a)',
        'ALTER TABLE t RENAME TO synod_mine',
        'ALTER TABLE t RENAME TO synod',
        'DROP TRIGGER IF EXISTS temp.synod_insert_t',
        'CREATE TABLE u (a REFERENCES synod_state)',
        'CREATE TABLE u (a DEFAULT ("synod_row"(1, 2)))',
        "WITH 'synod_x' AS (SELECT * FROM synod_records) SELECT * FROM 'synod_x'",
        'WITH \uFEFFsynod_x AS (SELECT * FROM synod_records) SELECT * FROM synod_x',
      ],
    ],
  ])

  test.each([...refusals])('%s', (message, statements) => {
    const pair = pairWithTable()

    for (const sql of statements) expect(() => pair.run(sql), sql).toThrow(message)

    expect(pair.run('UPDATE t SET synod_id = 3 RETURNING *')).toEqual([[1n, 3n]])
  })

  test.each([
    ['CREATE TABLE u (a)', 'u'],
    ['CREATE VIRTUAL TABLE u USING fts5(a)', 'u'],
    ['CREATE TABLE u (id INTEGER PRIMARY KEY AUTOINCREMENT)', 'sqlite_sequence'],
  ])('the largest rowid is refused: %s', (definition, table) => {
    const pair = new Pair()
    pair.run(definition)

    expect(() => pair.run(`INSERT INTO ${table} (rowid) VALUES (${largest})`)).toThrow('largest 64-bit integer')
  })

  test('date functions may be used in defaults and checks, and their names for tables and columns', () => {
    const pair = new Pair()

    const rows = pair.run(
      "CREATE TABLE date (day AS (time + 1), time DATETIME(3) DEFAULT (date('now')) CHECK (time = date(time)))",
      'CREATE INDEX i ON date (time)',
      'INSERT INTO date DEFAULT VALUES RETURNING time',
    )

    expect(rows).toEqual([['2030-01-02']])
  })

  test('a column that hides the rowid keeps its table from being written', () => {
    const pair = new Pair()
    pair.run('CREATE TABLE u (_ROWID_)')

    expect(() => pair.run(`INSERT INTO u (rowid) VALUES (${largest})`)).toThrow('rename it')
  })

  test('a read cannot write', () => {
    const pair = pairWithTable()

    for (const sql of ['WITH a AS (SELECT 1) DELETE FROM t', 'PRAGMA user_version = 1', 'SAVEPOINT a'])
      expect(() => pair.select(sql), sql).toThrow('a read cannot change the database')
    expect(() => pair.maker.state.prepare('PRAGMA query_only = 1')).toThrow('only queries')
    expect(pair.maker.state.prepare('SELECT count(*) AS n FROM sqlite_master').get()).toEqual({ n: 1 })
  })
})

describe("Synod's tables", () => {
  test.each<[string, unknown[]]>([
    ['SELECT count(*) FROM sqlite_master', [1n]],
    ['SELECT name FROM sqlite_master ORDER BY rowid', ['t']],
    ['SELECT sqlite_schema.name FROM main . "SQLITE_SCHEMA" WHERE rootpage > 0', ['t']],
    ["SELECT main.sqlite_master.name FROM 'sqlite_master'", ['t']],
    ['SELECT c.name FROM [sqlite_master] AS m JOIN pragma_table_info(m.name) AS c', ['a', 'synod_id']],
    ['SELECT name FROM temp.sqlite_master UNION ALL SELECT name FROM sqlite_temp_schema', []],
    ['SELECT name FROM pragma_table_list()', ['sqlite_schema', 't', 'sqlite_temp_schema']],
    ["SELECT name FROM pragma_table_list('synod_state')", []],
    ['PRAGMA table_info(synod_state)', []],
    ["SELECT 'sqlite_master' WHERE 1 IS DISTINCT FROM 'sqlite_master'", ['sqlite_master']],
  ])('are hidden from %s', (sql, expected) => {
    const pair = pairWithTable()
    pair.save()

    expect(pair.select(sql).flat()).toEqual(expected)
  })

  test('leave no trace in the names and types of columns', () => {
    const outcome = new Pair().maker.state.query(
      'SELECT rootpage, (SELECT 1 FROM sqlite_master) FROM sqlite_master',
      [],
    )

    expect(outcome).toMatchObject({ columns: ['rootpage', '(SELECT 1 FROM sqlite_master)'], columnTypes: ['INT', ''] })
  })

  test('a write that reads the schema stores the same rows, whenever a member has saved or reloaded', () => {
    const pair = new Pair()
    pair.follower.snapshot().close()
    pair.run(...Array.from('qwertyuiopasdfgh', (name) => `CREATE TABLE ${name} (a UNIQUE)`), 'INSERT INTO q VALUES (1)')

    pair.run(
      'CREATE TABLE copy AS SELECT * FROM sqlite_master',
      'INSERT INTO w SELECT schema || name FROM pragma_table_list',
    )

    expect(pair.select('SELECT count(*) FROM copy')).toEqual([[32n]])
  })
})

describe('pragmas', () => {
  test.each<[string, unknown[]]>([
    [
      'PRAGMA main.table_info("t")',
      [
        [0n, 'a', '', 0n, null, 0n],
        [1n, 'synod_id', '', 0n, null, 0n],
      ],
    ],
    ["pragma `table_list` = 'T'", [['main', 't', 'table', 2n, 0n, 0n]]],
    ['PRAGMA integrity_check', [['ok']]],
    ['PRAGMA foreign_key_check', []],
    ['PRAGMA journal_mode = DELETE', [['wal']]],
    ['PRAGMA busy_timeout = 5000', [[5000n]]],
    ['PRAGMA cache_size = -64000', []],
    ['PRAGMA wal_checkpoint(TRUNCATE)', [[0n, 0n, 0n]]],
    ['PRAGMA optimize', []],
    ['PRAGMA legacy_alter_table = OFF', []],
    ["PRAGMA encoding = 'UTF-8'", []],
    ['PRAGMA foreign_keys', [[1n]]],
  ])('%s works inside and outside a transaction', (sql, rows) => {
    const pair = pairWithTable()

    expect(pair.select(sql)).toEqual(rows)
    expect(pair.run(sql)).toEqual(rows)
  })

  test('user_version belongs to the transaction, and to the checksum', () => {
    const pair = new Pair()
    const before = pair.maker.digest().step()

    pair.run('PRAGMA main.user_version = -7', 'SAVEPOINT a', 'PRAGMA user_version(8)', 'ROLLBACK TO a')
    expect(() => pair.run('PRAGMA user_version = 9', 'PRAGMA other.user_version = 9')).toThrow('unknown database')

    expect(pair.select('PRAGMA user_version')).toEqual([[-7n]])
    expect(pair.select('SELECT user_version FROM pragma_user_version')).toEqual([[-7n]])
    expect(pair.maker.digest().step()).not.toEqual(before)
  })
})
