import assert from 'node:assert/strict'
import { EntitySchema, type DataSource, type EntityManager, type MigrationInterface, type QueryRunner } from 'typeorm'
import { openTypeOrm } from '../manual/typeorm.ts'
import { column, type Release, type Scenario } from '../scenario.ts'
import { changeOfMind } from './change-of-mind.ts'

interface Note {
  id: number
  text: string
  likes: number
  isPinned: boolean
  image: Buffer | null
  created: Date
}

interface Comment {
  id: number
  note: Note
}

/** The entities of a release. The second makes `likes` required, for which SQLite must rebuild the table. */
function entitiesOf(release: Release): [EntitySchema<Note>, EntitySchema<Comment>] {
  const id = { type: Number, primary: true, generated: true } as const

  const note = new EntitySchema<Note>({
    name: 'Note',
    columns: {
      id,
      text: { type: String, unique: true },
      likes: { type: Number, default: 0, nullable: release === 'first' },
      isPinned: { type: Boolean, default: false },
      image: { type: 'blob', nullable: true },
      created: { type: Date, createDate: true },
    },
  })
  const comment = new EntitySchema<Comment>({
    name: 'Comment',
    columns: { id },
    relations: { note: { type: 'many-to-one', target: 'Note', onDelete: 'CASCADE' } },
  })
  return [note, comment]
}

const [notes, comments] = entitiesOf('second')

/** Returns the statements that `typeorm migration:generate` would write. */
async function difference(source: DataSource): Promise<string[]> {
  const { upQueries } = await source.driver.createSchemaBuilder().log()
  return upQueries.map(({ query }) => query)
}

/** The statements of the next migration. */
let generated: string[] = []

class First1800000000001 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    for (const statement of generated) await runner.query(statement)
  }

  async down(): Promise<void> {
    assert.fail('no step reverts a migration')
  }
}

class Second1800000000002 extends First1800000000001 {}

export const scenario: Scenario<DataSource> = {
  async migrate(client, release) {
    const migrations = release === 'first' ? [First1800000000001] : [First1800000000001, Second1800000000002]
    const source = await openTypeOrm(client, { entities: entitiesOf(release), migrations })
    generated = await difference(source)

    await source.runMigrations()
    await source.destroy()
  },

  open: async ({ client }) => openTypeOrm(client, { entities: [notes, comments] }),

  steps: {
    async 'the migrator has run once'(_, { client }) {
      assert.deepEqual(await column(client, 'SELECT name FROM migrations'), ['First1800000000001'])
    },

    async 'save assigns an ID, and keeps the types of values'({ manager }) {
      const note = await manager.save(notes, { text: 'first', isPinned: true, image: Buffer.from([0, 255, 7]) })
      await manager.save(comments, { note })

      assert.equal(note.id, 1)
      assert.deepEqual(await manager.findOneBy(notes, { isPinned: true }), note)
    },

    async 'a migration rebuilds a table, after which the schema matches the entities'(source, { client }) {
      assert.match((await difference(source)).join(), /DROP TABLE/)

      await scenario.migrate(client, 'second')
      await source.synchronize()

      assert.deepEqual(await difference(source), [])
      assert.equal(await source.manager.count(comments), 1)
    },

    async 'a transaction survives the death of the leader'(source, { killLeader }) {
      const saved = await source.transaction(async (manager) => {
        const note = await manager.save(notes, { text: 'draft', image: null })
        await killLeader()
        return manager.save(notes, { ...note, text: 'second' })
      })

      assert.deepEqual(await source.manager.findOneBy(notes, { id: 2 }), saved)
    },

    async 'a unique violation rolls back only its nested transaction'(source, { client }) {
      await source.transaction(async (manager) => {
        await manager.save(notes, { text: 'third' })

        const nested = manager.transaction(async (inner) => {
          await inner.delete(notes, { text: 'second' })
          await inner.save(notes, { text: 'first' })
        })
        await assert.rejects(nested, /UNIQUE constraint failed: note.text/)
      })

      assert.deepEqual(await column(client, 'SELECT text FROM note ORDER BY id'), ['first', 'second', 'third'])
    },

    async "concurrent requests stay out of each other's transactions"(source, { client, concurrently }) {
      const like = async (manager: EntityManager): Promise<void> => {
        const { likes } = await manager.findOneByOrFail(notes, { id: 1 })
        await manager.update(notes, 1, { likes: likes + 1 })
      }
      const abandon = async (manager: EntityManager): Promise<void> => {
        await like(manager)
        throw changeOfMind
      }

      const count = await concurrently(async () =>
        Promise.all([
          source.transaction(like),
          assert.rejects(source.transaction(abandon), changeOfMind),
          source.manager.save(comments, { note: { id: 2 } }),
        ]),
      )

      assert.deepEqual(await column(client, 'SELECT likes FROM note WHERE id = 1'), [count])
      assert.equal(await source.manager.countBy(comments, { note: { id: 2 } }), count)
    },
  },
}
