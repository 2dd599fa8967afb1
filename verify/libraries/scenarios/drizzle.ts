import assert from 'node:assert/strict'
import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eq } from 'drizzle-orm'
import { drizzle, type LibSQLDatabase } from 'drizzle-orm/libsql'
import { migrate } from 'drizzle-orm/libsql/migrator'
import { column, type Scenario } from '../scenario.ts'
import { changeOfMind } from './change-of-mind.ts'
import * as schema from './drizzle-schema.ts'

const { accounts, payments } = schema
const migrations = join(import.meta.dirname, '../testdata/drizzle')
const isAda = eq(accounts.name, 'Ada')

type Db = LibSQLDatabase<typeof schema>

async function adasBalance(db: Pick<Db, 'select'>): Promise<number> {
  const ada = await db.select().from(accounts).where(isAda).get()
  assert.ok(ada !== undefined)
  return ada.balance
}

export const scenario: Scenario<Db> = {
  async migrate(client, release) {
    using copy = mkdtempDisposableSync(join(tmpdir(), 'synod-migrations-'))
    cpSync(migrations, copy.path, { recursive: true })

    if (release === 'first') {
      const file = join(copy.path, 'meta/_journal.json')
      const { entries } = JSON.parse(readFileSync(file, 'utf8')) as { entries: unknown[] }
      writeFileSync(file, JSON.stringify({ entries: entries.slice(0, 1) }))
    }
    await migrate(drizzle({ client }), { migrationsFolder: copy.path })
  },

  open: ({ client }) => drizzle({ client, schema }),

  steps: {
    async 'the migrator has run once'(_, { client }) {
      assert.deepEqual(await column(client, 'SELECT count(*) FROM __drizzle_migrations'), [1])
    },

    async 'statements insert, count and join'(db) {
      const photo = Buffer.from([0, 255, 7])
      await db.insert(accounts).values([
        { id: 1, name: 'Ada', balance: 100, photo },
        { id: 2, name: 'Bob', balance: 0 },
      ])
      await db.insert(payments).values({ accountId: 1 })

      const joined = await db.select().from(accounts).innerJoin(payments, eq(payments.accountId, accounts.id))

      assert.equal(await db.$count(accounts), 2)
      assert.equal(joined.length, 1)
      assert.deepEqual(joined[0]?.accounts, { id: 1, name: 'Ada', balance: 100, photo })
    },

    async 'a migration rebuilds a table, and keeps the rows that refer to it'(db, { client }) {
      await scenario.migrate(client, 'second')

      assert.equal(await db.$count(payments), 1)
      await assert.rejects(client.execute('UPDATE accounts SET balance = NULL'), /NOT NULL/)
    },

    async 'a relational query nests rows'(db) {
      const found = await db.query.accounts.findMany({
        columns: { name: true },
        with: { payments: { columns: { id: true } } },
        orderBy: accounts.id,
      })

      assert.deepEqual(found, [
        { name: 'Ada', payments: [{ id: 1 }] },
        { name: 'Bob', payments: [] },
      ])
    },

    async 'a transaction survives the death of the leader'(db, { killLeader }) {
      const returned = await db.transaction(async (tx) => {
        const balance = await adasBalance(tx)
        await tx
          .update(accounts)
          .set({ balance: balance - 30 })
          .where(isAda)
        const payment = await tx.insert(payments).values({ accountId: 1 }).returning().get()

        await killLeader()

        const nested = tx.transaction(async (inner) => {
          await inner.delete(accounts)
          throw changeOfMind
        })
        await assert.rejects(nested, changeOfMind)

        // A reader outside the transaction neither waits for it nor sees it.
        assert.equal(await adasBalance(db), 100)
        assert.equal(await adasBalance(tx), 70)
        return payment
      })

      // The random receipt and the time are stored as the transaction saw them.
      const stored = await db.select().from(payments).where(eq(payments.id, returned.id))
      assert.deepEqual(stored, [returned])
      assert.equal(await adasBalance(db), 70)
    },

    async 'a transaction that throws is rolled back'(db) {
      const failing = db.transaction(async (tx) => {
        await tx.delete(accounts)
        throw changeOfMind
      })

      await assert.rejects(failing, changeOfMind)
      assert.equal(await db.$count(accounts), 2)
    },

    async 'a unique violation has its code, and undoes its batch'(db) {
      const batch = db.batch([
        db.insert(accounts).values({ name: 'Cy', balance: 0 }),
        db.insert(accounts).values({ name: 'Ada', balance: 0 }),
      ])

      await assert.rejects(batch, { code: 'SQLITE_CONSTRAINT', extendedCode: 'SQLITE_CONSTRAINT_UNIQUE' })
      assert.equal(await db.$count(accounts), 2)
    },

    async 'concurrent transactions lose no update'(db, { concurrently }) {
      const count = await concurrently(async () =>
        db.transaction(async (tx) => {
          const balance = (await adasBalance(tx)) + 1
          await tx.update(accounts).set({ balance }).where(isAda)
        }),
      )

      assert.equal(await adasBalance(db), 70 + count)
    },

    async 'foreign keys cascade again after the rebuild'(db) {
      await db.insert(payments).values({ accountId: 2 })

      await db.delete(accounts).where(eq(accounts.id, 2))

      assert.equal(await db.$count(payments, eq(payments.accountId, 2)), 0)
    },
  },
}
