import { describe, expect, test } from 'vitest'
import { column } from '../../../test/fixtures/libsql/members.ts'
import {
  execute,
  migrationToken,
  secret,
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
    ['a copy', `${copy} ${drop}`],
    ['a pragma that its transaction ignores', `BEGIN; PRAGMA foreign_keys = OFF; ${copy} ${drop}; COMMIT`],
    ['foreign keys that the client has asked for', `PRAGMA foreign_keys = ON; ${drop}`],
  ] as const)('with %s', async ([, script]) => {
    const served = await servedWith(blog)

    const rebuilding = remote(served.url, token).executeMultiple(script)

    await expect(rebuilding).rejects.toThrow(/^SQLITE_MISUSE: .*rows of tags.*http\.migrationToken/)
    expect(await taggedPosts(served)).toEqual([1, 2])
  })

  test('with unusual names and keys, beside a virtual table and a broken view, and changes no counter', async () => {
    const { url } = await servedWith(`CREATE TABLE "a "" b" ("x y", z, PRIMARY KEY ("x y", z)) WITHOUT ROWID;
      CREATE TABLE own ("x'", z, FOREIGN KEY ("x'", z) REFERENCES "a "" b" ON DELETE CASCADE);
      CREATE VIRTUAL TABLE words USING fts5(z); CREATE VIEW broken AS SELECT * FROM missing;
      INSERT INTO "a "" b" VALUES (1, 2); INSERT INTO own VALUES (1, 2)`)
    const stream = new RawStream(url, token)
    await stream.run('INSERT INTO t (rowid) VALUES (7), (8)')

    const outcomes = await stream.run('/* . */ drop table [A " B];', 'SELECT changes()', 'SELECT last_insert_rowid()')

    expect(outcomes).toEqual([refused, '2', '8'])
  })

  test('on every path, and on every member', async () => {
    const members = await servedCluster({ secret }, tokens)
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

describe('the migration token', () => {
  test('rebuilds a table twice with a connection for each statement, behind a round robin', async () => {
    const members = await servedCluster({ secret }, tokens)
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
