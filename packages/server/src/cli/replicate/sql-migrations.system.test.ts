import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { dumpOf, rowsOf, searchedArticles, sqlCluster } from '../../../test/fixtures/replicate/sql-cluster.ts'
import { failure, type Cluster } from '../../../test/fixtures/replicate/sum-cluster.ts'

// Goal: `--write` runs the files of migration tools and of SQLite's shell, and keeps the rows that refer to a table.

const schema = `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE posts (author INTEGER REFERENCES users ON DELETE CASCADE);
  INSERT INTO users VALUES (1), (2); INSERT INTO posts VALUES (1), (1), (2);`
const rebuild = `CREATE TABLE new_users (id INTEGER PRIMARY KEY); INSERT INTO new_users SELECT * FROM users;
  DROP TABLE users; ALTER TABLE new_users RENAME TO users;`
const off = 'PRAGMA foreign_keys=OFF;'
const on = 'PRAGMA foreign_keys=ON;'

async function blog(): Promise<Cluster> {
  const cluster = await sqlCluster('libsql')
  await cluster.run('sql', '--write', schema)
  return cluster
}

async function countIn(cluster: Cluster, table: string): Promise<unknown> {
  const rows = rowsOf(await cluster.run('sql', '--json', `SELECT count(*) FROM ${table}`))
  return (rows as unknown[][])[0]?.[0]
}

test.for([
  ['Atlas', `-- Disable the keys\nPRAGMA foreign_keys = off; ${rebuild} PRAGMA foreign_keys = on;`],
  ['goose', `-- +goose Up\n${off} BEGIN; ${rebuild} COMMIT; ${on} ${off} BEGIN; ${rebuild} COMMIT; ${on}`],
  ['Prisma', `PRAGMA defer_foreign_keys=ON; ${off} ${rebuild} PRAGMA foreign_key_check("posts"); ${on}`],
  ['drizzle-kit, whose second rebuild follows the closing pragma', `${off} ${rebuild} ${on} ${rebuild}`],
  ['a transaction around the pragmas', `BEGIN; ${off} ${rebuild} ${on} COMMIT;`],
] as const)('a rebuild keeps the child rows: %s', async ([, script]) => {
  const cluster = await blog()

  const ended = await cluster.run('sql', '--write', '--file', cluster.path('migration.sql', script))

  expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining('changed, with foreign keys off') })
  expect(await countIn(cluster, 'posts')).toBe(3)
})

test.for([
  ['no pragma', rebuild],
  ['deferred keys, as for D1', `PRAGMA defer_foreign_keys=ON; ${rebuild}`],
  ['keys that are switched on', `${on} ${rebuild}`],
] as const)('a rebuild that would delete child rows is refused, with advice that works: %s', async ([, script]) => {
  const cluster = await blog()

  const refused = await cluster.run('sql', '--write', script)
  const advised = await cluster.run('sql', '--write', script.replace('CREATE', `${off} CREATE`))

  expect(refused).toMatchObject(failure(1, 'run `PRAGMA foreign_keys = OFF` before'))
  expect(advised).toMatchObject({ code: 0 })
  expect(await countIn(cluster, 'posts')).toBe(3)
})

test('a violation fails the script if that checks its keys, or expects them to be on', async () => {
  const cluster = await blog()
  const violation = failure(1, 'a row of posts would refer to a row that users lacks')

  const checked = await cluster.run('sql', '--write', `${off} DELETE FROM users; PRAGMA foreign_key_check;`)
  const expecting = await cluster.run('sql', '--write', `${off} ${rebuild} ${on} DELETE FROM users;`)

  expect([checked, expecting]).toMatchObject([violation, violation])
  expect(await countIn(cluster, 'users')).toBe(2)
})

test('a dry run counts the rows that foreign keys would change', async () => {
  const cluster = await blog()

  const deleting = await cluster.run('sql', '--write', '--dry-run', 'DELETE FROM users WHERE id = 1')
  const emptying = await cluster.run('sql', '--write', '--dry-run', '--json', 'DELETE FROM users; DROP TABLE users')

  expect(deleting.stdout).toBe('1 row would be changed, and 2 more by foreign keys or triggers. Nothing was written\n')
  expect(JSON.parse(emptying.stdout)).toEqual({ statements: 2, changes: 2, indirectChanges: 3, dryRun: true })
})

test('deleted rows that refer to later ones are put back', async () => {
  const cluster = await sqlCluster('libsql')
  const table = 'CREATE TABLE chain (id INTEGER PRIMARY KEY, next INTEGER REFERENCES Chain)'
  const rows = Array.from({ length: 250 }, (_, id) => `(${id}, ${(id + 1) % 250})`)
  const before = cluster.path('before.db')
  const db = new DatabaseSync(before)
  db.exec(`${table}; INSERT INTO chain VALUES ${rows.join(', ')}`)
  db.close()
  await cluster.run('sql', '--write', table)

  const query = ['replicate', 'sql', `--database=${before}`, '--insert-into=chain', 'SELECT * FROM chain']
  const { stdout } = await runCommandInProcess(query)
  const ended = await cluster.run('sql', '--write', '--file', cluster.path('rows.sql', stdout))

  expect(ended).toMatchObject({ code: 0, stdout: '250 rows changed\n' })
})

test('a dump that copies a search index needs its rowids', async () => {
  const cluster = await sqlCluster('libsql')

  const refused = await cluster.run('sql', '--write', dumpOf(searchedArticles))
  const advised = await cluster.run('sql', '--write', dumpOf(searchedArticles, true))

  expect(refused).toMatchObject(failure(1, 'the rowids of table articles'))
  expect(advised).toMatchObject({ code: 0 })
  expect(rowsOf(await cluster.run('sql', '--json', "SELECT title FROM search('banana')"))).toEqual([['banana']])
})

test('a dump that copies a search index is loaded if its table has an INTEGER PRIMARY KEY', async () => {
  const cluster = await sqlCluster('libsql')
  const script = searchedArticles.replace('id TEXT PRIMARY KEY', 'number INTEGER PRIMARY KEY, id')

  expect(await cluster.run('sql', '--write', dumpOf(script))).toMatchObject({ code: 0 })
})
