import { connect } from 'node:http2'
import { createInterface } from 'node:readline'
import { request } from 'node:http'
import type { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { present } from 'synod/internal/core'
import { putOf } from 'synod/internal/store'
import type { KeyValue } from 'synod/internal/store'
import { ProtoWriter, writeRangeResult, writeTxnResult } from 'synod/internal/wire'
import { gatewayRoutes } from '../etcd/rpcs.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { joinedJson } from './joined-json.ts'
import { JsonWriter } from './json-writer.ts'
import { jsonPieces, readAsJson } from './proto-to-json.ts'

// Goal: JSON responses of any size are streamed. Method: responses of many pieces, over both versions of HTTP.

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

async function postHttp1(port: number, path: string, body: object): Promise<Readable> {
  return new Promise((resolve, reject) => {
    const posted = request({ host: '127.0.0.1', port, method: 'POST', path }, resolve).on('error', reject)
    onTestFinished(() => void posted.destroy())
    posted.end(JSON.stringify(body))
  })
}

async function postHttp2(port: number, path: string, body: object): Promise<Readable> {
  const session = connect(`http://127.0.0.1:${port}`)
  onTestFinished(() => session.destroy())
  return session.request({ ':method': 'POST', ':path': path }).end(JSON.stringify(body))
}

test.each([
  { version: 'HTTP/1.1', post: postHttp1 },
  { version: 'HTTP/2', post: postHttp2 },
])('ranges, transactions, deletions and watch events are streamed over $version', async ({ post }) => {
  // The memory budget is smaller than one response.
  const node = await startedNode({}, {}, { totalBytesMax: 100_000 })
  const total = 1200
  for (let i = 0; i < total; i++) node.etcd.member.store.apply(putOf(Buffer.from(`k${i}`), Buffer.alloc(300, i)))

  const linesOf = async (path: string, body: object): Promise<AsyncIterator<string>> => {
    const lines = createInterface({ input: await post(node.port, path, body) })
    // The watch is still open when the test closes its connection.
    lines.on('error', () => lines.close())
    return lines[Symbol.asyncIterator]()
  }
  const next = async (lines: AsyncIterator<string>): Promise<unknown> => JSON.parse((await lines.next()).value)
  const ask = async (path: string, body: object): Promise<unknown> => next(await linesOf(path, body))
  const keys = { key: btoa('k'), range_end: btoa('l') }

  const [range, txn] = await Promise.all([
    ask('/v3/kv/range', keys),
    ask('/v3/kv/txn', { success: [{ request_range: keys }] }),
  ])
  expect(range).toHaveProperty('kvs.length', total)
  expect(txn).toHaveProperty('responses.0.response_range.kvs.length', total)

  const watch = await linesOf('/v3/watch', { create_request: { ...keys, prev_kv: true } })
  expect(await next(watch)).toHaveProperty('result.created', true)
  expect(await ask('/v3/kv/deleterange', { ...keys, prev_kv: true })).toHaveProperty('prev_kvs.length', total)
  expect(await next(watch)).toHaveProperty('result.events.length', total)

  await ask('/v3/kv/put', { key: btoa('k') })
  expect(await next(watch)).toHaveProperty('result.events.length', 1)
  await expect.poll(() => node.budget.usedBytes).toBe(0)
})

test('a large tail is joined over several ticks, and the message may be reused at once', async () => {
  // The gateway gets a protobuf response in two parts: a "message", whose buffer is reused for the next response, and a
  // "tail" of further buffers. Here the message is `count`, and the tail has five large key-value pairs.
  const { response } = present(gatewayRoutes.get('/v3/kv/range'), 'the gateway has ranges')

  const kv = {
    key: Buffer.from('k'),
    value: Buffer.alloc(2 ** 20, 7),
    createRevision: 1,
    modRevision: 1,
    version: 1,
    lease: 0n,
  }
  const out = new ProtoWriter()
  writeRangeResult(out, { kvs: [kv], more: false, count: 0 })
  const tail = Array.from({ length: 5 }, () => out.finish())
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
  expect(written.join('') === expected).toBe(true)
})
