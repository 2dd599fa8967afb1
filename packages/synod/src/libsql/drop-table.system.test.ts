import { expect, test } from 'vitest'
import { column, open } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import type { Client } from './client/client-interface.ts'

// Goal: DROP TABLE never changes the rows of another table. Method: real members, with each storage.

const blog = `CREATE TABLE posts (id INTEGER PRIMARY KEY, title TEXT);
  CREATE TABLE tags (post REFERENCES Posts ON DELETE CASCADE);
  INSERT INTO posts VALUES (1, 'a'), (2, NULL); INSERT INTO tags VALUES (1), (2);`
const thread = `CREATE TABLE posts (id INTEGER PRIMARY KEY, parent REFERENCES posts ON DELETE CASCADE);
  CREATE TABLE tags (post); INSERT INTO posts VALUES (1, NULL), (2, 1); INSERT INTO tags VALUES (1), (2);`
const untag = 'TRIGGER untag AFTER DELETE ON posts BEGIN DELETE FROM tags WHERE post = old.id; END'
const rebuild = [
  'CREATE TABLE other (id INTEGER PRIMARY KEY, title TEXT UNIQUE)',
  'INSERT INTO other SELECT * FROM posts',
  'DROP TABLE posts',
  'ALTER TABLE other RENAME TO posts',
]
const refusal = { code: 'SQLITE_MISUSE', message: expect.stringContaining('PRAGMA foreign_keys = OFF') }

async function openWith(script: string, data = folder()): Promise<Client> {
  const client = open({ data })
  await client.executeMultiple(script)
  return client
}

async function taggedPosts(client: Client): Promise<unknown[]> {
  return column(client, 'SELECT post FROM tags ORDER BY post')
}

test.for([
  ['CASCADE', blog],
  ['SET NULL', blog.replace('CASCADE', 'SET NULL')],
  ['SET DEFAULT', blog.replace('CASCADE', 'SET DEFAULT')],
  ["a trigger that an action on the table's own rows fires", `${thread} CREATE ${untag}`],
  [
    "an ON UPDATE action behind an action on the table's own rows",
    `CREATE TABLE posts (blog, id, parent, UNIQUE (blog, id),
         FOREIGN KEY (blog, parent) REFERENCES posts (blog, id) ON DELETE SET NULL);
       CREATE TABLE tags (post, id, FOREIGN KEY (post, id) REFERENCES posts (blog, id) ON UPDATE CASCADE);
       INSERT INTO posts VALUES (1, 1, NULL), (1, 2, 1), (2, 3, NULL), (2, 4, 3); INSERT INTO tags VALUES (1, 2), (2, 4)`,
  ],
] as const)('a DROP TABLE is refused if it would run %s', async ([, script]) => {
  const client = await openWith(script, folder())

  for (const sql of ['DROP TABLE posts', 'drop table if exists main."POSTS";', "DROP TABLE 'posts' -- a.b"])
    await expect(client.execute(sql)).rejects.toMatchObject(refusal)

  expect(await taggedPosts(client)).toEqual([1, 2])
})

test.for([
  ['it is empty', `${blog} PRAGMA foreign_keys = OFF; DELETE FROM posts; PRAGMA foreign_keys = ON`],
  ['no row refers to it', `${blog} UPDATE tags SET post = NULL`],
  ['only its own rows refer to it', thread],
  ['foreign keys are off', `${blog} PRAGMA foreign_keys = OFF`],
] as const)('a table is dropped if %s', async ([, script]) => {
  const client = await openWith(script, folder())
  const before = await taggedPosts(client)

  await client.executeMultiple('DROP TABLE posts; DROP TABLE IF EXISTS posts')

  await expect(client.execute('SELECT * FROM posts')).rejects.toThrow('no such table')
  expect(await taggedPosts(client)).toEqual(before)
})

test('a rebuild keeps the children with `migrate`, and is refused in a transaction that ignores its pragma', async () => {
  const client = await openWith(blog, folder())

  await expect(client.batch(['PRAGMA foreign_keys = OFF', ...rebuild])).rejects.toMatchObject(refusal)
  await client.migrate(rebuild)

  expect(await taggedPosts(client)).toEqual([1, 2])
})

test('a `setup` that would delete the children fails', async () => {
  const data = folder()
  const client = await openWith(blog, data)

  const migrating = open({ data, setup: async (own) => own.batch(rebuild) })

  await expect(migrating.execute('SELECT 1')).rejects.toThrow('DROP TABLE posts would delete or change rows of tags')
  expect(await taggedPosts(client)).toEqual([1, 2])
})

test.for([
  ['the tables are temporary', blog.replaceAll('CREATE', 'CREATE TEMP')],
  ['its trigger is temporary', `${thread} CREATE TEMP ${untag}`],
  ['a temporary index has its name', `${blog} CREATE TEMP TABLE notes (id); CREATE INDEX temp.posts ON notes (id)`],
] as const)('a DROP TABLE is also refused if %s', async ([, script]) => {
  const client = await openWith(script)

  await expect(client.execute('DROP TABLE posts')).rejects.toMatchObject(refusal)
})

test('a temporary table and a trigger with the name of a parent are dropped', async () => {
  const client = await openWith(`${blog} CREATE TRIGGER posts AFTER INSERT ON tags BEGIN SELECT 1; END`)
  const hide = 'CREATE TEMP TABLE posts (id)'

  for (const sql of ['DROP TRIGGER posts', hide, 'DROP TABLE posts', hide, 'DROP TABLE temp.posts'])
    await client.execute(sql)

  expect(await column(client, 'SELECT id FROM posts')).toEqual([1, 2])
})
