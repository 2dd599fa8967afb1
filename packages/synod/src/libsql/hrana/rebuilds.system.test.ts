import { describe, expect, test } from 'vitest'
import { column } from '../../../test/fixtures/libsql/members.ts'
import {
  execute,
  migrationToken,
  RawStream,
  remote,
  roundRobin,
  servedAlone,
  servedCluster,
  token,
  type Served,
} from '../../../test/fixtures/libsql/url.ts'

// Goal: a table rebuild at the URL either keeps the rows that refer to the table, or is refused. Method: real members.

const tokens = { token, migrationToken }
const refused = 'SQLITE_MISUSE'

const blog = `CREATE TABLE posts (id INTEGER PRIMARY KEY, title TEXT, views TEXT);
  CREATE TABLE tags (post REFERENCES Posts ON DELETE CASCADE);
  INSERT INTO posts VALUES (1, 'a', '10'), (2, NULL, '20'); INSERT INTO tags VALUES (1), (2);`
const createCopy = 'CREATE TABLE new_posts (id INTEGER PRIMARY KEY, title TEXT, views INTEGER)'
const fillCopy = 'INSERT INTO new_posts SELECT * FROM posts'
const copy = `${createCopy}; ${fillCopy};`
const drop = 'DROP TABLE posts'
const rebuild = [createCopy, fillCopy, drop, 'ALTER TABLE new_posts RENAME TO posts']

async function servedWith(script: string): Promise<Served> {
  const served = await servedAlone(tokens)
  await served.embedded.executeMultiple(script)
  return served
}

async function taggedPosts({ embedded }: Served): Promise<unknown[]> {
  return column(embedded, 'SELECT post FROM tags ORDER BY post')
}

describe('the DROP TABLE of a rebuild with foreign keys on is refused', () => {
  test.for([
    ['a marked name', `${copy} DROP TABLE IF EXISTS main."POSTS"`],
    [
      'a marked name, and other rows and columns',
      `CREATE TABLE _tool_tmp_posts AS SELECT id, upper(title) AS heading FROM posts WHERE id = 1; ${drop}`,
    ],
    [
      'any name, and converted values',
      `CREATE TABLE other (ID INTEGER PRIMARY KEY, title TEXT NOT NULL, views INTEGER, added);
       INSERT INTO other SELECT id, ifnull(title, ''), views, 0 FROM posts; ${drop}`,
    ],
    ['a marked name with a number', `CREATE TABLE posts_new_3fa9c2 AS SELECT id FROM posts; ${drop}`],
    ['a temporary copy', `CREATE TEMP TABLE saved AS SELECT * FROM posts; ${drop}`],
    ['a backup table', `CREATE TABLE saved AS SELECT * FROM posts; VACUUM; ${drop}`],
    [
      'a rename at the start',
      `ALTER TABLE posts RENAME TO posts_old; CREATE TABLE posts (id INTEGER PRIMARY KEY);
       INSERT INTO posts SELECT id FROM posts_old; DROP TABLE posts_old`,
    ],
    ['pragmas that its transaction ignores', `BEGIN; PRAGMA foreign_keys = ON; ${copy} ${drop}; COMMIT`],
  ] as const)('with %s', async ([, script]) => {
    const served = await servedWith(blog)

    const rebuilding = remote(served.url, token).executeMultiple(script)

    await expect(rebuilding).rejects.toThrow(/^SQLITE_MISUSE: .*rows of tags.*http\.migrationToken/)
    expect(await taggedPosts(served)).toEqual([1, 2])
  })

  test.for(['SET NULL', 'SET DEFAULT'])('if it would run %s', async (action) => {
    const { url } = await servedWith(blog.replace('CASCADE', action) + copy)

    expect(await new RawStream(url, token).run(drop)).toEqual([refused])
  })

  test('if the copy itself refers to the table', async () => {
    const { url } = await servedWith(`CREATE TABLE posts (id PRIMARY KEY, parent); INSERT INTO posts VALUES (1, 1);
      CREATE TABLE new_posts (id PRIMARY KEY, parent REFERENCES posts ON DELETE CASCADE); ${fillCopy}`)

    expect(await new RawStream(url, token).run(drop)).toEqual([refused])
  })

  test('with unusual names and keys, beside a virtual table and a broken view, and changes no counter', async () => {
    const { url } = await servedWith(`CREATE TABLE "a "" b" ("x y", z, PRIMARY KEY ("x y", z)) WITHOUT ROWID;
      CREATE TABLE own ("x'", z, FOREIGN KEY ("x'", z) REFERENCES "a "" b" ON DELETE CASCADE);
      CREATE VIRTUAL TABLE words USING fts5(z); CREATE VIEW broken AS SELECT * FROM missing;
      INSERT INTO "a "" b" VALUES (1, 2); INSERT INTO own VALUES (1, 2); CREATE TABLE "[" AS SELECT * FROM "a "" b"`)
    const stream = new RawStream(url, token)
    await stream.run('INSERT INTO t (rowid) VALUES (7), (8)')

    const outcomes = await stream.run('/* . */ drop table [A " B];', 'SELECT changes()', 'SELECT last_insert_rowid()')

    expect(outcomes).toEqual([refused, '2', '8'])
  })

  test('on every path, and on every member', async () => {
    const members = await servedCluster({}, tokens)
    const [first] = members
    await first.embedded.executeMultiple(blog)

    for (const { url } of members) {
      const client = remote(url, token)
      await expect(client.batch(rebuild, 'write')).rejects.toMatchObject({ code: refused })

      // The transaction's later messages go through a tunnel, and it first describes, as Python's client does.
      const stream = new RawStream(first.url, token)
      await stream.pipeline(
        execute('BEGIN'),
        { type: 'describe', sql: drop },
        { type: 'store_sql', sql_id: 1, sql: drop },
      )
      stream.url = url
      await stream.run(createCopy, fillCopy)
      expect(await stream.pipeline({ type: 'execute', stmt: { sql_id: 1 } })).toMatchObject([
        { error: { code: refused } },
      ])
      await stream.run('DROP TABLE new_posts', 'COMMIT')
    }

    // While the others write, a member gives its writes to the leader.
    await first.embedded.executeMultiple(copy)
    const dropping = members.map(({ url }) => new RawStream(url, token).run('INSERT INTO t VALUES (1)', drop))

    expect(await Promise.all(dropping)).toEqual(members.map(() => ['ok', refused]))
    expect(await taggedPosts(first)).toEqual([1, 2])
  })
})

describe('a table is dropped', () => {
  const like = (name: string, rows: string): string =>
    `CREATE TABLE ${name} (id INTEGER PRIMARY KEY, title TEXT, views TEXT); INSERT INTO ${name} VALUES ${rows};`
  const sameRows = "(1, 'a', '10'), (2, NULL, '20')"

  test.for([
    ['without a copy', blog],
    ['beside a similar table', blog + like('pages', "(1, 'b', '10'), (2, NULL, '20')")],
    ['beside a similar table with a longer name', blog + like('posts_templates', "(1, 'b', '10')")],
    ['beside a table whose name only contains a marker', blog + like('posts_backup_codes', "(1, 'b', '10')")],
    ['beside a table with more rows', blog + like('pages', `${sameRows}, (3, 'c', '30')`)],
    ['beside an older table with the same rows', like('pages', sameRows) + blog],
    ['beside a table that shares only the IDs', `${blog} CREATE TABLE likes AS SELECT id FROM posts`],
    ['beside a marked name with other columns', `${blog} CREATE TABLE new_posts AS SELECT id AS unread FROM posts`],
    ['beside an empty table', `${blog} ${createCopy}`],
    ['if it is empty', `${blog} ${copy} PRAGMA foreign_keys = OFF; DELETE FROM posts`],
    ['if no row refers to it', `${blog} ${copy} UPDATE tags SET post = NULL`],
    [
      'if only its own rows refer to it',
      `CREATE TABLE posts (id PRIMARY KEY, title, views REFERENCES posts ON DELETE CASCADE);
       INSERT INTO posts VALUES (1, 'a', 1); ${copy}`,
    ],
  ] as const)('%s', async ([, script]) => {
    const { url } = await servedWith(script)

    expect(await new RawStream(url, token).run(drop, 'SELECT * FROM posts')).toEqual(['ok', 'SQLITE_ERROR'])
  })

  test('if it is a temporary one of the same name, and so is a trigger', async () => {
    const { url } = await servedWith(`${blog} ${copy} CREATE TRIGGER posts AFTER INSERT ON t BEGIN SELECT 1; END`)
    const hide = 'CREATE TEMP TABLE posts (id)'

    const outcomes = await new RawStream(url, token).run(
      'DROP TRIGGER posts',
      hide,
      drop,
      hide,
      'DROP TABLE temp.posts',
    )

    expect(outcomes).toEqual(['ok', 'ok', 'ok', 'ok', 'ok'])
  })

  test('by the embedded client', async () => {
    const served = await servedWith(blog + copy)

    await served.embedded.execute(drop)

    expect(await taggedPosts(served)).toEqual([])
  })

  test('by a stream that has turned foreign keys on itself, but not by the next stream', async () => {
    const served = await servedWith(blog + copy)
    const asking = new RawStream(served.url, token)
    await asking.run('PRAGMA foreign_keys = ON')

    expect(await new RawStream(served.url, token).run(drop)).toEqual([refused])
    expect(await asking.run(drop)).toEqual(['ok'])
    expect(await taggedPosts(served)).toEqual([])
  })
})

describe('the migration token', () => {
  test('rebuilds a table twice with a connection for each statement, behind a round robin', async () => {
    const members = await servedCluster({}, tokens)
    await members[0].embedded.executeMultiple(blog)
    const client = remote(await roundRobin(members.map(({ url }) => url)), migrationToken)
    const migration = ['PRAGMA foreign_keys=OFF', ...rebuild, 'PRAGMA foreign_keys=ON']

    for (const sql of [...migration, ...migration]) await client.execute(sql)

    expect(await taggedPosts(members[0])).toEqual([1, 2])
  })

  test('does not lose rows on a pooled connection on which an earlier migration has turned foreign keys on', async () => {
    const { url } = await servedWith(blog + copy)
    const pooled = new RawStream(url, migrationToken)
    await pooled.run('PRAGMA foreign_keys = ON')
    await new RawStream(url, migrationToken).run('PRAGMA foreign_keys = OFF')

    expect(await pooled.run('PRAGMA foreign_keys', drop)).toEqual(['1', refused])
    expect(await pooled.run('PRAGMA foreign_keys = OFF', drop, 'SELECT count(*) FROM tags')).toEqual(['ok', 'ok', '2'])
  })

  test('is not advised to a script that has it, and has turned foreign keys on', async () => {
    const { url } = await servedWith(blog + copy)

    const dropping = remote(url, migrationToken).executeMultiple(`PRAGMA foreign_keys = ON; ${drop}`)

    await expect(dropping).rejects.toThrow('To keep those rows, remove the `PRAGMA foreign_keys = ON`')
  })

  test("changes no setting of a stream that another token has begun, and gives that token's streams nothing", async () => {
    const { url } = await servedWith(blog + copy)
    const ordinary = new RawStream(url, token)
    await ordinary.run('SELECT 1')
    const continued = Object.assign(new RawStream(url, migrationToken), { baton: ordinary.baton })

    expect(await new RawStream(url, migrationToken).run('PRAGMA foreign_keys')).toEqual(['0'])
    expect(await continued.run('PRAGMA foreign_keys', drop)).toEqual(['1', refused])
    expect(await new RawStream(url, token).run('PRAGMA foreign_keys')).toEqual(['1'])
    await expect(remote(url, token).execute('PRAGMA foreign_keys = OFF')).rejects.toThrow('http.migrationToken')
  })

  test('cannot send a lone BEGIN, and is needed if it is the only token', async () => {
    const { url } = await servedAlone({ migrationToken })

    const beginning = remote(url, migrationToken).executeMultiple('PRAGMA foreign_keys = OFF; BEGIN')

    await expect(beginning).rejects.toMatchObject({ code: refused })
    await expect(new RawStream(url).run('SELECT 1')).rejects.toThrow('status 401')
  })
})
