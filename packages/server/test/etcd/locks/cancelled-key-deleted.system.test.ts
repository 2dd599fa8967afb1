import { describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  connectTo,
  letEffectsHappen,
  queuedKeys,
  startWithLeases,
  untilCallsWait,
} from '../../fixtures/locks/lock-queue.ts'
import { noLeader } from '../../fixtures/one-node.ts'
import { until } from '../../fixtures/until.ts'

// Goal: a cancelled call for a lock leaves no orphaned key. Each call for the lock `L` adds the key `L/LEASE` to a
// queue, and the oldest key holds the lock. Method: a member with leases 1 and 2. `requestLock(lease)` calls its
// handler directly, and returns a call that records its `responses` and can be cancelled.

describe('the key of a cancelled call', () => {
  test('is deleted even if the call was cancelled before the key was created', async () => {
    const { node, requestLock } = await startWithLeases()
    requestLock(1)

    requestLock(2).cancel()

    // The store starts at revision 1. Two keys are created, and one is deleted.
    await until(() => node.etcd.member.store.revision === 4)
    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test('is deleted even if it is first, when the member created the lease', async () => {
    const { node, requestLock } = await startWithLeases()

    // The lease 0 means none, so the member grants one.
    requestLock(0).cancel()

    // The store starts at revision 1. One key is created, and deleted.
    await until(() => node.etcd.member.store.revision === 3)
    expect(queuedKeys(node)).toEqual([])
  })

  test('is deleted as soon as there is a leader again', async () => {
    const { node, requestLock } = await startWithLeases()
    const holder = requestLock(1)
    await until(() => holder.responses.length === 1)
    const second = requestLock(2)
    await untilCallsWait(node)

    // The first attempt to delete the key fails, and a timer repeats it.
    vi.useFakeTimers({ toFake: ['setTimeout'] })
    onTestFinished(() => void vi.useRealTimers())
    node.replica.failure = noLeader
    second.cancel()
    await letEffectsHappen()

    node.replica.failure = undefined
    expect(queuedKeys(node)).toEqual(['L/1', 'L/2'])

    vi.runOnlyPendingTimers()
    await letEffectsHappen()
    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test("is deleted even if its client's token has expired", async () => {
    const { node, requestLock } = await startWithLeases()
    const client = connectTo(node)

    await client.call('Auth/UserAdd', { name: 'root', password: 'root' })
    await client.call('Auth/UserGrantRole', { user: 'root', role: 'root' })
    await client.call('Auth/AuthEnable', {})
    const login = await client.call('Auth/Authenticate', { name: 'root', password: 'root' })
    const { token } = login as { token: string }

    const holder = requestLock(1, token)
    await until(() => holder.responses.length === 1)
    const second = requestLock(2, token)
    await untilCallsWait(node)

    // Without its session, the token is no longer valid.
    node.etcd.member.store.users.sessions.clear()
    second.cancel()

    await until(() => queuedKeys(node).length === 1)
    expect(queuedKeys(node)).toEqual(['L/1'])
  })
})
