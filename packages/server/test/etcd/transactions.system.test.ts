import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import type { Json } from '../conformance/transcript.ts'
import { RealNode } from '../fixtures/real-node.ts'

// Goal: edge cases of transactions and compactions that the transcripts do not cover behave as in etcd. Method: the
// rules in etcd's sources (v3rpc/key.go, txn/txn.go, mvcc/kvstore.go), tested on a member.

const bytes = (text: string): string => Buffer.from(text).toString('base64')
const put = (key: string): Json => ({ requestPut: { key: bytes(key), value: bytes('v') } })
const remove = (key: string, end = ''): Json => ({ requestDeleteRange: { key: bytes(key), rangeEnd: bytes(end) } })
const nested = (...success: Json[]): Json => ({ requestTxn: { success } })
const compacted = { error: { code: 11, message: 'etcdserver: mvcc: required revision has been compacted' } }

test('the same transactions are accepted and refused as in etcd', async () => {
  const node = await new RealNode().start()
  onTestFinished(() => node.stop())
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const txn = async (...success: Json[]): Promise<unknown> => client.call('KV/Txn', { success })
  const found = async (): Promise<unknown> => client.call('KV/Range', { key: bytes('k') })
  const reading = { requestRange: { key: bytes('k'), revision: '-1' } }

  expect(await txn(put('k'), reading)).toMatchObject({ succeeded: true })
  expect(await client.call('KV/Compact', { revision: '0' })).toMatchObject({ header: { revision: '2' } })
  expect(await txn(remove('a', '\0'), put('k'))).toMatchObject({ succeeded: true, header: { revision: '3' } })
  expect(await found()).toMatchObject({ kvs: [{ createRevision: '3', version: '1' }] })
  expect(await txn(nested(put('k')), nested(remove('k')))).toMatchObject({ succeeded: true, header: { revision: '4' } })
  expect(await found()).not.toHaveProperty('kvs')

  expect(await client.call('KV/Compact', { revision: '2' })).toMatchObject({ header: { revision: '4' } })
  expect(await client.call('KV/Compact', { revision: '0' })).toMatchObject(compacted)
  expect(await txn(put('k'), reading)).toMatchObject(compacted)
  expect(await found()).not.toHaveProperty('kvs')
})
