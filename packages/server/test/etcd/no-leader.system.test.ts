import { Unknown } from 'synod/internal/core'
import { expect, onTestFinished, test } from 'vitest'
import type { Json } from '../conformance/transcript.ts'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { noLeader, type OneNode } from '../fixtures/one-node.ts'
import { startedNode } from '../fixtures/started-node.ts'

// Goal: a member that cannot reach a leader responds with etcd's errors, and serves only the reads that need none.
// Method: one server with a fake replica. While `replica.failure` is set, every write and every read that needs the
// leader fails with it.

/** Starts a server and a third-party client. Both are stopped after the test. */
async function startWithClient(): Promise<{ node: OneNode; client: EtcdClient }> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return { node, client }
}

const key = btoa('a')
const serializableRange = { key, serializable: true }
const unavailable = (message: string): object => ({ error: { code: grpcCodes.unavailable, message } })

test('without a leader, a write is rejected and a read times out', async () => {
  const { node, client } = await startWithClient()
  node.replica.failure = noLeader

  expect(await client.call('KV/Put', { key })).toEqual(unavailable('etcdserver: no leader'))
  expect(await client.call('KV/Range', { key })).toEqual(unavailable('etcdserver: request timed out'))
})

test('a write whose outcome no member knows times out', async () => {
  const { node, client } = await startWithClient()
  node.replica.failure = new Unknown('no answer in time', { code: 'timeout' })

  expect(await client.call('KV/Put', { key })).toEqual(unavailable('etcdserver: request timed out'))
})

test('a serializable read on a member that has not caught up since its start, and may have no data', async () => {
  const { node, client } = await startWithClient()
  const readInEveryWay = async (): Promise<Json[]> =>
    Promise.all([
      client.call('KV/Range', serializableRange),
      client.call('KV/Txn', { success: [{ requestRange: serializableRange }] }),
      client.call('Maintenance/HashKV', {}),
    ])

  node.replica.failure = noLeader
  for (const response of await readInEveryWay()) expect(response).toHaveProperty('error')

  node.replica.failure = undefined
  for (const response of await readInEveryWay()) expect(response).toHaveProperty('header')

  // Once it has caught up, it needs no leader.
  node.replica.failure = noLeader
  for (const response of await readInEveryWay()) expect(response).toHaveProperty('header')
})

test('a client that requires a leader fails at once without one, and other clients may read local data', async () => {
  const { node, client } = await startWithClient()
  node.replica.leader = undefined

  const requiresLeader = { hasleader: 'true' }
  expect(await client.call('KV/Range', serializableRange, requiresLeader)).toEqual(unavailable('etcdserver: no leader'))
  expect(await client.call('KV/Range', serializableRange)).toHaveProperty('header')
})

test('a member without a leader says so in its status and its health', async () => {
  const { node, client } = await startWithClient()
  node.replica.leader = undefined

  expect(await client.call('Maintenance/Status', {})).toMatchObject({ errors: ['etcdserver: no leader'] })
  expect(await client.call('Health/Check', {})).toEqual({ status: 'NOT_SERVING' })
})
