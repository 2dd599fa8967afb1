import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { cpSync, mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PrismaClient } from '../.generated/client.ts'
import { migratePrisma } from '../manual/migrate-prisma.ts'
import { prismaAdapter } from '../manual/prisma.ts'
import { column, type Scenario } from '../scenario.ts'
import { changeOfMind } from './change-of-mind.ts'

const migrations = join(import.meta.dirname, '../testdata/prisma')
const first = '20270101000000_customers'
const second = '20270102000000_required_points'
const ada = { email: 'ada@example.com' }

export const scenario: Scenario<PrismaClient> = {
  async migrate(client, release) {
    using copy = mkdtempDisposableSync(join(tmpdir(), 'synod-migrations-'))
    cpSync(migrations, copy.path, { recursive: true, filter: (path) => release === 'second' || !path.endsWith(second) })

    await migratePrisma(client, copy.path)
  },

  open: ({ client }) =>
    new PrismaClient({ adapter: prismaAdapter(client), transactionOptions: { maxWait: 60_000, timeout: 60_000 } }),

  steps: {
    async "the first migration has run once, and is recorded in Prisma's table"(_, { client }) {
      const checksum = hash('sha256', readFileSync(join(migrations, first, 'migration.sql')))

      const recorded = await column(client, "SELECT migration_name || ' ' || checksum FROM _prisma_migrations")

      assert.deepEqual(recorded, [`${first} ${checksum}`])
    },

    async 'statements create and find a row'(db) {
      const created = await db.customer.create({ data: ada })

      assert.ok(created.joined instanceof Date)
      assert.deepEqual(await db.customer.findUnique({ where: ada }), created)
    },

    async "violated constraints have Prisma's codes"(db) {
      await assert.rejects(db.customer.create({ data: ada }), { code: 'P2002' })
      await assert.rejects(db.order.create({ data: { item: 'tea', customerId: 99 } }), { code: 'P2003' })
    },

    async 'a nested write creates related rows'(db) {
      const bob = await db.customer.create({
        data: { email: 'bob@example.com', orders: { create: [{ item: 'tea' }, { item: 'milk' }] } },
        include: { orders: true },
      })

      assert.equal(bob.orders.length, 2)
    },

    async 'a transaction survives the death of the leader'(db, { killLeader }) {
      await db.$transaction(async (tx) => {
        const { id } = await tx.customer.create({ data: { email: 'cy@example.com' } })
        await killLeader()
        await tx.order.create({ data: { item: 'cake', customerId: id } })
      })

      assert.equal(await db.order.count({ where: { customer: { email: 'cy@example.com' } } }), 1)
    },

    async 'a migration that Prisma has left unfinished is refused until it is resolved'(_, { client }) {
      await client.execute("INSERT INTO _prisma_migrations (id, checksum, migration_name) VALUES ('x', '', ?)", [
        second,
      ])

      await assert.rejects(scenario.migrate(client, 'second'), /unfinished/)

      // This is the effect of `prisma migrate resolve --rolled-back`.
      await client.execute("UPDATE _prisma_migrations SET rolled_back_at = ? WHERE id = 'x'", [Date.now()])
    },

    async 'a migration rebuilds a table, and keeps the rows that refer to it'(db, { client }) {
      await scenario.migrate(client, 'second')

      assert.equal(await db.order.count(), 3)
      await assert.rejects(client.execute('UPDATE Customer SET points = NULL'), /NOT NULL/)
      await assert.rejects(db.order.create({ data: { item: 'tea', customerId: 99 } }), { code: 'P2003' })
    },

    async 'a transaction that throws is rolled back'(db) {
      const failing = db.$transaction(async (tx) => {
        await tx.customer.deleteMany()
        throw changeOfMind
      })

      await assert.rejects(failing, changeOfMind)
      assert.equal(await db.customer.count(), 3)
    },

    async 'concurrent transactions lose no update'(db, { concurrently }) {
      const count = await concurrently(async () =>
        db.$transaction(async (tx) => {
          const { points } = await tx.customer.findUniqueOrThrow({ where: ada })
          await tx.customer.update({ where: ada, data: { points: points + 1 } })
        }),
      )

      const { points } = await db.customer.findUniqueOrThrow({ where: ada })
      assert.equal(points, count)
    },
  },
}
