import { expect, test } from 'vitest'
import { present } from 'synod/internal/core'
import type { KeyValue } from 'synod/internal/store'
import { ProtoWriter, writeRangeResult, writeTxnResult } from 'synod/internal/wire'
import { gatewayRoutes } from '../../etcd/rpcs.ts'
import { joinedJson } from './joined-json.ts'
import { JsonWriter } from './json-writer.ts'
import { jsonPieces, readAsJson } from './proto-to-json.ts'

// A large protobuf response is converted to JSON in pieces, so that it neither fills the heap nor blocks the event
// loop. The result must equal that of `readAsJson`, which converts a message all at once.

test('a large message is converted in short pieces to the same text', () => {
  // Many small values of different lengths, and one that needs several pieces by itself.
  const kvs = Array.from({ length: 900 }, (_, i): KeyValue => {
    const value = Buffer.alloc(i === 5 ? 300_001 : i % 200, i)
    return { key: Buffer.from(`k${i}`), value, createRevision: 1, modRevision: i, version: 1, lease: BigInt(i % 2) }
  })
  const range = { type: 'range', revision: 3, kvs, more: true, count: 1000 } as const
  const deletion = { type: 'deleteRange', revision: 4, deleted: 900, prevKvs: kvs } as const
  const nested = { type: 'txn', revision: 4, succeeded: false, responses: [deletion] } as const
  const put = { type: 'put', revision: 4, prevKv: undefined } as const

  const out = new ProtoWriter()
  writeTxnResult(out, { succeeded: true, responses: [range, put, nested] })
  const { response } = present(gatewayRoutes.get('/v3/kv/txn'), 'the gateway has transactions')

  const pieces = [...jsonPieces(response, out.finish())]

  // The texts are compared first, so that a failure does not print a huge difference.
  expect(pieces.join('') === JSON.stringify(readAsJson(response, out.finish()))).toBe(true)
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThanOrEqual(65_536)
})

/** The protobuf bytes of a `RangeResponse` with one key, whose value has a mebibyte. */
function encodedLargePair(): Uint8Array {
  const value = Buffer.alloc(2 ** 20, 7)
  const kv = { key: Buffer.from('k'), value, createRevision: 1, modRevision: 1, version: 1, lease: 0n }
  const out = new ProtoWriter()
  writeRangeResult(out, { kvs: [kv], more: false, count: 0 })
  return out.finish()
}

// A handler gives the gateway its protobuf response in two parts: a "message", whose buffer is reused for the next
// response, and a "tail" of further buffers. `joinedJson` must copy the message at once. It copies the tail behind it
// over several ticks, and only then converts the whole to JSON.
test('a large tail is joined over several ticks, and the message may be reused at once', async () => {
  const { response } = present(gatewayRoutes.get('/v3/kv/range'), 'the gateway has ranges')

  // Here the message is `count`, and the tail has five large key-value pairs.
  const tail = Array.from({ length: 5 }, encodedLargePair)
  // Field 4 of a `RangeResponse`, its count, with the value 5.
  const count = Uint8Array.of(0x20, 5)
  const expected = JSON.stringify(readAsJson(response, Buffer.concat([count, ...tail])))

  const written: string[] = []
  const ended = Promise.withResolvers<void>()
  const writer = new JsonWriter({
    begin: () => ({ write: (text) => written.push(text) > 0, end: () => ended.resolve() }),
    guard: (work) => void work(),
  })

  const queuedBytes = 0
  writer.write(joinedJson(response, count, tail), queuedBytes)
  // Overwrite the message, as its next use would.
  count.fill(0)
  writer.end()

  // The first tick was spent on joining the tail.
  expect(written).toEqual([])
  await ended.promise
  // The texts are compared first, so that a failure does not print a huge difference.
  expect(written.join('') === expected).toBe(true)
})
