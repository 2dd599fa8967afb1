import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { Cluster, failure } from '../../../test/fixtures/replicate/sum-cluster.ts'

// Goal: the statements of `--insert-into` bring back a deleted row as it was, and add no other.

const schema = `
  CREATE TABLE notes (text);
  INSERT INTO notes VALUES ('a'), ('b'), ('b');
  CREATE VIRTUAL TABLE documents USING fts5(text);
  INSERT INTO documents (rowid, text) VALUES (10, 'a'), (20, 'b');
  CREATE TABLE users (email UNIQUE, text);
  INSERT INTO users VALUES ('a@example.com', 'a'), (NULL, 'b');
  CREATE TABLE orders (id INTEGER PRIMARY KEY, text);
  INSERT INTO orders VALUES (5, 'a'), (6, 'b');`

async function database(): Promise<string> {
  const file = (await Cluster.withPortsFor(1)).path('before.db')
  using db = new DatabaseSync(file)
  db.exec(schema)
  return file
}

async function insertsFor(file: string, table: string, query: string, flags: readonly string[]) {
  return runCommandInProcess(['replicate', 'sql', '--database', file, '--insert-into', table, ...flags, query])
}

const skip = ['--on-conflict=skip']

test.each([
  { table: 'notes', query: 'SELECT * FROM notes', flags: skip, advice: 'SELECT rowid, *' },
  { table: 'documents', query: 'SELECT * FROM documents', flags: [], advice: 'SELECT rowid, *' },
  { table: 'notes', query: 'SELECT NULL AS rowid, * FROM notes', flags: skip, advice: 'would duplicate' },
  { table: 'users', query: 'SELECT * FROM users', flags: skip, advice: 'would duplicate' },
  { table: 'orders', query: 'SELECT text FROM orders', flags: skip, advice: 'would duplicate' },
])('$query is refused with the flags $flags', async ({ table, query, flags, advice }) => {
  const ended = await insertsFor(await database(), table, query, flags)

  expect(ended).toMatchObject({ ...failure(1, advice), stdout: '' })
})

test.each([
  { table: 'notes', query: 'SELECT rowid, * FROM notes', flags: skip },
  { table: 'notes', query: 'SELECT rowid, * FROM notes', flags: ['--on-conflict=update'] },
  { table: 'documents', query: "SELECT rowid, * FROM documents WHERE text = 'a'", flags: [] },
  { table: 'users', query: 'SELECT rowid, * FROM users', flags: skip },
  { table: 'orders', query: 'SELECT * FROM orders', flags: skip },
])('$query undoes a DELETE with the flags $flags', async ({ table, query, flags }) => {
  const file = await database()
  const { stdout: statements } = await insertsFor(file, table, query, flags)
  using db = new DatabaseSync(file)
  const rows = db.prepare(`SELECT rowid AS number, * FROM ${table} ORDER BY 1`)
  const before = rows.all()
  db.exec(`DELETE FROM ${table} WHERE text = 'a'`)

  db.exec(statements)

  expect(rows.all()).toEqual(before)
})
