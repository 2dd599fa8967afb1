import { readTxnWithin, TooMany } from 'synod/internal/wire'
import { expect, onTestFinished, test } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { EtcdClient } from '../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../test/fixtures/grpc-codes.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { startDefaults } from './start-settings.ts'
import { decodeTxn } from './decoding-limits.ts'
import { JsonReader } from '../http/json/json-text.ts'
import { encode } from '../proto/codec.ts'
import { rpcAt } from '../etcd/rpcs.ts'

// Goal: decoders stop at a limit, before a request fills the heap. Method: each request that is too long has a
// malformed end, which a decoder would report if it got that far. In JSON, that end is a `!`.
//
// The limits are on the operations in one list of a transaction (`--max-txn-ops`), on the length of any other list, and
// on the total number of operations or JSON values in a request. The totals normally depend on the size of the heap.

const txnPath = '/etcdserverpb.KV/Txn'
/** A list may have 1024 elements, and a message as many fields. */
const tooMany = 1025

const times = <Item>(length: number, item: Item): Item[] => Array.from({ length }, () => item)
/** Appends a field with the invalid tag 0. */
const withBadEnd = (message: Uint8Array): Uint8Array => Buffer.concat([message, Buffer.of(0)])
/** A transaction with `outer` nested transactions of `inner` operations each. */
const nested = (outer: number, inner: number): Uint8Array =>
  encode('TxnRequest', { success: times(outer, { requestTxn: { failure: times(inner, {}) } }) })

test.for(['compare', 'success', 'failure'] as const)('decoding stops at the limit in the list %s', (list) => {
  const defaultMaxTxnOps = 128
  const length = defaultMaxTxnOps + 1
  const message = encode('TxnRequest', { [list]: times(length, {}) })

  expect(decodeTxn({ maxTxnOps: length }, message)[list]).toHaveLength(length)
  expect(() => decodeTxn(startDefaults, withBadEnd(message))).toThrow(TooMany)
  // A request is also decoded to summarize it, and that must stop as well.
  expect(rpcAt(txnPath).summarize(startDefaults, withBadEnd(message))).toEqual({ fields: { tooLarge: true } })
})

test('nested transactions count toward both limits', () => {
  const outer = 4
  const inner = 4
  const message = nested(outer, inner)
  // --max-txn-ops counts the outer list plus one inner list. The total counts every operation.
  const maxTxnOps = outer + inner
  const total = outer + outer * inner

  expect(readTxnWithin(message, maxTxnOps, total).success).toHaveLength(outer)
  expect(() => readTxnWithin(message, maxTxnOps - 1, total)).toThrow('exceeds --max-txn-ops')
  expect(() => readTxnWithin(message, maxTxnOps, total - 1)).toThrow(`allows ${total - 1} operations`)
})

test('each message of a JSON stream has its own limit on values', () => {
  // Each array has three values, including itself. The object has more, before its malformed end `!`.
  const text = new JsonReader('[1,2] [1,2] {"a":1,"b":[1,!', { arrayLengthMax: 2, valuesMax: 3 })

  expect(text.next()?.kind).toBe('array')
  expect(text.next()?.kind).toBe('array')
  expect(() => text.next()).toThrow('allows 3 JSON values')
})

test('long lists are rejected over gRPC, in calls and in streams', async () => {
  const { port } = await startedNode()
  const client = new EtcdClient(port)
  onTestFinished(() => client.close())

  // Two Protobuf fields, in hexadecimal.
  const zeroInField4 = '2000'
  const noBytesInField1 = '0a00'
  const repeated = (field: string): Buffer => Buffer.from(field.repeat(tooMany), 'hex')
  const tooLong = [
    // Too many unknown fields.
    [txnPath, repeated(zeroInField4)],
    // 100 outer and 100 inner operations exceed the default --max-txn-ops of 128.
    [txnPath, nested(100, 100)],
    // Too many peer URLs.
    ['/etcdserverpb.Cluster/MemberAdd', repeated(noBytesInField1)],
    // The key, which is a single field, is given too often.
    ['/etcdserverpb.KV/Put', repeated(noBytesInField1)],
    ['/etcdserverpb.Watch/Watch', encode('WatchRequest', { createRequest: { filters: times(tooMany, 1) } })],
  ] as const
  for (const [path, message] of tooLong)
    expect(await client.codeOf(path, withBadEnd(message))).toBe(grpcCodes.invalidArgument)
})

test('long lists are rejected over JSON, in calls and in streams', async () => {
  const { port } = await startedNode()

  expect(await askHttp(port, 'POST', '/v3/kv/txn', `{"success":[${'{},'.repeat(tooMany)}!`)).toMatchObject({
    text: expect.stringContaining('too many operations in txn request'),
    headers: { 'synod-outcome': 'rejected' },
  })

  // The 3,000 empty requests before the long list must not count toward its limit.
  const watch = `${'{}'.repeat(3000)}{"create_request":{"filters":[${'0,'.repeat(tooMany)}!`
  expect((await askHttp(port, 'POST', '/v3/watch', watch)).text).toContain('has more than 1024 elements')
})
