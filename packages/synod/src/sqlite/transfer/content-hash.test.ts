import { expect, test } from 'vitest'
import { withDatabase } from '../node-sqlite.ts'
import { contentHashOf } from './content-hash.ts'

const base = `
  CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v);
  CREATE TABLE plain (v);
  CREATE TABLE keyed (k PRIMARY KEY, v) WITHOUT ROWID;
  CREATE VIRTUAL TABLE search USING fts5 (text);
  INSERT INTO t VALUES (1, 1);
  INSERT INTO plain VALUES (1);
  INSERT INTO keyed VALUES (1, 1)`

function hashAfter(sql: string): string {
  return withDatabase(':memory:', (db) => {
    db.exec(`${base}; ${sql}`)
    return contentHashOf(db)
  })
}

test('every difference in the contents changes the hash', () => {
  const values = ['1.0', "'1'", "x'31'", 'NULL', "'null'", '9007199254740992', '9007199254740993']
  const invalidTexts = ["CAST(x'fe' AS TEXT)", "CAST(x'ff' AS TEXT)"]
  const changes = [
    '',
    ...[...values, ...invalidTexts].map((value) => `UPDATE t SET v = ${value}`),
    'UPDATE plain SET rowid = 2',
    'UPDATE keyed SET v = 2',
    'UPDATE sqlite_sequence SET seq = 5',
    "INSERT INTO search VALUES ('tea')",
    'CREATE INDEX by_value ON t (v)',
    'PRAGMA user_version = 1',
  ]

  expect(new Set(changes.map(hashAfter)).size).toBe(changes.length)
})

test('free pages do not change the hash', () => {
  expect(hashAfter('CREATE TABLE gone AS SELECT zeroblob(100000); DROP TABLE gone')).toBe(hashAfter(''))
})
