import { describe, expect, test, vi } from 'vitest'
import { grpcCodes } from '../../fixtures/grpc-codes.ts'
import {
  connectTo,
  ignoredOutcome,
  letEffectsHappen,
  lock,
  queuedKeys,
  releaseOfLease1,
  startWithLeases,
  untilCallsWait,
} from '../../fixtures/locks/lock-queue.ts'
import { until } from '../../fixtures/until.ts'

// Goal: the key of a cancelled call for a lock stays if its client may still rely on it. Each call for the lock `L`
// adds the key `L/LEASE` to a queue, and the oldest key holds the lock. Method: a member with leases 1 and 2.
// `requestLock(lease)` calls its handler directly, and returns a cancellable call that records its `responses`.

describe('the key of a cancelled call', () => {
  test.each(['Lock/Lock', 'Election/Campaign'])('stays if another member has granted %s with it', async (call) => {
    const { node, requestLock } = await startWithLeases()
    const client = connectTo(node)
    // Lease 1 holds the lock, and lease 2 waits for it.
    requestLock(1)
    const older = requestLock(2)
    await untilCallsWait(node)

    // Cancel the waiting call, but hold back the operation that withdraws its key, as if its member were frozen.
    const submit = vi.spyOn(node.etcd.member, 'submit').mockImplementationOnce(() => {})
    older.cancel()
    const [withdrawal] = submit.mock.calls
    if (withdrawal === undefined) throw new Error('the member withdraws the key')

    // The lock is released. The client asks again with lease 2, as it would at another member, and gets the lock.
    await client.call('Lock/Unlock', { key: btoa('L/1') })
    expect(await client.call(call, { ...lock, lease: '2' })).toHaveProperty('header')

    // Only now does the withdrawal reach the log. It must not delete the key that holds the lock.
    node.etcd.member.submit(...withdrawal)
    await letEffectsHappen()

    expect(queuedKeys(node)).toEqual(['L/2'])
  })

  test('stays if an earlier call with the same lease holds the lock', async () => {
    const { node, requestLock } = await startWithLeases()
    const first = requestLock(1)
    await until(() => first.responses.length === 1)

    requestLock(1).cancel()
    await letEffectsHappen()

    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test('stays for a newer call with the same lease', async () => {
    const { node, requestLock } = await startWithLeases()
    const holder = requestLock(1)
    await until(() => holder.responses.length === 1)
    const older = requestLock(2)
    const newer = requestLock(2)
    await untilCallsWait(node, 2)

    older.cancel()
    node.etcd.member.submit(releaseOfLease1, ignoredOutcome)

    await until(() => newer.responses.length === 1)
    expect(newer.responses).toEqual(['locked'])
    expect(queuedKeys(node)).toEqual(['L/2'])
  })

  test('stays when the member stops, so the client keeps its position on another member', async () => {
    const { node, requestLock } = await startWithLeases()
    const holder = requestLock(1)
    await until(() => holder.responses.length === 1)
    const second = requestLock(2)
    await untilCallsWait(node)

    // This is the step of a shutdown that ends the waiting calls.
    node.etcd.watches.stop()

    expect(second.responses).toEqual([`${grpcCodes.unavailable} etcdserver: server stopped`])
    expect(queuedKeys(node)).toEqual(['L/1', 'L/2'])
  })
})
