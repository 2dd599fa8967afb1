import assert from 'node:assert/strict'
import type { Knex } from 'knex'
import { openKnex } from '../manual/knex.ts'
import type { Scenario } from '../scenario.ts'
import { changeOfMind } from './change-of-mind.ts'

const migrations: Readonly<Record<string, Knex.Migration>> = {
  first: {
    up: async ({ schema }) =>
      schema
        .createTable('teams', (table) => {
          table.increments()
          table.string('name').unique()
          table.integer('wins').defaultTo(0)
          table.binary('logo')
        })
        .createTable('players', (table) => {
          table.increments()
          table.integer('team').references('teams.id').onDelete('cascade')
        }),
    down: async ({ schema }) => schema.dropTable('players').dropTable('teams'),
  },
  second: {
    up: async ({ schema }) => schema.alterTable('teams', (table) => table.dropNullable('name')),
    down: async ({ schema }) => schema.alterTable('teams', (table) => table.setNullable('name')),
  },
}

export const scenario: Scenario<Knex> = {
  async migrate(client, release) {
    const migrationSource: Knex.MigrationSource<string> = {
      getMigrations: async () => (release === 'first' ? ['first'] : ['first', 'second']),
      getMigrationName: (name) => name,
      getMigration: async (name) => migrations[name] ?? assert.fail(name),
    }

    await client.execute('PRAGMA foreign_keys = OFF')
    await openKnex(client).migrate.latest({ migrationSource })
    await client.execute('PRAGMA foreign_keys = ON')
  },

  open: ({ client }) => openKnex(client),

  steps: {
    async 'the migrator has run once'(db) {
      assert.deepEqual(await db('knex_migrations').pluck('name'), ['first'])
    },

    async 'statements report the new ID and the number of rows, and keep binary data'(db) {
      const logo = Buffer.from([0, 255, 7])

      assert.deepEqual(await db('teams').insert({ name: 'Rods', logo }), [1])
      assert.equal(await db('teams').update({ name: 'Reds' }), 1)
      assert.deepEqual(await db('players').insert({ team: 1 }).returning('id'), [{ id: 1 }])
      assert.deepEqual(await db('teams').first('name', 'logo'), { name: 'Reds', logo })
    },

    async 'a migration rebuilds a table, and keeps the rows that refer to it'(db, { client }) {
      await scenario.migrate(client, 'second')

      assert.deepEqual(await db('players').pluck('team'), [1])
      assert.equal((await db('teams').columnInfo('name')).nullable, false)
      await assert.rejects(db('players').insert({ team: 99 }), /FOREIGN KEY/)
    },

    async 'a transaction survives the death of the leader'(db, { killLeader }) {
      await db.transaction(async (tx) => {
        const [team] = await tx('teams').insert({ name: 'Blues' })
        await killLeader()
        await tx('players').insert({ team })
      })

      assert.deepEqual(await db('players').orderBy('id').pluck('team'), [1, 2])
    },

    async 'a unique violation rolls back only its nested transaction'(db) {
      await db.transaction(async (tx) => {
        await tx('teams').insert({ name: 'Greens' })

        const nested = tx.transaction(async (inner) => {
          await inner('players').delete()
          await inner('teams').insert({ name: 'Reds' })
        })
        await assert.rejects(nested, { extendedCode: 'SQLITE_CONSTRAINT_UNIQUE' })
      })

      assert.deepEqual(await db('teams').orderBy('id').pluck('name'), ['Reds', 'Blues', 'Greens'])
      assert.equal((await db('players')).length, 2)
    },

    async "concurrent requests stay out of each other's transactions"(db, { concurrently }) {
      const win = async (tx: Knex): Promise<void> => {
        const [wins] = await tx('teams').where({ id: 1 }).pluck<number[]>('wins')
        await tx('teams').update({ wins: Number(wins) + 1 })
      }
      const abandon = async (tx: Knex): Promise<void> => {
        await win(tx)
        throw changeOfMind
      }

      const count = await concurrently(async () =>
        Promise.all([
          db.transaction(win),
          assert.rejects(db.transaction(abandon), changeOfMind),
          db('players').insert({ team: 3 }),
        ]),
      )

      assert.deepEqual(await db('teams').distinct().pluck('wins'), [count])
      assert.equal((await db('players').where({ team: 3 })).length, count)
    },
  },
}
