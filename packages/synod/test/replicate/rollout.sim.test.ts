import { desc } from 'drizzle-orm'
import { expect, test } from 'vitest'
import { drizzle } from '../../src/api/drizzle.ts'
import { Rejected, Unknown } from '../../src/api/index.ts'
import { sqlite } from '../../src/api/sqlite.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import { jobs, migrations, oldJobs } from '../fixtures/replicate/jobs-schema.ts'

// An application deploys version 2 of its machine, which adds the column `priority` with the default 3. The cluster
// stays on version 1 until all members have the new code, and then runs the migration. That moment is the _switch_.
// Until then, the new code must act as version 1 does. Its `rollout` option says which calls can be served in that way,
// and the others must wait.
//
// Goal: the cluster serves throughout, although the new code has only the new schema and commands, and no call loses
// its new field. Method: a simulated cluster starts with `deployed`. `replicas.deploy(member)` restarts one member with
// the new `machine`, and `replicas.upgrade()` deploys it to all.

/** Version 1 of the machine. */
const deployed = sqlite({
  execution: 'all',
  migrations: migrations.slice(0, 1),
  commands: { add: (db, job: { title: string }) => drizzle(db).insert(oldJobs).values(job).returning().get() },
})

/** Version 2 of the machine. */
const machine = sqlite({
  execution: 'all',
  migrations,
  commands: {
    add: (db, job: typeof jobs.$inferInsert) => drizzle(db).insert(jobs).values(job).returning().get(),
    clear: (db) => drizzle(db).delete(jobs).run().changes,
  },
  queries: { all: (db) => drizzle(db).select().from(jobs).orderBy(desc(jobs.priority), jobs.id).all() },
  // While version 1 is still in force, only an `add` without the new field may run.
  rollout: { from: 1, to: 2, commands: { add: (job) => job.priority === undefined } },
})

test('a call with a new field waits for the switch, while other calls continue', async () => {
  await simulateReplicas({ machine, upgradeFrom: deployed, seeds: 1, disturbances: false }, async (replicas) => {
    await replicas.replica('a').commands.add({ title: 'before' })
    await replicas.sleep(500)

    // Member c keeps the old code, so the cluster stays on version 1. `clear` exists only in version 2.
    for (const member of ['a', 'b']) replicas.deploy(member)
    const { commands, queries } = replicas.replica('a')
    await expect(commands.clear()).rejects.toMatchObject({
      detail: { code: 'version-pending' },
      message: expect.stringContaining('not deployed on c'),
    })

    // The call with a priority waits, while the one without runs. Both existing rows show the default priority.
    const urgent = commands.add({ title: 'urgent', priority: 9 })
    await commands.add({ title: 'during' })
    await replicas.sleep(500)
    expect((await queries.all()).map(({ priority }) => priority)).toEqual([3, 3])
    // The gauge `switch_blocked` is 1 while the switch has to wait, also on the member with the old code.
    for (const member of ['a', 'c']) expect(replicas.replica(member).prometheusMetrics()).toMatch(/switch_blocked 1$/m)

    replicas.deploy('c')
    expect(await urgent).toMatchObject({ id: 3, priority: 9 })
    expect(replicas.replica('a').prometheusMetrics()).toMatch(/switch_blocked 0$/m)
  })
})

test('a member that diverges during a rollout names the deployment', async () => {
  // The new code sets the column `parent`, which the deployed code does not. So once c has the new code, the same `add`
  // gives it a different row than the others.
  const mistaken = sqlite({
    execution: 'all',
    migrations,
    commands: {
      add: (db, { title }: { title: string }) =>
        drizzle(db).insert(jobs).values({ title, parent: 1 }).returning().get(),
    },
    rollout: { from: 1, to: 2, commands: {} },
  })
  const options = { machine: mistaken, upgradeFrom: deployed, seeds: 1, disturbances: false }

  const run = simulateReplicas(options, async (replicas) => {
    await replicas.replica('a').commands.add({ title: 'before' })
    replicas.deploy('c')
    await replicas.replica('a').commands.add({ title: 'during' })
    await replicas.sleep(5000)
  })

  await expect(run).rejects.toThrow('A likely cause is the deployment of version 2')
})

test('a rollout under faults keeps every acknowledged field', async () => {
  await simulateReplicas({ machine, upgradeFrom: deployed, seed: 1 }, async (replicas) => {
    const added: (typeof jobs.$inferInsert)[] = []
    const add = async (member: string | undefined, job: typeof jobs.$inferInsert): Promise<void> => {
      try {
        await replicas.replica(member).commands.add(job)
        added.push(job)
      } catch (error) {
        if (!(error instanceof Rejected || error instanceof Unknown)) throw error
      }
    }

    // Jobs with and without the new field are added while the upgrade runs.
    await add('a', { title: 'first' })
    const calls = [replicas.upgrade()]
    for (let i = 0; i < 20; i++) {
      calls.push(add(undefined, { title: `plain ${i}` }), add('a', { title: `new ${i}`, priority: i }))
      await replicas.sleep(150)
    }
    await Promise.all(calls)
    await replicas.heal()

    // With some other seeds, no job with the new field is acknowledged.
    expect(added.filter(({ priority }) => priority !== undefined)).not.toEqual([])
    const stored = await replicas.replica().queries.all()
    for (const job of added) expect(stored).toContainEqual(expect.objectContaining(job))
  })
})
