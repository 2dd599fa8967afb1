import type { Generated } from 'kysely'
import { expect, expectTypeOf, test } from 'vitest'
import { folder, open, perform, run, save } from '../../../test/fixtures/sqlite-store.ts'
import type { Replicated } from '../../replicate/index.ts'
import type { ReadonlyDatabase } from '../index.ts'
import { execute, kysely } from './kysely.ts'

// Goal: statements that Kysely has built run inside commands, and as reads through a member.
//
// `open` gives a database with two tables: `t` has the columns id, v and at, and `loose` has one column. `perform` runs
// a function as a command, `run` does so with SQL, and `save` writes the database to its folder.

interface Tables {
  t: { id: Generated<number>; v: string }
}
const builder = kysely<Tables>()

test('statements run synchronously, and return the results that their types promise', () => {
  const store = open()

  const results = perform(store, (db) => ({
    inserted: execute(db, builder.insertInto('t').values([{ v: 'a' }, { v: 'b' }])),
    returned: execute(db, builder.insertInto('t').values({ v: 'c' }).returning('id')),
    updated: execute(db, builder.updateTable('t').set({ v: 'd' }).where('id', '=', 1)),
    deleted: execute(db, builder.deleteFrom('t').where('id', '>', 1).compile()),
  }))

  expect(results).toEqual({
    inserted: [{ insertId: 2n, numInsertedOrUpdatedRows: 2n }],
    returned: [{ id: 3 }],
    updated: [{ numUpdatedRows: 1n }],
    deleted: [{ numDeletedRows: 2n }],
  })

  const rows = execute(store.state, builder.selectFrom('t').select(['id', 'v']))
  expectTypeOf(rows).toEqualTypeOf<{ id: number; v: string }[]>()
  expect(rows).toEqual([{ id: 1, v: 'd' }])
})

test('with a member, Kysely reads and introspects, but does not write', async () => {
  const store = open(folder())
  run(store, `INSERT INTO t (v) VALUES ('a')`)
  save(store, 1)

  // A real member fits the parameter of `kysely`. This stand-in has only its `read` method.
  expectTypeOf<Replicated<ReadonlyDatabase, never, unknown>>().toExtend<Parameters<typeof kysely>[0]>()
  const reader = kysely<Tables>({ read: async (query) => query(store.state) })

  const tables = await reader.introspection.getTables()
  expect(tables.map(({ name, columns }) => ({ name, columns: columns.length }))).toEqual([
    { name: 'loose', columns: 1 },
    { name: 't', columns: 3 },
  ])
  expect(await reader.selectFrom('t').select('v').execute()).toEqual([{ v: 'a' }])

  await expect(reader.deleteFrom('t').execute()).rejects.toThrow('a read cannot write')
  await expect(reader.transaction().execute(async () => 1)).rejects.toThrow('one command or query')
})

test('without a member, the error points to `execute`', async () => {
  await expect(builder.selectFrom('t').select('v').execute()).rejects.toThrow('execute(db, query)')
})
