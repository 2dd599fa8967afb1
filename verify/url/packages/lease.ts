import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { column, type Scenario, type Site } from '../scenario.ts'
import { timeLimitMs } from '../waiting.ts'
import type { Order } from './payload-replica.ts'

// Tries the manual's `oneAtATime` with Payload, which migrates as it opens.

function startReplica(site: Site): Subprocess {
  const env = { ...site.env, NODE_ENV: 'production' } as const
  const options = { env, stdio: ['ignore', 'pipe', 'pipe', 'ipc'], waitTimeoutMs: timeLimitMs } as const

  return new Subprocess(process.execPath, [join(import.meta.dirname, 'payload-replica.ts')], options)
}

export const scenario: Scenario = async (site, check) => {
  await using crashing = startReplica(site)
  await using first = startReplica(site)
  await using second = startReplica(site)
  await using third = startReplica(site)
  const replicas = [first, second, third]

  // Only replicas that have loaded their modules can start at the same moment.
  await Promise.all([crashing, ...replicas].map(async (replica) => replica.nextMessage()))

  await check('a replica that crashes in the migration leaves its lease behind', async () => {
    crashing.child.send({ leaseSeconds: 3, crashes: true } satisfies Order)
    await crashing.ended()

    assert.equal(crashing.exitStatus, 'SIGKILL', crashing.output)
    assert.deepEqual(await column(site, 'SELECT count(*) FROM startup_lease'), [1])
  })

  await check('three replicas then start at once, and one of them migrates', async () => {
    // The wait for a replica times out before this lease does, so each one must release it.
    for (const { child } of replicas) child.send({ leaseSeconds: 600, crashes: false } satisfies Order)

    await Promise.all(replicas.map(async (replica) => replica.succeeded()))

    assert.deepEqual(await column(site, 'SELECT name FROM payload_migrations'), ['initial'])
    assert.deepEqual(await column(site, 'SELECT count(*) FROM posts'), [3])
  })
}
