import { afterAll, beforeAll, expect, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { OneNode } from '../fixtures/one-node.ts'
import type { Json } from '../conformance/transcript.ts'

// Goal: a request whose response would be too large is refused, and no member crashes. Method: transactions that read
// the same large values many times.

let node: OneNode
let client: EtcdClient
afterAll(async () => {
  client.close()
  await node.stop()
})

/** The most bytes that a response may have. */
const responseBytesMax = 260_046_848

const range = { key: 'YQ==', rangeEnd: 'Yw==' }
const manyRanges = (serializable: boolean): Json[] =>
  Array.from({ length: 120 }, () => ({ requestRange: { ...range, serializable } }))
const tooLong = (code: number): object => ({
  code,
  message: expect.stringMatching(`^grpc: trying to send message larger than max \\(\\d+ vs. ${responseBytesMax}\\)`),
})

beforeAll(async () => {
  node = await new OneNode().start()
  client = new EtcdClient(node.port)
  const value = Buffer.alloc(1_400_000).toString('base64')
  for (const key of ['YQ==', 'Yg==']) await client.call('KV/Put', { key, value })
})

test('pitfall W10: a read whose response is too large is refused', async () => {
  const response = await client.call('KV/Txn', { success: manyRanges(true) })

  expect(response).toEqual({ error: tooLong(grpcCodes.resourceExhausted) })
})

test('pitfall W10: a write whose response is too large is applied, and fails with a code that does not imply rejection', async () => {
  const put = { requestPut: { key: 'eg==', value: 'eg==' } }

  const response = await client.call('KV/Txn', { success: [put, ...manyRanges(false)] })

  expect(response).toEqual({ error: tooLong(grpcCodes.internal) })
  expect(await client.call('KV/Range', { key: 'eg==' })).toMatchObject({ count: '1' })
})
