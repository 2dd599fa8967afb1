import { join } from 'node:path'
import { Readable } from 'node:stream'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { columnsOf } from '../tables.ts'
import { loadDump } from './load-dump.ts'

// Goal: after a dump's import, a search finds the same rows, or the dump is refused. Method: the first row of a table with
// a text key is deleted, so a dump without rowids moves the others.

function posts(index: string, condition = 'true'): string {
  return `
    CREATE TABLE posts (id TEXT PRIMARY KEY, title);
    CREATE VIEW texts AS SELECT rowid AS place, title FROM posts;
    CREATE VIRTUAL TABLE search USING ${index};
    CREATE TRIGGER added AFTER INSERT ON posts WHEN ${condition}
      BEGIN INSERT INTO search (rowid, title) VALUES (new.rowid, new.title); END;
    INSERT INTO posts (rowid, id, title) VALUES (2, 'b', 'banana'), (3, 'c', 'cherry'), (4, 'd', 'draft')`
}

/** Like `.dump` in SQLite's shell, or with `keepsRowids`, like `.dump --preserve-rowids`. */
function dumpOf(script: string, keepsRowids = false): string {
  using db = new DatabaseSync(':memory:')
  db.exec(script)
  const all = (sql: string): string[] =>
    db
      .prepare(sql)
      .all()
      .map((row) => String(Object.values(row)[0]))

  const rows = all("SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0").flatMap((table) => {
    const columns = [...(keepsRowids && table === 'posts' ? ['rowid'] : []), ...columnsOf(db, table)]
    const tuples = all(`SELECT ${columns.map((column) => `quote(${column})`).join(" || ',' || ")} FROM ${table}`)
    return tuples.map((tuple) => `INSERT INTO ${table}(${columns.join()}) VALUES(${tuple})`)
  })
  const statements = [
    ...all("SELECT sql FROM sqlite_master WHERE sql IS NOT NULL AND (rootpage > 0 OR type = 'view')"),
    'PRAGMA writable_schema = ON',
    ...all(`SELECT format('INSERT INTO sqlite_master VALUES(%Q,%Q,%Q,0,%Q)', type, name, name, sql)
      FROM sqlite_master WHERE name = 'search'`),
    ...rows,
    ...all("SELECT sql FROM sqlite_master WHERE type = 'trigger'"),
  ]
  return `BEGIN; ${statements.join(';\n')}; COMMIT;`
}

/** Loads the dump, and returns the keys of the posts that a search finds. */
async function foundAfter(dump: string): Promise<unknown[]> {
  const database = join(folder(), 'loaded')
  await loadDump(Readable.from([Buffer.from(dump)]), database, { extensions: [], hasPeers: false })

  using db = new DatabaseSync(database)
  const search = "SELECT id FROM posts WHERE rowid IN (SELECT rowid FROM search WHERE search MATCH 'banana OR draft')"
  return db
    .prepare(search)
    .all()
    .map(({ id }) => id)
}

test.for([
  'fts5 (title, content = posts)',
  'FTS5 (title, content = "Posts", columnsize = 0, detail = none)',
  "fts5 (title, content = 'texts', content_rowid = 'place')",
  'fts4 (title, content=posts)',
])('the index %s is rebuilt', async (index) => {
  expect(await foundAfter(dumpOf(posts(index)))).toEqual(['b', 'd'])
})

test.for([
  ['has only some rows', posts('fts5 (title, content = posts)', "new.id <> 'd'"), ['b']],
  ['has a column that its content lacks', posts('fts5 (title, tags, content = posts)'), ['b', 'd']],
  ['has no content, and only some rows', posts("fts5 (title, content = '')", "new.id <> 'd'"), ['b']],
  ['has no content', posts("fts5 (title, content = '')"), ['b', 'd']],
  ['has its own content', posts('fts3 (title)'), ['b', 'd']],
] as const)('an index that %s needs a dump with rowids', async ([, script, found]) => {
  await expect(foundAfter(dumpOf(script))).rejects.toThrow(/index search .* table posts.*--preserve-rowids/)

  expect(await foundAfter(dumpOf(script, true))).toEqual(found)
})

test('an index without content is kept if the rowids had no gap', async () => {
  const script = `${posts("fts5 (title, content = '')")}, (1, 'a', 'apple')`

  expect(await foundAfter(dumpOf(script))).toEqual(['b', 'd'])
})

test('an index with only some rows is kept if its table has an INTEGER PRIMARY KEY', async () => {
  const script = posts('fts5 (title, content = posts)', "new.id <> 'd'").replace(
    'id TEXT PRIMARY KEY',
    'number INTEGER PRIMARY KEY, id',
  )

  expect(await foundAfter(dumpOf(script))).toEqual(['b'])
})

test('an index with only some rows is kept if the script has built it', async () => {
  const script = `${posts('fts5 (title, content = posts)', "new.id <> 'd'")}; INSERT INTO posts VALUES ('e', 'banana')`

  expect(await foundAfter(`BEGIN; ${script}; COMMIT;`)).toEqual(['b', 'e'])
})
