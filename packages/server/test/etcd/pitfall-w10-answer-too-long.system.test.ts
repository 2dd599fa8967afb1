import { afterAll, beforeAll, expect, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { OneNode } from '../fixtures/one-node.ts'
import type { Json } from '../conformance/transcript.ts'

// Goal: a request whose response would be too large is refused, and no member crashes. Method: transactions that read
// the same large values many times.

/** The most bytes that a response may have: 248 MiB. */
const responseBytesMax = 260_046_848

/** The range from "a" up to "c". It has two values of 1.4 MB, so 120 reads of it return 336 MB. */
const range = { key: btoa('a'), rangeEnd: btoa('c') }
const manyRanges = ({ serializable }: { serializable: boolean }): Json[] =>
  Array.from({ length: 120 }, () => ({ requestRange: { ...range, serializable } }))
const tooLong = (code: number): object => ({
  code,
  message: expect.stringMatching(`^grpc: trying to send message larger than max \\(\\d+ vs. ${responseBytesMax}\\)`),
})

let node: OneNode
let client: EtcdClient

beforeAll(async () => {
  node = await new OneNode().start()
  client = new EtcdClient(node.port)
  const value = Buffer.alloc(1_400_000).toString('base64')
  for (const key of [btoa('a'), btoa('b')]) await client.call('KV/Put', { key, value })
})

afterAll(async () => {
  client.close()
  await node.stop()
})

test('pitfall W10: a read whose response is too large is refused', async () => {
  const response = await client.call('KV/Txn', { success: manyRanges({ serializable: true }) })

  expect(response).toEqual({ error: tooLong(grpcCodes.resourceExhausted) })
})

test('pitfall W10: a write whose response is too large is applied, and fails with a code that does not imply rejection', async () => {
  const put = { requestPut: { key: btoa('z'), value: btoa('z') } }

  const response = await client.call('KV/Txn', { success: [put, ...manyRanges({ serializable: false })] })

  expect(response).toEqual({ error: tooLong(grpcCodes.internal) })
  expect(await client.call('KV/Range', { key: btoa('z') })).toMatchObject({ count: '1' })
})
