import { describe, expect, test } from 'vitest'
import { grpcCodes } from '../../fixtures/grpc-codes.ts'
import {
  connectTo,
  grantLease,
  ignoredOutcome,
  lock,
  queuedKeys,
  releaseOfLease1,
  untilCallsWait,
} from '../../fixtures/locks/lock-queue.ts'
import { startedNode } from '../../fixtures/started-node.ts'
import { until } from '../../fixtures/until.ts'

// Goal: a client whose lease ends, or that gives up, gets no lock and leaves no key in the queue. Method: a third-party
// client over real connections. Each client that wants the lock `L` adds the key `L/LEASE` to a queue, and the client
// with the oldest key holds the lock. An election works the same way.
//
// `lock` has the name `L` for a request. `untilCallsWait` returns once a call is waiting for its turn in the queue.

describe('pitfall G4: an expired lease holds nothing', () => {
  test.each([
    { call: 'Lock/Lock', message: 'mutex: session is expired' },
    { call: 'Election/Campaign', message: 'election: not leader' },
  ])('a waiting $call fails at once', async ({ call, message }) => {
    const node = await startedNode()
    const client = connectTo(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call(call, { ...lock, lease: '1' })
    const second = client.call(call, { ...lock, lease: '2' })
    await untilCallsWait(node)

    await client.call('Lease/LeaseRevoke', { ID: '2' })

    expect(await second).toEqual({ error: { code: grpcCodes.unknown, message } })
    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test('the lease is checked after the wait, with a linearizable read', async () => {
    const node = await startedNode()
    const client = connectTo(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call('Lock/Lock', { ...lock, lease: '1' })
    const second = client.call('Lock/Lock', { ...lock, lease: '2' })
    await untilCallsWait(node)

    // This member learns of the expiry only when it catches up for a read: its next read first revokes lease 2.
    const { replica } = node
    const read = replica.read.bind(replica)
    replica.read = (context) => {
      replica.read = read
      node.etcd.member.submit({ type: 'leaseRevoke', id: 2n }, ignoredOutcome)
      read(context)
    }

    // Delete the key `L/1`, which ends the second client's wait. Without that read, it would now get the lock.
    node.etcd.member.submit(releaseOfLease1, ignoredOutcome)

    expect(await second).toEqual({ error: { code: grpcCodes.unknown, message: 'mutex: session is expired' } })
  })
})

describe('a client that gives up', () => {
  test.each(['Lock/Lock', 'Election/Campaign'])('%s: no key is left', async (call) => {
    const node = await startedNode()
    const client = connectTo(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call(call, { ...lock, lease: '1' })

    const noMetadata = {}
    const timeoutMs = 50
    expect(await client.call(call, { ...lock, lease: '2' }, noMetadata, timeoutMs)).toMatchObject({
      error: { code: grpcCodes.deadlineExceeded },
    })

    await until(() => queuedKeys(node).length === 1)
    expect(queuedKeys(node)).toEqual(['L/1'])
    // The server has also stopped waiting on the client's behalf.
    expect(node.etcd.watches.waiting.size).toBe(0)
  })

  test('over HTTP: no key is left', async () => {
    const node = await startedNode()
    const client = connectTo(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call('Lock/Lock', { ...lock, lease: '1' })

    const abort = new AbortController()
    const body = JSON.stringify({ ...lock, lease: 2 })
    const response = fetch(`${node.url}/v3/lock/lock`, { method: 'POST', body, signal: abort.signal })
    await untilCallsWait(node)

    abort.abort()

    await expect(response).rejects.toThrow('aborted')
    await until(() => queuedKeys(node).length === 1)
  })
})
