import { CamelCasePlugin, DeduplicateJoinsPlugin, ParseJSONResultsPlugin, sql } from 'kysely'
import type { Compilable, CompiledQuery, Generated, KyselyPlugin } from 'kysely'
import { expect, expectTypeOf, test } from 'vitest'
import { folder, open, perform, rulesOf, run, save } from '../../../../test/fixtures/sqlite-store.ts'
import type { Replicated } from '../../../replicate/index.ts'
import type { ReadonlyDatabase } from '../../index.ts'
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

const isBlocked = sql<number>`1`.as('isBlocked')
const camelCase = builder.withPlugin(new CamelCasePlugin())
const pluginWith = (transformResult: KyselyPlugin['transformResult']): KyselyPlugin => ({
  transformQuery: ({ node }) => node,
  transformResult,
})

test.each<[string, Compilable | CompiledQuery]>([
  ['of the builder', camelCase.selectNoFrom(isBlocked)],
  ['of the statement', builder.selectNoFrom(isBlocked).withPlugin(new CamelCasePlugin())],
  ['of a compiled statement', camelCase.selectNoFrom(isBlocked).compile()],
  ['of raw SQL', sql`SELECT 1 AS is_blocked`.compile(camelCase)],
  ['that parses JSON in place', builder.withPlugin(new ParseJSONResultsPlugin()).selectNoFrom(sql.lit('[1]').as('v'))],
])('a plugin %s cannot change the rows unnoticed', (_, statement) => {
  const store = open()

  expect(() => perform(store, (db) => execute(db, statement))).toThrow('a Kysely plugin changes the rows')
  expect(() => execute(store.state, statement)).toThrow('a Kysely plugin changes the rows')
})

test.each([
  ['awaits', pluginWith(async ({ result }) => await Promise.resolve(result))],
  ['throws', pluginWith(() => Promise.reject(new Error('broken')))],
])('a plugin that %s is refused, because its rows are unknown', (_, plugin) => {
  const statement = builder.withPlugin(plugin).selectNoFrom(isBlocked)

  expect(() => execute(open().state, statement)).toThrow('cannot tell whether a Kysely plugin changes the rows')
})

test.each([
  ['CamelCasePlugin', camelCase],
  ['DeduplicateJoinsPlugin', builder.withPlugin(new DeduplicateJoinsPlugin())],
  ['withSchema', builder.withSchema('main')],
  ["a user's plugin", builder.withPlugin(pluginWith(({ result }) => Promise.resolve(result)))],
])('%s works if it leaves the rows as they are', (_, withPlugin) => {
  const rows = perform(open(), (db) => {
    execute(db, withPlugin.insertInto('t').values({ v: 'a' }))
    return execute(db, withPlugin.selectFrom('t').select(['v', sql`x'01'`.as('bytes')]))
  })

  expect(rows).toEqual([{ v: 'a', bytes: Buffer.of(1) }])
})

test('with a member, plugins change the rows', async () => {
  const store = open()
  const reader = kysely<Tables>({ read: async (query) => query(store.state) }).withPlugin(new CamelCasePlugin())

  expect(await reader.selectNoFrom(isBlocked).execute()).toEqual([{ isBlocked: 1 }])
})

test('at level 2, a command skips the plugin as in release 0.2.0', () => {
  const store = open(undefined, undefined, { rules: rulesOf(2) })

  expect(perform(store, (db) => execute(db, camelCase.selectNoFrom(isBlocked)))).toEqual([{ is_blocked: 1 }])
})

test.each([builder, builder.withPlugin(new DeduplicateJoinsPlugin())])(
  "a write with Kysely's own execute() rejects the command",
  (given) => {
    const store = open()

    const command = (): unknown => perform(store, () => void given.insertInto('t').values({ v: 'a' }).execute())

    expect(command).toThrow("the command has called Kysely's own execute()")
  },
)
