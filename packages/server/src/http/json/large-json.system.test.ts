import { connect } from 'node:http2'
import { createInterface } from 'node:readline'
import { request } from 'node:http'
import type { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// The gateway streams JSON responses that are larger than its memory budget, over both versions of HTTP.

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
  const memoryBudget = { totalBytesMax: 100_000 }
  const node = await startedNode({}, {}, memoryBudget)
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

  // The watch still works after its large message.
  await ask('/v3/kv/put', { key: btoa('k') })
  expect(await next(watch)).toHaveProperty('result.events.length', 1)
  await expect.poll(() => node.budget.usedBytes).toBe(0)
})
