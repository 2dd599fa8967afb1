import { expect, test } from 'vitest'
import { TypedSql } from './typed-sql.ts'

/** Returns what the shell does for these lines, each as its type and its text. */
function actionsFor(lines: string, mayWrite = true, beginsWithForeignKeys = true): string[] {
  const typed = new TypedSql(mayWrite, beginsWithForeignKeys)
  const actions = lines.split('\n').flatMap((line) => typed.addLine(line).flatMap((sql) => typed.take(sql) ?? []))
  return actions.map((action) => `${action.type}: ${'sql' in action ? action.sql : action.text}`)
}

test.for([
  "SELECT 'a;\nb';",
  "SELECT 'it''s;\n';",
  'SELECT 1 -- ;\n+ 2;',
  'SELECT 1 /* ;\n; */;',
  'CREATE TRIGGER t AFTER INSERT ON a BEGIN\nSELECT CASE WHEN 1 THEN 2 END;\nEND;',
])('%j is one statement', (sql) => {
  expect(actionsFor(`-- first\n\n${sql}`).map((action) => action.replace(/^\w+: /, ''))).toEqual([sql])
})

test.for([
  ['BEGIN;\nDELETE FROM a;\nDELETE FROM b;', []],
  ['BEGIN;\nDELETE FROM a;\nDELETE FROM b;\nEND;', ['write: DELETE FROM a;\nDELETE FROM b;']],
  ['BEGIN;\nDELETE FROM a;\nROLLBACK;', ['note: nothing was written']],
  ['SAVEPOINT s;\nDELETE FROM a;\nROLLBACK TO s;\nRELEASE s;', ['write: SAVEPOINT s;\nDELETE FROM a;\nROLLBACK TO s;']],
  ['DELETE FROM a;\nROLLBACK;', ['write: DELETE FROM a;', 'refusal: no transaction is open']],
  ['PRAGMA foreign_keys = 0;\nBEGIN;\nDROP TABLE a;\nCOMMIT;', ['write: PRAGMA foreign_keys = OFF;\nDROP TABLE a;']],
  ['PRAGMA foreign_keys = 0;\nPRAGMA foreign_keys = 1;\nDROP TABLE a;', ['write: DROP TABLE a;']],
] as const)('%j is sent as %j', ([lines, actions]) => {
  expect(actionsFor(lines)).toEqual(actions)
})

test('on a connection that begins without foreign keys, the shell reports that, and can switch them on', () => {
  const lines = 'PRAGMA foreign_keys;\nDELETE FROM a;\nPRAGMA foreign_keys == ON;\nDELETE FROM b;'

  const actions = actionsFor(lines, true, false)

  expect(actions).toEqual(['note: 0', 'write: DELETE FROM a;', 'write: PRAGMA foreign_keys = ON;\nDELETE FROM b;'])
})

const begun = expect.stringMatching(/^note: .* end it with COMMIT/)

test.for([
  'CREATE TEMP TABLE saved AS SELECT * FROM a;',
  'CREATE TABLE temp.a (v);',
  'PRAGMA case_sensitive_like = ON;',
  'PRAGMA query_only = 1;',
  'PRAGMA secure_delete = FAST;',
])('%j is sent together with the statements that need it', (sql) => {
  expect(actionsFor(`${sql}\nDELETE FROM a;`)).toEqual([begun])
  expect(actionsFor(`${sql}\nDELETE FROM a;\nCOMMIT;`)).toEqual([begun, `write: ${sql}\nDELETE FROM a;`])
})

test.for(['PRAGMA legacy_alter_table = OFF;', 'PRAGMA user_version = 3;'])('%j begins no transaction', (sql) => {
  expect(actionsFor(sql)).toEqual([`write: ${sql}`])
})

test('foreign keys stay off after a transaction that the shell has begun', () => {
  const first = 'PRAGMA legacy_alter_table = ON;\nDELETE FROM a;\nPRAGMA foreign_keys = 0;\nDROP TABLE a;'

  const actions = actionsFor(`${first}\nCOMMIT;\nDROP TABLE b;`)

  expect(actions).toEqual([begun, `write: ${first}`, 'write: PRAGMA foreign_keys = OFF;\nDROP TABLE b;'])
})

test.for([
  ['INSERT INTO b VALUES (last_insert_rowid());', 'refusal'],
  ['SELECT Changes ();', 'refusal'],
  ['BEGIN; INSERT INTO a VALUES (1); INSERT INTO b VALUES (last_insert_rowid()); COMMIT;', 'write'],
  ['CREATE TRIGGER t AFTER INSERT ON a BEGIN INSERT INTO b VALUES (last_insert_rowid()); END;', 'write'],
  ["INSERT INTO changes (v) VALUES ('changes()');", 'write'],
] as const)('a counter needs a transaction: %j is a %s', ([sql, type]) => {
  expect(actionsFor(sql).map((action) => action.split(':')[0])).toEqual([type])
})

test('without permission to write, only queries are sent', () => {
  const actions = actionsFor('SELECT 1;\nPRAGMA user_version = 1;\nBEGIN;\nDELETE FROM a;\nCOMMIT;', false)

  expect(actions.map((action) => action.split(':')[0])).toEqual(['query', 'refusal', 'refusal', 'refusal', 'refusal'])
})

test('a misspelled query is not taken for a write', () => {
  expect(actionsFor('SELEC 1;', false)).toEqual([expect.stringMatching(/^refusal: .* check its spelling/)])
})
