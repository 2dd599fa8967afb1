import { expect, test } from 'vitest'
import {
  insert,
  migrations,
  numbersOf,
  prepareCluster,
  range,
  type Member,
} from '../../../../test/fixtures/sqlite/numbers-cluster.ts'
import { sqlite, type Database } from '../../index.ts'

// Goal: a cluster migrates only when that is safe, and notices members whose code or SQLite differs.
//
// Method: members in this process, on real files. `start(name, among)` starts a member of a cluster whose members are
// the letters of `among`. By default its machine has the `migrations` that create the table `t (n, luck)`, and inserts
// each command, a number, as `n`. `insert` proposes numbers, and `numbersOf` reads them back.

test('while SQLite versions behave differently, dependent commands are rejected and migrations wait', async () => {
  const { start } = await prepareCluster()
  // This command turns a number into text, and the text of a float depends on the SQLite version.
  const apply = (db: Database, n: number): unknown => db.prepare(`INSERT INTO t (n) VALUES ('' || ?)`).run(n).changes
  const version1 = sqlite({ migrations, apply })
  // An empty migration is enough to make a new version.
  const version2 = sqlite({ previous: version1, migrations: [...migrations, ''], apply })
  const library = 'SQLite 3.0.0 (other)'

  // With the same SQLite, a float may become text.
  const [a, b] = await Promise.all([start('a', 'ab', { machine: version2 }), start('b', 'ab', { machine: version1 })])
  await a.propose(0.5)

  // Member b gets the new version, but claims another SQLite.
  await b.close()
  const other = await start('b', 'ab', { machine: { ...version2, library } })
  const outcome = async (): Promise<unknown> => a.propose(0.5).catch(String)
  await expect.poll(outcome, { timeout: 20_000 }).toMatch(/^Rejected.*SQLite versions/)

  // Integers are still accepted. Both members now have version 2, but the cluster does not migrate.
  await insert(a, range(0, 50))
  expect(a.version).toBe(1)

  // Once the libraries agree, the cluster migrates and accepts the command.
  await other.close()
  await start('b', 'ab', { machine: version2 })
  await expect.poll(() => a.version, { timeout: 20_000 }).toBe(2)
  expect(await outcome()).toBe(1)
})

test('a closed member migrates without `previous`, and after a failed migration the old code starts again', async () => {
  const { start } = await prepareCluster()
  const startWith = async (migration: string): Promise<Member> =>
    start('a', 'a', { machine: sqlite({ migrations: [...migrations, migration], apply: (_, n: number) => n }) })
  const first = await start('a', 'a')
  await insert(first, [1, 1])
  await first.close()

  // This migration fails, because the number 1 is there twice.
  const failing = await startWith('CREATE UNIQUE INDEX once ON t (n)')
  for await (const event of failing.events({ all: true })) if (event.type === 'migration-failed') break
  await failing.close()

  // The old code still starts, and so does new code with another migration.
  const again = await start('a', 'a')
  await insert(again, [2])
  await again.close()
  const migrated = await startWith('UPDATE t SET n = 10 * n')

  expect(await numbersOf(migrated)).toEqual([10, 10, 20])
})

test('a member whose apply writes other data stops as diverged, and names its other SQLite', async () => {
  const { start } = await prepareCluster()
  const other = sqlite({ migrations, apply: (db, n: number) => db.prepare('INSERT INTO t (n) VALUES (?)').run(n + 1) })
  const [a, , c] = await Promise.all([
    start('a', 'abc'),
    start('b', 'abc'),
    start('c', 'abc', { machine: { ...other, library: 'SQLite 3.0.0' } }),
  ])

  await insert(a, range(0, 8))
  expect(await c.closed).toMatchObject({
    code: 'diverged',
    message: expect.stringContaining('has SQLite 3.0.0, but a has SQLite'),
  })
})
