import { afterAll, beforeAll, expect, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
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

const range = { key: 'YQ==', rangeEnd: 'Yw==' }
const asked = (serializable: boolean): Json[] =>
  Array.from({ length: 120 }, () => ({ requestRange: { ...range, serializable } }))
const tooLong = (bytesMax: number, code = 8): object => ({
  code,
  message: expect.stringMatching(`^grpc: trying to send message larger than max \\(\\d+ vs. ${bytesMax}\\)`),
})

beforeAll(async () => {
  node = await new OneNode().start()
  client = new EtcdClient(node.port)
  const value = Buffer.alloc(1_400_000).toString('base64')
  for (const key of ['YQ==', 'Yg==']) await client.call('KV/Put', { key, value })
})

test('pitfall W10: a read whose response is too large is refused', async () => {
  expect(await client.call('KV/Txn', { success: asked(true) })).toEqual({ error: tooLong(260_046_848) })
})

test('pitfall W10: a write whose response is too large is applied, and fails with a code that does not imply rejection', async () => {
  const put = { requestPut: { key: 'eg==', value: 'eg==' } }
  expect(await client.call('KV/Txn', { success: [put, ...asked(false)] })).toEqual({
    error: tooLong(260_046_848, 13),
  })
  expect(await client.call('KV/Range', { key: 'eg==' })).toMatchObject({ count: '1' })
})
