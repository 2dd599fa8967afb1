import assert from 'node:assert/strict'
import { LibsqlClient, LibsqlMigrator } from '@effect/sql-libsql'
import { Effect, ManagedRuntime } from 'effect'
import { SqlClient } from 'effect/sql/SqlClient'
import { sqlLayer } from '../manual/effect.ts'
import { column, type Scenario } from '../scenario.ts'
import { changeOfMind } from './change-of-mind.ts'

const createPeople = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`CREATE TABLE people (name TEXT PRIMARY KEY)`
})

const addVisits = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`ALTER TABLE people ADD visits INTEGER NOT NULL DEFAULT 0`
})

export const scenario: Scenario<SqlClient> = {
  async migrate(client, release) {
    const migrations = { '1_people': createPeople, ...(release === 'second' && { '2_visits': addVisits }) }
    const migrator = LibsqlMigrator.run({ loader: LibsqlMigrator.fromRecord(migrations) })

    await Effect.runPromise(Effect.provide(migrator, LibsqlClient.layer({ liveClient: client })))
  },

  open: async ({ options }) => ManagedRuntime.make(sqlLayer(options)).runPromise(Effect.service(SqlClient)),

  steps: {
    async 'the migrator has run once'(_, { client }) {
      assert.deepEqual(await column(client, 'SELECT name FROM effect_sql_migrations'), ['people'])
    },

    async "with the manual's line, a read does not wait for another fiber's transaction"(sql, { client }) {
      // `runPromise` starts a fiber outside the transaction. Without the line, it would wait until the timeout.
      const readOutside = async () => Effect.runPromise(Effect.timeout(sql`SELECT name FROM people`, '30 seconds'))
      const insertAndRead = Effect.andThen(sql`INSERT INTO people VALUES ('Ada')`, Effect.promise(readOutside))

      const seen = await Effect.runPromise(sql.withTransaction(insertAndRead))

      assert.deepEqual(seen, [])
      assert.equal(client.protocol, 'file')
    },

    async 'a transaction survives the death of the leader, and a nested one rolls back'(sql, { client, killLeader }) {
      const abandoned = Effect.andThen(sql`DELETE FROM people`, Effect.fail(changeOfMind))
      const work = Effect.gen(function* () {
        yield* sql`INSERT INTO people VALUES ('Bob')`
        yield* Effect.promise(killLeader)
        yield* Effect.flip(sql.withTransaction(abandoned))
        yield* sql`INSERT INTO people VALUES ('Cy')`
      })

      await Effect.runPromise(sql.withTransaction(work))

      assert.deepEqual(await column(client, 'SELECT name FROM people ORDER BY name'), ['Ada', 'Bob', 'Cy'])
    },

    async 'concurrent transactions lose no update of a new column'(sql, { client, concurrently }) {
      await scenario.migrate(client, 'second')
      const visit = Effect.gen(function* () {
        const [ada] = yield* sql<{ visits: number }>`SELECT visits FROM people WHERE name = 'Ada'`
        assert.ok(ada !== undefined)
        yield* sql`UPDATE people SET visits = ${ada.visits + 1} WHERE name = 'Ada'`
      })

      const count = await concurrently(async () => Effect.runPromise(sql.withTransaction(visit)))

      assert.deepEqual(await column(client, 'SELECT visits FROM people ORDER BY name'), [count, 0, 0])
    },
  },
}
