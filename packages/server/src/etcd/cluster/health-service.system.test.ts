import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Checks gRPC's standard health service on one member, whose replica reports what the test decides.

async function connectedNode(): Promise<{ node: OneNode; client: EtcdClient }> {
  const node = await startedNode({ electionTimeout: 50, heartbeatInterval: 10 })
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return { node, client }
}

test('List has one status, for the whole server', async () => {
  const { client } = await connectedNode()
  expect(await client.call('Health/List', {})).toMatchObject({ statuses: [{ value: { status: 'SERVING' } }] })
})

test('Watch refuses a malformed request', async () => {
  const { client } = await connectedNode()
  // Field 1 announces 5 bytes, and has none.
  const truncatedRequest = Uint8Array.of(0x0a, 5)
  expect(await client.codeOf('/grpc.health.v1.Health/Watch', truncatedRequest)).toBe(grpcCodes.internal)
})

test('Watch reports each change once, and ends when the member stops', async () => {
  const { node, client } = await connectedNode()
  // `leaderPresence` tracks whether this member has a leader. Its timer updates the Watch streams, its `watchers`.
  const { leader: leaderPresence } = node.etcd
  // Start that timer, after stopping it in case it is running already.
  leaderPresence.stop()
  leaderPresence.start()
  onTestFinished(() => leaderPresence.stop())

  // One stream watches the whole server, and the other a service that does not exist.
  const whole = client.stream('Health/Watch')
  const other = client.stream('Health/Watch')
  whole.send({})
  whole.closeSend()
  other.send({ service: 'other' })
  expect(await whole.next()).toEqual({ status: 'SERVING' })
  expect(await other.next()).toEqual({ status: 'SERVICE_UNKNOWN' })

  // A cancelled stream is forgotten.
  other.cancel()
  await expect.poll(() => leaderPresence.watchers.size, { timeout: 20_000 }).toBe(1)

  node.replica.problem = 'the disk does not respond'
  expect(await whole.next()).toEqual({ status: 'NOT_SERVING' })

  // A member does this when it stops.
  leaderPresence.stop()
  expect(await whole.next()).toMatchObject({ code: grpcCodes.unavailable })
})
