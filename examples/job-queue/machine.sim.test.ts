import { simulateReplicas } from 'synod/simulate-replicas'
import { expect, test } from 'vitest'
import { machine } from './machine.ts'

test('a delayed job waits, an urgent one comes first, and only an abandoned one runs again', async () => {
  await simulateReplicas({ machine, seeds: 1, members: ['a'], disturbances: false }, async (replicas) => {
    const { add, take, finish } = replicas.replica().commands
    const lease = { leaseMs: 1000 }
    await add({ task: 'delayed', delayMs: 1000 })
    await add({ task: 'abandoned' })
    await add({ task: 'urgent', priority: 1 })

    // The urgent job is finished. The next one is taken, but not finished, and the delayed one is not ready yet.
    expect(await take(lease)).toEqual({ id: 3, task: 'urgent', attempt: 1 })
    expect(await finish({ id: 3, attempt: 1 })).toBe(true)
    expect(await take(lease)).toEqual({ id: 2, task: 'abandoned', attempt: 1 })
    expect(await take(lease)).toBeUndefined()

    // After the delay and the lease have passed, both are ready.
    await replicas.sleep(1500)
    expect(await take(lease)).toEqual({ id: 1, task: 'delayed', attempt: 1 })
    expect(await take(lease)).toEqual({ id: 2, task: 'abandoned', attempt: 2 })

    // The worker with the expired lease can no longer finish its job.
    expect(await finish({ id: 2, attempt: 1 })).toBe(false)
    expect(await take(lease)).toBeUndefined()
  })
})
