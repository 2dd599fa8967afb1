import { eq, gt, relations, sql } from 'drizzle-orm'
import { alias } from 'drizzle-orm/sqlite-core'
import { expect, test } from 'vitest'
import { drizzle } from '../../src/api/drizzle.ts'
import { sqlite } from '../../src/api/sqlite.ts'
import { createJobs, jobs, migrations } from '../fixtures/replicate/jobs-schema.ts'
import { context, open } from '../fixtures/sqlite-store.ts'

// With the option `rollout`, version 2 of a machine runs on the schema of version 1 until the cluster migrates, which
// is called the _switch_. These tests open such a machine alone, without a cluster.
//
// The table `jobs` has the columns `id`, `title` and `parent`. Version 2 adds `priority`, with the default 3. Drizzle's
// definition of the table already has that column, so SQLite would refuse its statements unless Synod adapted them.

test('before the switch, Drizzle reads a new column as its default, and neither writes nor passes it on', () => {
  // The relation `up` leads from a job to its parent.
  const up = relations(jobs, ({ one }) => ({ up: one(jobs, { fields: [jobs.parent], references: [jobs.id] }) }))
  const probingMachine = sqlite({
    migrations,
    rollout: { from: 1, to: 2, commands: {} },
    commands: {
      work(db) {
        const orm = drizzle(db, { schema: { jobs, up }, casing: 'snake_case' })

        // Three statements try to write the new column. The first is an upsert, which inserts job 1, and on its second
        // run changes the title to "b".
        const upsert = { target: jobs.id, set: { title: 'b', priority: sql`excluded.priority` } }
        for (let i = 0; i < 2; i++) orm.insert(jobs).values({ id: 1, title: 'a' }).onConflictDoUpdate(upsert).run()

        // An insert from a select copies job 1 to job 2, whose parent is job 1.
        const child = { id: sql`2`.as('id'), title: jobs.title, parent: jobs.id, priority: jobs.priority }
        orm.insert(jobs).select(orm.select(child).from(jobs)).run()

        // An update sets nothing but the new column.
        orm.update(jobs).set({ priority: 5 }).run()

        // Read the new column through a subquery, and whole rows through a join and through the relation.
        const other = alias(jobs, 'other')
        const inner = orm.select().from(jobs).where(gt(jobs.priority, 2)).as('inner')
        return {
          version: db.version,
          priority: orm.select().from(inner).orderBy(inner.priority).get()?.priority,
          joined: orm.select().from(jobs).leftJoin(other, eq(jobs.parent, other.id)).all(),
          withParent: orm.query.jobs.findFirst({ with: { up: true }, where: eq(jobs.id, 2) }).sync(),
        }
      },
    },
  })

  // Open the machine without a cluster, so that no switch happens.
  const store = probingMachine.open({ directory: undefined, isByzantine: false, checksum: () => 0 })
  const result = store.apply(['work'], context)

  // The version is still 1. The priority reads as its default, despite the update to 5. Whole rows have no priority.
  const job1 = { id: 1, title: 'b', parent: null }
  const job2 = { id: 2, title: 'b', parent: 1 }
  expect(result).toEqual({
    version: 1,
    priority: 3,
    joined: [
      { jobs: job1, other: null },
      { jobs: job2, other: job1 },
    ],
    withParent: { ...job2, up: job1 },
  })
  store.close()
})

// Each row changes a valid `rollout`, or has a `migration` to version 2 that no rollout can bridge.
test.each([
  { change: { to: 1 }, message: 'review `rollout` for each new version' },
  { change: { from: 2 }, message: 'rollout.from must be' },
  { change: { commands: { ad: true } }, message: 'no command named ad' },
  { migration: 'ALTER TABLE jobs RENAME title TO name', message: 'removes or renames jobs.title' },
])('a rollout that cannot work is refused: $message', ({ change = {}, migration = '', message }) => {
  const rollout = { from: 1, to: 2, commands: {}, ...change }
  const definition = { migrations: [createJobs, migration], commands: { add: () => 0 }, rollout }

  expect(() => open(/* directory */ undefined, sqlite(definition as never))).toThrow(message)
})
