import { expect, test } from 'vitest'
import { isReadOnly } from './statement-kind.ts'

test.each([
  'select 1',
  '/* update */ -- delete\n VALUES (1)',
  "WITH a AS (SELECT replace('update', 'u', 'v')) SELECT * FROM a",
  'WITH RECURSIVE replace(n) AS (SELECT 1), "delete" AS MATERIALIZED (SELECT \')\') SELECT * FROM replace',
  'EXPLAIN QUERY PLAN DELETE FROM t',
  'PRAGMA main."table_info"(t)',
  'PRAGMA user_version;',
  'PRAGMA journal_mode = WAL',
  '\uFEFF; SELECT 1',
  '-- nothing',
])('%j is read-only', (sql) => {
  expect(isReadOnly(sql)).toBe(true)
})

test.each([
  'insert into t select 1',
  '/* select */ REPLACE INTO t VALUES (1)',
  'WITH a(n) AS (SELECT 1) UPDATE t SET x = (SELECT n FROM a)',
  "WITH a AS (SELECT ') SELECT') DELETE FROM t",
  'CREATE TABLE t AS SELECT 1',
  'PRAGMA main.[USER_VERSION] = 3',
  'PRAGMA defer_foreign_keys(1)',
  'SAVEPOINT a',
  'selected',
])('%j is not read-only', (sql) => {
  expect(isReadOnly(sql)).toBe(false)
})
