import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import type { Json } from '../conformance/transcript.ts'
import { RealNode } from '../fixtures/real-node.ts'

// Goal: edge cases of transactions and compactions behave as in etcd. The recordings of a real etcd in ../conformance
// do not cover them. Method: the rules in etcd's sources (v3rpc/key.go, txn/txn.go, mvcc/kvstore.go), tested on a
// member. An empty store has revision 1, and each transaction that writes adds one.

const put = (key: string): Json => ({ requestPut: { key: btoa(key), value: btoa('v') } })
const remove = (key: string, end = ''): Json => ({ requestDeleteRange: { key: btoa(key), rangeEnd: btoa(end) } })
const nested = (...success: Json[]): Json => ({ requestTxn: { success } })
const compacted = {
  error: { code: grpcCodes.outOfRange, message: 'etcdserver: mvcc: required revision has been compacted' },
}

const readAtNegativeRevision = { requestRange: { key: btoa('k'), revision: '-1' } }

/** Starts a member, and returns the calls that the tests make. */
async function startMember() {
  const node = await new RealNode().start()
  onTestFinished(() => node.stop())
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())

  return {
    txn: async (...success: Json[]): Promise<Json> => client.call('KV/Txn', { success }),
    get: async (key: string): Promise<Json> => client.call('KV/Range', { key: btoa(key) }),
    compact: async (revision: string): Promise<Json> => client.call('KV/Compact', { revision }),
  }
}

test('a negative revision may be read, and revision 0 may be compacted, only until a real compaction', async () => {
  const { txn, get, compact } = await startMember()

  expect(await txn(put('k'), readAtNegativeRevision)).toMatchObject({ succeeded: true })
  expect(await compact('0')).toMatchObject({ header: { revision: '2' } })

  // The response's header has the current revision, not the compacted one.
  await txn(remove('k'))
  expect(await compact('2')).toMatchObject({ header: { revision: '3' } })

  expect(await compact('0')).toMatchObject(compacted)
  expect(await txn(put('k'), readAtNegativeRevision)).toMatchObject(compacted)
  // The refused transaction has written nothing.
  expect(await get('k')).not.toHaveProperty('kvs')
})

test('a put may overlap an open-ended deletion, or a deletion in another nested transaction', async () => {
  const { txn, get } = await startMember()
  await txn(put('k'))

  // The range end '\0' selects all keys from 'a' on. So the key is deleted, and then created anew.
  expect(await txn(remove('a', '\0'), put('k'))).toMatchObject({ succeeded: true, header: { revision: '3' } })
  expect(await get('k')).toMatchObject({ kvs: [{ createRevision: '3', version: '1' }] })

  expect(await txn(nested(put('k')), nested(remove('k')))).toMatchObject({ succeeded: true, header: { revision: '4' } })
  expect(await get('k')).not.toHaveProperty('kvs')
})
