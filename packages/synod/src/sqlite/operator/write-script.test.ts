import { expect, test } from 'vitest'
import { immediately } from '../../platform/eventual.ts'
import { runScript } from './write-script.ts'

/** Runs the script on a target on which each statement changes one row, and returns the statements that it got. */
function executed(sql: string): string[] {
  const statements: string[] = []
  const execute = (statement: string): number => {
    statements.push(statement)
    return 1
  }

  immediately(runScript({ sql, isDryRun: false }, { execute, finish() {} }))
  return statements
}

test.for([
  'WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) INSERT INTO t SELECT n FROM c',
  'DELETE FROM t WHERE id IN (WITH "C" AS NOT MATERIALIZED (SELECT (1) AS n UNION SELECT n + 1 FROM [c]) SELECT n FROM c)',
  "CREATE TABLE u AS WITH a AS (SELECT 1), c(n) AS (VALUES (1) UNION SELECT n + 1 FROM 'c') SELECT n FROM c",
])('a recursive write is refused: %s', (sql) => {
  expect(() => executed(sql)).toThrow('might never end')
})

test.for([
  'WITH old AS (SELECT id FROM a UNION SELECT id FROM b) DELETE FROM t WHERE id IN old',
  "INSERT INTO t VALUES ('RETURNING; COMMIT?')",
  'CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM u; END;',
  'CREATE VIEW v AS WITH c(n) AS (SELECT 1 UNION SELECT n + 1 FROM c LIMIT 3) SELECT n FROM c',
  "INSERT INTO t VALUES ('-- +goose Down')",
  'ROLLBACK TO before',
])('an ordinary write runs as it is: %s', (sql) => {
  expect(executed(sql)).toEqual([sql])
})

test.for([
  ['BEGIN; DELETE FROM t;', 'has no COMMIT'],
  ['BEGIN; BEGIN; DELETE FROM t; COMMIT', 'all statements run as one transaction'],
  ['PRAGMA foreign_keys = OFF; DROP TABLE t', "with this pragma, to the machine's `migrations`"],
  ['PRAGMA foreign_keys = OFF', 'lasts only for one call'],
  ['PRAGMA foreign_keys = ON\nDELETE FROM t; DELETE FROM u', 'ends with a semicolon'],
  ['PRAGMA foreign_key = OFF; DROP TABLE t', 'it is misspelled'],
  ['-- +goose Up\nCREATE TABLE t (a);\n-- +goose Down\nDROP TABLE t;', 'would undo the migration'],
  ['DELETE FROM t RETURNING id', 'remove RETURNING'],
  ['UPDATE t SET a = $value', 'the parameter $value has no value'],
  ['-- nothing', 'no statement'],
] as const)('a script that would not do what it says is refused: %s', ([sql, message]) => {
  expect(() => executed(sql)).toThrow(message)
})

test('statements that change nothing in one transaction with foreign keys are left out', () => {
  const sql =
    'PRAGMA foreign_keys = ON; BEGIN; DELETE FROM t; COMMIT; PRAGMA defer_foreign_keys = ON; BEGIN; DELETE FROM u; END'

  expect(executed(sql)).toEqual(['DELETE FROM t;', 'DELETE FROM u;'])
})

test('only statements that write rows count as changes', () => {
  const sql = 'DELETE FROM t; CREATE TABLE u (a); UPDATE t SET a = 1'

  expect(runScript({ sql, isDryRun: false }, { execute: () => 2, finish() {} })).toEqual({ statements: 3, changes: 4 })
})

test('a dry run reports a failure that only the commit would find', () => {
  const finish = (): never => {
    throw new Error('FOREIGN KEY constraint failed')
  }

  expect(() => runScript({ sql: 'DELETE FROM t', isDryRun: true }, { execute: () => 1, finish })).toThrow('FOREIGN KEY')
})
