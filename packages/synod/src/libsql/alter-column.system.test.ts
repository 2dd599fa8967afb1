import { createClient as createFileClient } from '@libsql/client'
import { expect, onTestFinished, test } from 'vitest'
import { column, open } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import type { Client } from './client/client-interface.ts'

// Goal: `ALTER COLUMN … TO` leaves libSQL's schema, and rows that fit it. Method: run it on both, and compare.

const schema = `
  CREATE TABLE parent (id INTEGER PRIMARY KEY);
  CREATE TABLE t (
    id INTEGER PRIMARY KEY, a TEXT /* a */ DEFAULT 'x', "b c" INT CHECK ("b c" > 0),
    u TEXT UNIQUE, g AS (a || 'x'), z, CHECK (z <> 1));
  INSERT INTO t (id, a, u) VALUES (1, NULL, 'b'), (2, '7', 'C'), (3, 'q', 'a');
  CREATE TABLE keyed (k TEXT PRIMARY KEY, v INT) WITHOUT ROWID;
  CREATE TABLE typed (a INT) STRICT;
  CREATE VIEW v AS SELECT a FROM t;
  CREATE VIRTUAL TABLE search USING fts5 (a)`

type Executor = Pick<Client, 'execute' | 'executeMultiple'>

async function withSchema<Db extends Executor>(client: Db): Promise<Db> {
  await client.executeMultiple(schema)
  return client
}

async function openFile(): Promise<Executor> {
  const client = createFileClient({ url: ':memory:' })
  onTestFinished(() => client.close())
  return withSchema(client)
}

async function contentsOf(client: Executor): Promise<unknown> {
  const definitions = "SELECT sql FROM sqlite_master WHERE name NOT LIKE 'sqlite%' AND name NOT LIKE 'search_%'"
  return [await column(client, definitions), await column(client, 'SELECT json_array(id, a, u, g) FROM t')]
}

test('accepted changes leave the same schema and rows as in libSQL', async () => {
  const synod = await withSchema(open({ data: folder() }))
  const file = await openFile()
  const changes = [
    '`t` ALTER COLUMN "a" TO "a" text COLLATE NOCASE',
    "t ALTER COLUMN a TO a CLOB DEFAULT 'y'",
    'main.T ALTER COLUMN "b c" TO "b c" REFERENCES parent (id) ON DELETE CASCADE',
    't ALTER COLUMN u TO u TEXT NOT NULL UNIQUE',
    "t ALTER COLUMN g TO g AS (a || 'y')",
    't ALTER COLUMN z TO z DECIMAL(10, 2) CHECK (t.z > 0)',
    'keyed ALTER COLUMN v TO v TEXT',
  ]

  for (const change of changes) {
    const [result] = await Promise.all([synod, file].map(async (client) => client.execute(`ALTER TABLE ${change}`)))

    expect(result).toMatchObject({ rows: [], rowsAffected: 0 })
    expect(await contentsOf(synod)).toEqual(await contentsOf(file))
  }
  await expect(synod.execute('INSERT INTO t (a) VALUES (1)')).rejects.toThrow('NOT NULL constraint failed: t.u')
})

test('what libSQL refuses is refused, and changes nothing', async () => {
  const synod = await withSchema(open({ data: folder() }))
  const file = await openFile()
  const before = await contentsOf(synod)
  const refusals = {
    't ALTER COLUMN a TO b TEXT': 'cannot also rename',
    't ALTER COLUMN q TO q TEXT': 'no such column: "q"',
    'missing ALTER COLUMN a TO a': 'no such table: missing',
    'v ALTER COLUMN a TO a': 'columns of view "v"',
    'search ALTER COLUMN a TO a': 'columns of virtual table "search"',
    'sqlite_master ALTER COLUMN name TO name': 'table sqlite_master may not be altered',
    't ALTER COLUMN a TO a TEXT UNIQUE': 'error in adding a TEXT UNIQUE to t: UNIQUE constraint cannot be altered',
    't ALTER COLUMN u TO u TEXT': 'UNIQUE constraint cannot be altered',
    't ALTER COLUMN id TO id INTEGER': 'PRIMARY KEY constraint cannot be altered',
    't ALTER COLUMN g TO g TEXT': 'GENERATED constraint cannot be altered',
    't ALTER COLUMN a TO a, extra': 'near ",": syntax error',
    't ALTER COLUMN a TO a) --': 'near ")": syntax error',
    't ALTER COLUMN a TO': 'incomplete input',
    't ALTER COLUMN a TO a CHECK (missing > 1)': 'missing',
    'typed ALTER COLUMN a TO a unknown': 'unknown',
  }

  for (const [change, message] of Object.entries(refusals)) {
    const expected = { code: 'SQLITE_ERROR', message: expect.stringContaining(message) }
    await expect(file.execute(`ALTER TABLE ${change}`)).rejects.toMatchObject(expected)
    await expect(synod.execute(`ALTER TABLE ${change}`)).rejects.toMatchObject(expected)
  }
  expect(await contentsOf(synod)).toEqual(before)
})

test.each([
  ['t ALTER COLUMN id TO id INT PRIMARY KEY', 'PRIMARY KEY constraint cannot be altered'],
  ["t ALTER COLUMN g TO g AS (a || 'x') STORED", 'GENERATED constraint cannot be altered'],
  ['t ALTER COLUMN a TO a COLLATE missing', 'no such collation sequence'],
])('a change that would make the table unusable is refused: %s', async (change, message) => {
  const client = await withSchema(open({ data: folder() }))

  await expect(client.execute(`ALTER TABLE ${change}`)).rejects.toThrow(message)
})

test('a new collation rebuilds the index, and is refused if that makes two keys equal', async () => {
  const client = await withSchema(open({ data: folder() }))
  const ignoreCase = 'ALTER TABLE t ALTER COLUMN u TO u TEXT UNIQUE COLLATE NOCASE'
  await client.execute("INSERT INTO t (id, u) VALUES (4, 'c')")
  const transaction = await client.transaction()

  await expect(transaction.execute(ignoreCase)).rejects.toThrow('UNIQUE constraint failed')
  expect(await column(transaction, "SELECT id FROM t NOT INDEXED WHERE u = 'c'")).toEqual([4])

  await transaction.execute('DELETE FROM t WHERE id = 4')
  await transaction.execute(ignoreCase)
  await transaction.commit()
  expect(await column(client, 'SELECT u FROM t ORDER BY u')).toEqual(['a', 'b', 'C'])
  expect(await column(client, 'PRAGMA integrity_check')).toEqual(['ok'])
})

test('rows that are older than their column keep its earlier default, also in its indexes', async () => {
  const client = open({ data: folder() })
  await client.executeMultiple(`
    CREATE TABLE t (a); INSERT INTO t VALUES (1); ALTER TABLE t ADD b DEFAULT 1; ALTER TABLE t ADD g AS (b + 1);
    CREATE INDEX direct ON t (b); CREATE INDEX computed ON t (b * 2); CREATE INDEX generated ON t (g);
    CREATE INDEX partial ON t (a) WHERE b = 1`)

  await client.execute('ALTER TABLE t ALTER COLUMN b TO b DEFAULT 2')

  await client.execute('INSERT INTO t (a) VALUES (2)')
  expect(await column(client, 'SELECT b FROM t ORDER BY a')).toEqual([1, 2])
  expect(await column(client, 'PRAGMA integrity_check')).toEqual(['ok'])
})

test.for(['', 'WITHOUT ROWID'])(
  'a new type converts the values, so that lookups and keys find them %s',
  async (form) => {
    const client = open({ data: folder() })
    await client.executeMultiple(`
    CREATE TABLE t (code TEXT PRIMARY KEY, price REAL UNIQUE, label AS (typeof(code)) STORED) ${form};
    CREATE INDEX by_price ON t (price, code); INSERT INTO t VALUES ('10', 1.0), ('7', 2.5), ('none', NULL)`)

    await client.execute('ALTER TABLE t ALTER COLUMN code TO code INT PRIMARY KEY')
    await client.execute('ALTER TABLE t ALTER COLUMN price TO price TEXT UNIQUE')

    const rows = await column(client, 'SELECT json_array(code, price, label) FROM t ORDER BY code')
    expect(rows).toEqual(['[7,"2.5","integer"]', '[10,"1.0","integer"]', '["none",null,"text"]'])
    expect(await column(client, "SELECT code FROM t WHERE price = '1.0'")).toEqual([10])
    await expect(client.execute('INSERT INTO t VALUES (7, 3)')).rejects.toThrow('UNIQUE constraint failed: t.code')
    expect(await column(client, 'PRAGMA integrity_check')).toEqual(['ok'])
  },
)

test.for([
  ['t ALTER COLUMN a TO a TEXT NOT NULL', 'NOT NULL constraint failed: t.a'],
  ["t ALTER COLUMN a TO a TEXT NOT NULL ON CONFLICT REPLACE DEFAULT ''", 'NOT NULL constraint failed: t.a'],
  ['t ALTER COLUMN a TO a TEXT NOT NULL ON CONFLICT IGNORE', 'NOT NULL constraint failed: t.a'],
  ["t ALTER COLUMN a TO a CHECK (t.a <> 'q')", 'CHECK constraint failed'],
  ['t ALTER COLUMN a TO a REFERENCES parent', 'FOREIGN KEY constraint failed'],
  ['t ALTER COLUMN a TO a REFERENCES parent DEFERRABLE INITIALLY DEFERRED', 'FOREIGN KEY constraint failed'],
  ['keyed ALTER COLUMN k TO k INT PRIMARY KEY', 'UNIQUE constraint failed: keyed.k'],
  ['typed ALTER COLUMN a TO a BLOB', 'cannot store INT value in BLOB column typed.a'],
] as const)('a row that does not fit refuses the change: %s', async ([change, message]) => {
  const client = await withSchema(open({ data: folder() }))
  await client.executeMultiple("INSERT INTO keyed VALUES ('7', 1), ('07', 2); INSERT INTO typed VALUES (1)")
  const before = await contentsOf(client)

  await expect(client.execute(`ALTER TABLE ${change}`)).rejects.toThrow(message)

  expect(await contentsOf(client)).toEqual(before)
})

test('a change of a key is refused if rows would lose their parent', async () => {
  const client = open({ data: folder() })
  await client.executeMultiple(`
    CREATE TABLE users (name TEXT PRIMARY KEY COLLATE NOCASE); CREATE TABLE posts (author REFERENCES users);
    INSERT INTO users VALUES ('ada'); INSERT INTO posts VALUES ('ADA')`)

  const changing = client.execute('ALTER TABLE users ALTER COLUMN name TO name TEXT PRIMARY KEY')

  await expect(changing).rejects.toThrow('a row of posts would refer to a row that users lacks')
})

test('a key that is computed from the column is checked too', async () => {
  const client = open({ data: folder() })
  await client.executeMultiple(`
    CREATE TABLE t (code TEXT, key AS (code) STORED UNIQUE); CREATE TABLE child (key REFERENCES t (key));
    INSERT INTO t VALUES ('007'); INSERT INTO child VALUES ('007')`)

  await expect(client.execute('ALTER TABLE t ALTER COLUMN code TO code INT')).rejects.toThrow('a row of child')
})

test("the other columns' foreign keys are neither checked nor changed", async () => {
  const client = open({ data: folder() })
  const definition = `CREATE TABLE t (v,
    a CONSTRAINT "a (key)" REFERENCES "lost table" ON DELETE SET NULL NOT NULL,
    b REFERENCES t (a) MATCH FULL ON UPDATE NO ACTION NOT DEFERRABLE DEFAULT 1,
    FOREIGN KEY (a, [b]) REFERENCES gone (x, y) DEFERRABLE INITIALLY DEFERRED)`
  await client.migrate([definition, 'INSERT INTO t VALUES (1, 2, 3)'])

  await client.execute('ALTER TABLE t ALTER COLUMN v TO v TEXT')

  expect(await column(client, 'SELECT sql FROM sqlite_master')).toEqual([definition.replace('(v,', '(v TEXT,')])
  expect(await column(client, 'SELECT json_array(v, a, b) FROM t')).toEqual(['["1",2,3]'])
})

test('a conversion is refused if it would change texts that a search index has', async () => {
  const client = open({ data: folder() })
  await client.executeMultiple(`
    CREATE TABLE t (code TEXT); INSERT INTO t VALUES ('007');
    CREATE VIRTUAL TABLE search USING fts5 (code, content = 't'); INSERT INTO search (search) VALUES ('rebuild')`)

  await client.execute('ALTER TABLE t ALTER COLUMN code TO code TEXT NOT NULL')
  const converting = client.execute('ALTER TABLE t ALTER COLUMN code TO code INT')

  await expect(converting).rejects.toThrow('in the search index search')
})

test('a new AUTOINCREMENT continues behind the rows that the table has', async () => {
  const client = open({ data: folder() })
  await client.executeMultiple('CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (3)')

  await client.execute('ALTER TABLE t ALTER COLUMN id TO id INTEGER PRIMARY KEY AUTOINCREMENT')

  expect(await column(client, 'SELECT json_array(name, seq) FROM sqlite_sequence')).toEqual(['["t",3]'])
})

test('the conversion keeps rowids and counters, and runs no trigger and no action', async () => {
  const client = open({ data: folder() })
  await client.executeMultiple(`
    CREATE TABLE t (code TEXT UNIQUE, rowid); CREATE TABLE log (id INTEGER PRIMARY KEY AUTOINCREMENT, event);
    CREATE TABLE child (code REFERENCES t (code) ON DELETE CASCADE ON UPDATE SET NULL);
    INSERT INTO t (oid, code) VALUES (5, '7'), (9, '8'); INSERT INTO child VALUES ('7');
    CREATE TRIGGER t AFTER INSERT ON t BEGIN INSERT INTO log (event) VALUES ('inserted'); END;
    CREATE TRIGGER updated AFTER UPDATE ON t BEGIN INSERT INTO log (event) VALUES ('updated'); END;
    INSERT INTO log VALUES (40, ''), (41, ''), (42, ''); DELETE FROM log`)
  const counters = 'SELECT json_array(last_insert_rowid(), changes(), total_changes())'
  const countersBefore = await column(client, counters)

  await client.execute('ALTER TABLE t ALTER COLUMN code TO code INTEGER UNIQUE')
  await client.execute('ALTER TABLE log ALTER COLUMN event TO event TEXT')

  expect(await column(client, counters)).toEqual(countersBefore)
  expect(await column(client, 'SELECT t.oid FROM t JOIN child USING (code)')).toEqual([5])
  await client.execute('INSERT INTO t (code) VALUES (1)')
  expect(await column(client, 'SELECT json_array(id, event) FROM log')).toEqual(['[43,"inserted"]'])
})

test('a change is rolled back with its batch, and leaves the schema table protected', async () => {
  const client = await withSchema(open({ data: folder() }))
  const before = await contentsOf(client)

  const failing = client.batch(['ALTER TABLE t ALTER COLUMN u TO u UNIQUE NOT NULL', 'INSERT INTO t (id) VALUES (4)'])

  await expect(failing).rejects.toThrow('NOT NULL constraint failed: t.u')
  expect(await contentsOf(client)).toEqual(before)
  await expect(client.execute('DELETE FROM sqlite_master')).rejects.toThrow('may not be modified')
})

test('a comma in a comment, a text or a list does not end the old definition', async () => {
  const client = open({ data: folder() })
  await client.execute("CREATE TABLE t (a /* , */ DEFAULT ',)' CHECK (a IN (1, 2)), b)")

  await client.execute('ALTER TABLE t ALTER COLUMN a TO a INT -- now a number')

  expect(await column(client, 'SELECT sql FROM sqlite_master')).toEqual(['CREATE TABLE t (a INT, b)'])
})

test('a temporary table can be changed, and AUTOINCREMENT can be added', async () => {
  const client = await withSchema(open({ data: folder() }))

  await client.execute('CREATE TEMP TABLE typed (a)')
  await client.execute('ALTER TABLE typed ALTER COLUMN a TO a DEFAULT 5')
  await client.execute('ALTER TABLE parent ALTER COLUMN id TO id INTEGER PRIMARY KEY AUTOINCREMENT')

  expect(await column(client, 'INSERT INTO typed DEFAULT VALUES RETURNING a')).toEqual([5])
  expect(await column(client, 'INSERT INTO parent DEFAULT VALUES RETURNING id')).toEqual([1])
})
