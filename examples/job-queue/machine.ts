import { and, eq } from 'drizzle-orm'
import type { CommandContext } from 'synod'
import { drizzle, readMigrations } from 'synod/drizzle'
import { sqlite, type ReadonlyDatabase } from 'synod/sqlite'
import { z } from 'zod'
import { jobs } from './schema.ts'

/** The queue has no effects. Its only event says that a job is ready. */
type Context = CommandContext<never, { ready: number }>

function nextJob(db: ReadonlyDatabase) {
  const ready = drizzle(db).select().from(jobs).where(eq(jobs.status, 'ready'))
  return ready.orderBy(jobs.priority, jobs.id).limit(1).get()
}

export const machine = sqlite({
  migrations: readMigrations(new URL('drizzle', import.meta.url)),
  inputs: {
    add: z.strictObject({
      task: z.string().min(1),
      delayMs: z.int().min(0).default(0),
      priority: z.int().min(1).max(9).optional(),
    }),
    take: z.strictObject({ leaseMs: z.int().positive() }),
    finish: z.strictObject({ id: z.int(), attempt: z.int() }),
  },
  commands: {
    add(db, { delayMs, ...job }, { now, schedule, emit }: Context) {
      const status = delayMs > 0 ? 'delayed' : 'ready'
      const { id } = drizzle(db)
        .insert(jobs)
        .values({ ...job, status })
        .returning()
        .get()

      if (status === 'ready') emit({ ready: id })
      else schedule(`job ${id}`, now + delayMs, ['release', id])
      return { id }
    },

    /** Leases the next job to the caller. Unless it is finished in time, it becomes ready again. */
    take(db, { leaseMs }, { now, schedule }) {
      const job = nextJob(db)
      if (job === undefined) return undefined

      const attempt = job.attempt + 1
      drizzle(db).update(jobs).set({ status: 'running', attempt }).where(eq(jobs.id, job.id)).run()

      schedule(`job ${job.id}`, now + leaseMs, ['release', job.id])
      return { id: job.id, task: job.task, attempt }
    },

    /** Returns false if the caller's lease has expired. */
    finish(db, { id, attempt }, { cancel }) {
      const isLeased = and(eq(jobs.id, id), eq(jobs.attempt, attempt), eq(jobs.status, 'running'))
      const { changes } = drizzle(db).update(jobs).set({ status: 'done' }).where(isLeased).run()

      if (changes > 0) cancel(`job ${id}`)
      return changes > 0
    },

    release(db, id: number, { emit }: Context) {
      drizzle(db).update(jobs).set({ status: 'ready' }).where(eq(jobs.id, id)).run()
      emit({ ready: id })
    },
  },
  queries: {
    peek: (db, _, { position }) => ({ hasWork: nextJob(db) !== undefined, position }),
  },
  internal: ['release'],
  rollout: { from: 1, to: 2, commands: { add: (job) => job.priority === undefined, take: true, finish: true } },
})
