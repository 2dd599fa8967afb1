import { expect, test } from 'vitest'
import { contentsOf, openWith } from '../../../test/fixtures/sqlite-runs.ts'
import { keyedTable, keylessTable, replicate } from '../../../test/fixtures/sqlite/recorded-command.ts'

// The recording and replay of a command's writes, for `execution: 'leader'`.
//
// Goal: a replay gives the rows that the command saw, with any schema. `replicate(schema, command)` records and replays
// a command, and fails if any row or checksum differs. Its result `seen` is the contents of the leader's database.

/** `script` holds the statements of one command. */
const scripts = [
  { what: 'an integer key', schema: keyedTable, script: 'INSERT INTO t (v) VALUES (1), (2); UPDATE t SET v = v + 10' },
  {
    what: 'no rowid',
    schema: 'CREATE TABLE t (k TEXT PRIMARY KEY, v) WITHOUT ROWID',
    script: `INSERT INTO t VALUES ('y', 1), ('x', 2)`,
  },
  { what: 'a generated column', schema: 'CREATE TABLE t (v, w AS (v + 1) STORED)', script: 'INSERT INTO t VALUES (4)' },
  {
    what: 'unique values that are swapped',
    schema: `${keyedTable}; INSERT INTO t VALUES (1, 'x'), (2, 'y')`,
    script: `UPDATE t SET v = NULL WHERE id = 1; UPDATE t SET v = 'x' WHERE id = 2; UPDATE t SET v = 'y' WHERE id = 1`,
  },
  {
    what: 'rowids under a text key',
    schema: 'CREATE TABLE t (k TEXT PRIMARY KEY)',
    script: `INSERT INTO t VALUES ('z'), ('a'), ('m')`,
  },
  { what: 'no key', schema: keylessTable, script: 'INSERT INTO t VALUES (1), (1), (1); DELETE FROM t WHERE rowid = 2' },
  {
    what: 'NULL in the key',
    schema: 'CREATE TABLE t (k TEXT PRIMARY KEY)',
    script: 'INSERT INTO t VALUES (NULL), (NULL)',
  },
  {
    what: 'a sequence',
    schema: 'CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)',
    script: 'INSERT INTO t VALUES (NULL), (NULL); DELETE FROM t',
  },
  {
    what: 'a trigger',
    schema: `${keylessTable}; CREATE TABLE log (v); CREATE TRIGGER logs AFTER INSERT ON t BEGIN INSERT INTO log VALUES (random()); END`,
    script: 'INSERT INTO t VALUES (1), (2)',
  },
  {
    what: 'a view with a trigger',
    schema: `${keylessTable}; CREATE VIEW w AS SELECT v FROM t;
     CREATE TRIGGER adds INSTEAD OF INSERT ON w BEGIN INSERT INTO t VALUES (new.v); END`,
    script: 'INSERT INTO w VALUES (1)',
  },
  {
    what: 'a cascade',
    schema: `${keyedTable}; CREATE TABLE c (t REFERENCES t ON DELETE CASCADE); INSERT INTO t (id) VALUES (1); INSERT INTO c VALUES (1)`,
    script: 'DELETE FROM t',
  },
  {
    what: 'FTS5',
    schema: `${keylessTable}; CREATE VIRTUAL TABLE f USING fts5 (v)`,
    script: `INSERT INTO f VALUES ('red wine'), ('red rose'); DELETE FROM f WHERE f MATCH 'wine';
     INSERT INTO t SELECT rank FROM f ('red')`,
  },
  {
    what: 'an R*Tree',
    schema: 'CREATE VIRTUAL TABLE r USING rtree (id, low, high)',
    script: 'INSERT INTO r VALUES (NULL, 0, 1), (NULL, 5, 6); DELETE FROM r WHERE low < 2',
  },
  {
    what: 'time and random defaults',
    schema: `CREATE TABLE t (at DEFAULT CURRENT_TIMESTAMP, token DEFAULT (hex(randomblob(8))), v)`,
    script: `INSERT INTO t (v) VALUES (random()), (unixepoch('now', 'subsec'))`,
  },
  {
    what: 'a write after WITH',
    schema: keylessTable,
    script: 'with n (v) AS (VALUES (1), (2))insert INTO t SELECT v FROM n',
  },
  {
    what: 'a write after a comment',
    schema: keylessTable,
    script: '/* SELECT */ INSERT INTO t VALUES (1); -- select\nREPLACE INTO t VALUES (2)',
  },
  {
    what: 'last_insert_rowid() and changes()',
    schema: keylessTable,
    script: `INSERT INTO t VALUES (last_insert_rowid()), (changes()); SELECT * FROM t;
     INSERT INTO t VALUES (last_insert_rowid()), (changes())`,
  },
]

test.each(scripts)('a replay is faithful with $what', ({ schema, script }) => {
  const { seen } = replicate(schema, (db) => {
    for (const sql of script.split(';')) db.prepare(sql).run()
  })

  // `replicate` has compared the members. This shows that the script has changed something.
  expect(seen).not.toEqual(contentsOf(openWith(schema)))
})
