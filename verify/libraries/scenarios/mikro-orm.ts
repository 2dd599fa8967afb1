import assert from 'node:assert/strict'
import { UniqueConstraintViolationException } from '@mikro-orm/core'
import { Migration, Migrator } from '@mikro-orm/migrations'
import { EntitySchema, MikroORM, SqliteDriver } from '@mikro-orm/sql'
import type { SqlClient } from 'synod/libsql'
import { DialectWithSavepoints } from '../manual/mikro-orm.ts'
import { column, type Release, type Scenario } from '../scenario.ts'
import { changeOfMind } from './change-of-mind.ts'

interface Book {
  id: number
  title: string
  loans: number
}

interface Review {
  id: number
  book: Book
}

/** The entities of a release. The second makes `loans` required, for which SQLite must rebuild the table. */
function entitiesOf(release: Release): [EntitySchema<Book>, EntitySchema<Review>] {
  const id = { type: 'number', primary: true } as const
  const title = { type: 'string', unique: true } as const
  const loans = { type: 'number', nullable: release === 'first' } as const

  const book = new EntitySchema<Book>({ name: 'Book', properties: { id, title, loans } })
  const review = new EntitySchema<Review>({
    name: 'Review',
    properties: { id, book: { kind: 'm:1', entity: () => book, deleteRule: 'cascade' } },
  })
  return [book, review]
}

const [books, reviews] = entitiesOf('second')

async function connect(client: SqlClient, entities: EntitySchema[], migrationsList: (typeof First)[] = []) {
  return MikroORM.init({
    driver: SqliteDriver,
    driverOptions: new DialectWithSavepoints({ client }),
    dbName: ':memory:',
    entities,
    extensions: [Migrator],
    migrations: { migrationsList, snapshot: false, silent: true },
  })
}

/** The statements that MikroORM would write into the next migration's file. */
let generated: string[] = []

class First extends Migration {
  override up(): void {
    for (const statement of generated) this.addSql(statement)
  }
}

class Second extends First {}

export const scenario: Scenario<MikroORM> = {
  async migrate(client, release) {
    const orm = await connect(client, entitiesOf(release), release === 'first' ? [First] : [First, Second])
    const difference = await orm.schema.getUpdateSchemaSQL({ wrap: false })
    generated = difference.split('\n').filter((line) => line !== '')

    await orm.migrator.up()
    await orm.close()
  },

  open: async ({ client }) => connect(client, [books, reviews]),

  steps: {
    async 'the migrator has run once'(_, { client }) {
      assert.deepEqual(await column(client, 'SELECT name FROM mikro_orm_migrations'), ['First'])
    },

    async 'a flush inserts related entities, and assigns their IDs'(orm) {
      const em = orm.em.fork()
      const book = em.create(books, { title: 'Emma', loans: 0 })
      const review = em.create(reviews, { book })

      await em.flush()

      assert.deepEqual([book.id, review.id], [1, 1])
    },

    async 'a migration rebuilds a table, after which the schema matches the entities'(orm, { client }) {
      assert.match(await orm.schema.getUpdateSchemaSQL(), /drop table/)

      await scenario.migrate(client, 'second')

      assert.equal(await orm.schema.getUpdateSchemaSQL(), '')
      assert.equal(await orm.em.fork().count(reviews), 1)
    },

    async 'a transaction survives the death of the leader'(orm, { client, killLeader }) {
      await orm.em.fork().transactional(async (em) => {
        const book = em.create(books, { title: 'Draft', loans: 0 })
        await em.flush()
        await killLeader()
        book.title = 'Ulysses'
      })

      assert.deepEqual(await column(client, 'SELECT title FROM book ORDER BY id'), ['Emma', 'Ulysses'])
    },

    async 'an error or a unique violation rolls a transaction back'(orm) {
      const abandoned = orm.em.fork().transactional(async (em) => {
        await em.nativeDelete(books, {})
        throw changeOfMind
      })
      await assert.rejects(abandoned, changeOfMind)

      const em = orm.em.fork()
      em.create(books, { title: 'Emma', loans: 0 })
      await assert.rejects(em.flush(), UniqueConstraintViolationException)

      assert.equal(await orm.em.fork().count(books), 2)
    },

    async 'concurrent transactions lose no update'(orm, { client, concurrently }) {
      const count = await concurrently(async () =>
        orm.em.fork().transactional(async (em) => {
          const book = await em.findOneOrFail(books, 1)
          book.loans++
        }),
      )

      assert.deepEqual(await column(client, 'SELECT loans FROM book WHERE id = 1'), [count])
    },
  },
}
