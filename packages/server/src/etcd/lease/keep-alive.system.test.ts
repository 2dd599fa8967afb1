import { expect, onTestFinished, test } from 'vitest'
import { Unknown } from 'synod/internal/core'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import type { EtcdStream } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: a lease stays active as long as its owner renews it on a stream. Method: a third-party client, and a member whose
// replica can be made to fail.

/** Starts a node, and opens a keep-alive stream to it. */
async function openKeepAlive(): Promise<{ node: OneNode; client: EtcdClient; stream: EtcdStream }> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return { node, client, stream: client.stream('Lease/LeaseKeepAlive') }
}

test('concurrent requests get their responses in order, and then the stream ends', async () => {
  const { client, stream } = await openKeepAlive()
  // More requests than the 1,000 at which the server pauses the stream. Only every hundredth lease exists.
  const ids = Array.from({ length: 1500 }, (_, i) => String(i + 1))
  const isGranted = (ID: string): boolean => ID.endsWith('00')
  await Promise.all(ids.filter(isGranted).map(async (ID) => client.call('Lease/LeaseGrant', { ID, TTL: 60 })))

  for (const ID of ids) stream.send({ ID })
  stream.closeSend()

  for (const ID of ids) {
    const { header, ...answer } = (await stream.next()) as Record<string, unknown>
    expect(header).toBeDefined()
    // For an unknown lease, the TTL is 0, which this client leaves out.
    expect(answer).toEqual(isGranted(ID) ? { ID, TTL: '60' } : { ID })
  }
  expect(await stream.next()).toEqual(new Ended(grpcCodes.ok, ''))
})

test('pitfall G5: an unconfirmed leader renews no lease', async () => {
  const { node, client, stream } = await openKeepAlive()
  await client.call('Lease/LeaseGrant', { ID: '1', TTL: 60 })
  stream.send({ ID: '1' })
  expect(await stream.next()).toMatchObject({ TTL: '60' })

  // From now on, the member's requests to the cluster time out, so it cannot confirm that it still leads.
  node.replica.failure = new Unknown('no majority answers', { code: 'timeout' })
  stream.send({ ID: '1' })

  expect(await stream.next()).toEqual(new Ended(grpcCodes.unavailable, 'etcdserver: request timed out'))
})

test('a malformed message ends only its own stream', async () => {
  const { node, client, stream: otherStream } = await openKeepAlive()
  await client.call('Lease/LeaseGrant', { ID: '1', TTL: 60 })

  // The tag of field 1, without its value.
  const truncatedRequest = Uint8Array.of(0x08)
  const answer = await client.raw('/etcdserverpb.Lease/LeaseKeepAlive', truncatedRequest)

  expect(answer).toMatchObject({
    error: { code: grpcCodes.internal, message: expect.stringContaining('error unmarshalling') },
  })
  // It is the client's mistake, so the member logs no warning.
  expect(node.complaints).toEqual([])

  // The stream that was already open on the same connection still renews.
  otherStream.send({ ID: '1' })
  expect(await otherStream.next()).toMatchObject({ ID: '1', TTL: '60' })
})
