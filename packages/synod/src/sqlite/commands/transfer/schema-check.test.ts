import { expect, test } from 'vitest'
import { messageOf } from '../../../core/index.ts'
import { previewOf } from '../migrations.ts'
import { withDatabase } from '../../node-sqlite.ts'
import { checkSchema } from './schema-check.ts'

// Goal: the import names every part of a schema that would fail in a cluster, with its table, and no other part.

/** Returns the lines of the error for a database with this schema, or none if the database is accepted. */
function refusalOf(schema: string, migration = schema): string[] {
  return withDatabase(':memory:', (db) => {
    db.exec(schema)
    try {
      checkSchema(db, [migration])
      return []
    } catch (error) {
      return messageOf(error).split('\n')
    }
  })
}

const startingWith = (text: string): unknown => expect.stringMatching(`^- ${text}`)

test('all problems are listed at once', () => {
  const [, ...problems] = refusalOf(`
    CREATE TABLE users (id INTEGER PRIMARY KEY ON CONFLICT ROLLBACK, token DEFAULT (uuid()));
    CREATE TABLE notes (
      author REFERENCES users DEFERRABLE INITIALLY DEFERRED,
      created DEFAULT (datetime('now', 'localtime')),
      changed DEFAULT (date('now', 'utc'))
    );
    CREATE INDEX by_author ON notes (author);
    CREATE INDEX by_day ON notes (date(created));
    CREATE TRIGGER touch AFTER UPDATE ON notes BEGIN UPDATE notes SET changed = datetime('now', 'LocalTime'); END`)

  expect(problems).toEqual([
    startingWith('table users: the conflict resolution ROLLBACK'),
    startingWith('table notes: deferred foreign keys'),
    startingWith('table notes, index by_day: non-deterministic functions'),
    startingWith('table users, default of token: no such function: uuid'),
    startingWith("table notes, default of created: the modifier 'localtime'"),
    startingWith("table notes, default of changed: the modifier 'utc'"),
    startingWith("table notes, trigger touch: the modifier 'localtime'"),
  ])
})

test('a trigger that cannot be prepared is refused', () => {
  const [, ...problems] = refusalOf('CREATE TABLE t (v); CREATE TRIGGER r AFTER DELETE ON t BEGIN SELECT uuid(); END')

  expect(problems).toEqual(['- table t, a write with its triggers: no such function: uuid'])
})

test('defaults, triggers and views that work are accepted', () => {
  const schema = `
    CREATE TABLE t (
      a DEFAULT CURRENT_TIMESTAMP, b DEFAULT (datetime('now', '+1 day')), c DEFAULT (hex(randomblob(4))),
      d DEFAULT "new", e DEFAULT word, f DEFAULT 9223372036854775807, g DEFAULT x'00', h DEFAULT -1.5,
      zone DEFAULT 'utc' CHECK (zone IN ('localtime', 'utc')), twice AS (2 * h)
    );
    CREATE VIRTUAL TABLE words USING fts5 (text);
    CREATE TRIGGER copy AFTER INSERT ON t BEGIN INSERT INTO words VALUES (date('now') || 'utc'); END;
    CREATE VIEW local AS SELECT datetime(a, 'localtime') FROM t`

  expect(refusalOf(schema)).toEqual([])
})

test('all differences from the migrations are listed, with their tables', () => {
  const [refusal] = refusalOf('CREATE TABLE t (a, b, c, d, e, f, g); CREATE INDEX i ON t (a)', 'CREATE TABLE t (a)')

  expect(refusal).toContain('index i on t')
  expect(refusal).toContain('column t.g')
})

test.each([
  'CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE sqlite_sequence(name,seq)',
  'CREATE TABLE sqlite_stat1(tbl,idx,stat)',
  "CREATE VIRTUAL TABLE w USING fts5 (text); CREATE TABLE 'w_data'(id INTEGER PRIMARY KEY, block BLOB)",
  "CREATE VIRTUAL TABLE w USING fts5 (text); CREATE TABLE IF NOT EXISTS 'w_data'(id INTEGER PRIMARY KEY, block BLOB)",
])('the error for the output of `.schema` says what to remove: %s', (migration) => {
  expect(() => previewOf([migration], 1)).toThrow('remove the tables that SQLite creates by itself')
})
