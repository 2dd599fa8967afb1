import assert from 'node:assert/strict'
import { LibsqlDialect } from '@libsql/kysely-libsql'
import { CamelCasePlugin, Kysely, ParseJSONResultsPlugin, type Generated } from 'kysely'
import { jsonArrayFrom } from 'kysely/helpers/sqlite'
import { Migrator, type Migration } from 'kysely/migration'
import { column, type Scenario } from '../scenario.ts'
import { changeOfMind } from './change-of-mind.ts'

interface Tables {
  people: { id: Generated<number>; firstName: string; visits: Generated<number> }
}

const createPeople: Migration = {
  up: async ({ schema }) =>
    schema
      .createTable('people')
      .addColumn('id', 'integer', (id) => id.primaryKey())
      .addColumn('first_name', 'text', (name) => name.unique())
      .execute(),
}

const addVisits: Migration = {
  up: async ({ schema }) =>
    schema
      .alterTable('people')
      .addColumn('visits', 'integer', (visits) => visits.notNull().defaultTo(0))
      .execute(),
}

async function names(db: Kysely<Tables>): Promise<string[]> {
  const people = await db.selectFrom('people').select('firstName').orderBy('id').execute()
  return people.map(({ firstName }) => firstName)
}

export const scenario: Scenario<Kysely<Tables>> = {
  async migrate(client, release) {
    const db = new Kysely({ dialect: new LibsqlDialect({ client }) })
    const migrations = { 1: createPeople, ...(release === 'second' && { 2: addVisits }) }

    const { error } = await new Migrator({ db, provider: { getMigrations: async () => migrations } }).migrateToLatest()
    assert.ifError(error)
  },

  open: ({ client }) =>
    new Kysely({
      dialect: new LibsqlDialect({ client }),
      plugins: [new ParseJSONResultsPlugin(), new CamelCasePlugin()],
    }),

  steps: {
    async 'the migrator has run once'(_, { client }) {
      assert.deepEqual(await column(client, 'SELECT name FROM kysely_migration'), ['1'])
    },

    async 'statements report the new ID and the number of rows'(db) {
      const inserted = await db.insertInto('people').values({ firstName: 'Eda' }).executeTakeFirstOrThrow()
      const updated = await db.updateTable('people').set({ firstName: 'Ada' }).executeTakeFirstOrThrow()

      assert.equal(inserted.insertId, 1n)
      assert.equal(updated.numUpdatedRows, 1n)
    },

    async 'plugins transform the results'(db) {
      const found = await db
        .selectFrom('people')
        .select((builder) => ['firstName', jsonArrayFrom(builder.selectFrom('people').select('id')).as('everybody')])
        .execute()

      assert.deepEqual(found, [{ firstName: 'Ada', everybody: [{ id: 1 }] }])
    },

    async 'a transaction survives the death of the leader'(db, { killLeader }) {
      await db.transaction().execute(async (tx) => {
        const { id } = await tx
          .insertInto('people')
          .values({ firstName: 'B' })
          .returning('id')
          .executeTakeFirstOrThrow()
        await killLeader()
        await tx.updateTable('people').set({ firstName: 'Bob' }).where('id', '=', id).execute()
      })

      assert.deepEqual(await names(db), ['Ada', 'Bob'])
    },

    async 'introspection finds a new column, and no table of Synod'(db, { client }) {
      await scenario.migrate(client, 'second')

      const tables = await db.withoutPlugins().introspection.getTables()

      const found = tables.map(({ name, columns }) => [name, ...columns.map((each) => each.name)])
      assert.deepEqual(found, [['people', 'id', 'first_name', 'visits']])
    },

    async 'an error or a unique violation rolls a transaction back'(db) {
      const abandoned = db.transaction().execute(async (tx) => {
        await tx.deleteFrom('people').execute()
        throw changeOfMind
      })
      await assert.rejects(abandoned, changeOfMind)

      const violating = db.transaction().execute(async (tx) => {
        await tx.insertInto('people').values({ firstName: 'Cy' }).execute()
        await tx.insertInto('people').values({ firstName: 'Ada' }).execute()
      })
      await assert.rejects(violating, { extendedCode: 'SQLITE_CONSTRAINT_UNIQUE' })

      assert.deepEqual(await names(db), ['Ada', 'Bob'])
    },

    async 'concurrent transactions lose no update'(db, { client, concurrently }) {
      const count = await concurrently(async () =>
        db.transaction().execute(async (tx) => {
          const { visits } = await tx.selectFrom('people').select('visits').executeTakeFirstOrThrow()
          await tx
            .updateTable('people')
            .set({ visits: visits + 1 })
            .execute()
        }),
      )

      assert.deepEqual(await column(client, 'SELECT visits FROM people'), [count, count])
    },
  },
}
