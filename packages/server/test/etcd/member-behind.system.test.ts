import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import type { OneNode } from '../fixtures/one-node.ts'
import { startedNode } from '../fixtures/started-node.ts'

// Goal: a revision learned from one member can be read on another that lags. etcd's Go client does this in its software
// transactional memory. Method: a member that gets the missing write only when it asks its leader.

const key = btoa('k')
const written = { kvs: [{ key, value: btoa('new') }] }

/** A member that lacks the second write until a read waits for the leader. `revision` is that of the second write. */
async function startLaggingMember(): Promise<{ node: OneNode; client: EtcdClient; revision: string }> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  await client.call('KV/Put', { key, value: btoa('old') })

  // `replica.read` is the member's linearizable read, which asks the leader and catches up. Here, catching up means
  // applying the second write.
  const { replica } = node
  const read = replica.read.bind(replica)
  replica.read = (context) => {
    node.etcd.member.store.apply(putOf(Buffer.from('k'), Buffer.from('new')))
    read(context)
  }

  return { node, client, revision: String(node.etcd.member.store.revision + 1) }
}

test('a serializable range of a revision that the member lacks waits for it', async () => {
  const { client, revision } = await startLaggingMember()
  expect(await client.call('KV/Range', { key, revision, serializable: true })).toMatchObject(written)
})

test('a transaction that reads a missing revision waits for it, at any depth', async () => {
  const { client, revision } = await startLaggingMember()
  const inner = { success: [{ requestRange: { key, revision, serializable: true } }] }

  expect(await client.call('KV/Txn', { success: [{ requestTxn: inner }] })).toMatchObject({
    responses: [{ responseTxn: { responses: [{ responseRange: written }] } }],
  })
})

test('a streamed range of a missing revision waits for it', async () => {
  const { client, revision } = await startLaggingMember()
  const stream = client.stream('KV/RangeStream')

  stream.send({ key, revision, serializable: true })
  expect(await stream.next()).toMatchObject({ rangeResponse: written })
})

test('a range without a revision does not ask the leader, and one of a revision that no member has is refused', async () => {
  const { client, node } = await startLaggingMember()
  const request = { key, serializable: true }

  // Without a revision, the member does not ask the leader, and so still has the old value.
  expect(await client.call('KV/Range', request)).toMatchObject({
    kvs: [{ value: btoa('old') }],
  })

  // The request is nine revisions ahead, but asking the leader brings only one more.
  const future = await client.call('KV/Range', { ...request, revision: String(node.etcd.member.store.revision + 9) })
  expect(future).toMatchObject({
    error: { code: grpcCodes.outOfRange, message: 'etcdserver: mvcc: required revision is a future revision' },
  })
})
