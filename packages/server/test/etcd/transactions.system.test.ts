import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import type { Json } from '../conformance/transcript.ts'
import { RealNode } from '../fixtures/real-node.ts'

// Goal: edge cases of transactions and compactions behave as in etcd. The recordings of a real etcd in ../conformance
// do not cover them. Method: the rules in etcd's sources (v3rpc/key.go, txn/txn.go, mvcc/kvstore.go), tested on a
// member. An empty store has revision 1, and each transaction that writes adds one.

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const put = (key: string): Json => ({ requestPut: { key: base64(key), value: base64('v') } })
const remove = (key: string, end = ''): Json => ({ requestDeleteRange: { key: base64(key), rangeEnd: base64(end) } })
const nested = (...success: Json[]): Json => ({ requestTxn: { success } })
const compacted = {
  error: { code: grpcCodes.outOfRange, message: 'etcdserver: mvcc: required revision has been compacted' },
}

test('the same transactions are accepted and refused as in etcd', async () => {
  const node = await new RealNode().start()
  onTestFinished(() => node.stop())
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())

  const txn = async (...success: Json[]): Promise<unknown> => client.call('KV/Txn', { success })
  const getKey = async (): Promise<unknown> => client.call('KV/Range', { key: base64('k') })
  const readAtNegativeRevision = { requestRange: { key: base64('k'), revision: '-1' } }

  // Before the first compaction, a negative revision may be read, and revision 0 may be compacted.
  expect(await txn(put('k'), readAtNegativeRevision)).toMatchObject({ succeeded: true })
  expect(await client.call('KV/Compact', { revision: '0' })).toMatchObject({ header: { revision: '2' } })

  // A put may overlap an open-ended deletion (its end is '\0'), or a deletion in another nested transaction.
  expect(await txn(remove('a', '\0'), put('k'))).toMatchObject({ succeeded: true, header: { revision: '3' } })
  expect(await getKey()).toMatchObject({ kvs: [{ createRevision: '3', version: '1' }] })

  expect(await txn(nested(put('k')), nested(remove('k')))).toMatchObject({ succeeded: true, header: { revision: '4' } })
  expect(await getKey()).not.toHaveProperty('kvs')

  // After a compaction, revision 0 and the negative revision are refused, and the refused transaction writes nothing.
  expect(await client.call('KV/Compact', { revision: '2' })).toMatchObject({ header: { revision: '4' } })
  expect(await client.call('KV/Compact', { revision: '0' })).toMatchObject(compacted)
  expect(await txn(put('k'), readAtNegativeRevision)).toMatchObject(compacted)
  expect(await getKey()).not.toHaveProperty('kvs')
})
