import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected, replicate, Unknown, type MachineClient } from 'synod'
import { drizzle } from 'synod/drizzle'
import { machine } from '../../../examples/job-queue/machine.ts'
import { jobs } from '../../../examples/job-queue/schema.ts'
import type { Start } from './application.ts'

const workers = 4
/** Shorter than many faults, so that leases expire. */
const leaseMs = 1500

/**
 * An item is a job's task and its idempotency key. The table accepts duplicates, so a job that is added twice shows. All
 * commands go through a client, and the list is complete once workers have finished every job.
 */
export const startJobs: Start = async (options, isUpgraded, clientAddresses) => {
  // Until it is upgraded, a member does not offer version 2, which keeps the cluster on the first schema.
  const deployed = isUpgraded ? machine : { ...machine, versions: [1] }
  const clients = { listen: clientAddresses[options.node] ?? '' }
  const member = await replicate({ ...options, machine: deployed, clients })

  const queue = connect<typeof machine>(Object.values(clientAddresses), { timeout: 30_000 })
  for (let i = 0; i < workers; i++) void work(queue)

  return {
    closed: member.closed,
    isIdempotent: true,
    async add(task) {
      const { id } = await queue.commands.add({ task, delayMs: task.endsWith('0') ? 1000 : 0 }, { key: task })
      return id
    },
    async items() {
      for (; ; await sleep(500)) {
        if (member.version < 2) continue
        const rows = await member.read((db) => drizzle(db).select().from(jobs).orderBy(jobs.id).all())
        if (rows.every(({ status }) => status === 'done')) return rows.map(({ task }) => task)
      }
    },
  }
}

/** Takes jobs from the queue and finishes them, until the process exits. */
async function work({ commands }: MachineClient<typeof machine>): Promise<never> {
  for (;;) {
    try {
      const job = await commands.take({ leaseMs })
      await (job === undefined ? sleep(100) : commands.finish({ id: job.id, attempt: job.attempt }))
    } catch (error) {
      if (!(error instanceof Rejected || error instanceof Unknown)) throw error
      assert.notEqual(error.detail.code, 'thrown', error)
      await sleep(100)
    }
  }
}
