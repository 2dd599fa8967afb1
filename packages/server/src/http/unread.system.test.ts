import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import type { OneNode } from '../../test/fixtures/one-node.ts'
import { httpLimitHits, startedNode } from '../../test/fixtures/started-node.ts'

// Goal: unread responses stay within the memory budget and never crash the member. Method: real connections that
// request megabytes and read nothing, and small limits.

/** Asks for three megabytes on each connection, `times` times, and reads nothing. */
async function unreadAnswers(node: OneNode, connections: number, times: number): Promise<Socket[]> {
  const value = Buffer.alloc(1_000_000, 'v').toString('base64')
  for (const key of ['YQ==', 'Yg==', 'Yw==']) {
    await askHttp(node.port, 'POST', '/v3/kv/put', JSON.stringify({ key, value }))
  }
  const body = '{"key":"YQ==","range_end":"ZA=="}'
  const head = `POST /v3/kv/range HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n`
  return Array.from({ length: connections }, () => {
    const socket = connect(node.port, '127.0.0.1')
    socket.on('error', () => undefined).pause()
    socket.write(`${head}${body}`.repeat(times))
    return socket
  })
}

test('pitfall W10: unread responses take bounded memory, and are dropped when a reading client needs it', async () => {
  const node = await startedNode({}, {}, { totalBytesMax: 5_000_000, stallTimeoutMs: 1200 })
  const sockets = await unreadAnswers(node, 3, 50)
  await expect.poll(() => httpLimitHits(node)['http_answers_bytes'], { timeout: 10_000 }).toBeGreaterThan(0)
  expect(node.budget.usedBytes).toBeLessThan(8_100_000)
  const answer = await askHttp(node.port, 'POST', '/v3/kv/range', '{"key":"YQ==","range_end":"ZA=="}')
  expect(JSON.parse(answer.text).kvs).toHaveLength(3)
  for (const socket of sockets) socket.destroy()
  await expect.poll(() => node.budget.usedBytes).toBe(0)
})

test('pitfall W10: pipelined requests are answered one at a time', async () => {
  const node = await startedNode()
  const [socket] = await unreadAnswers(node, 1, 50)
  const answered = (): number => node.web.gateway.called.find(({ path }) => path.endsWith('Range'))?.handled[0] ?? 0
  for (let before = -1; before < answered() || before === 0;) {
    before = answered()
    await sleep(100)
  }
  // Each response has four megabytes, and the kernel buffers a few of them.
  expect(answered()).toBeLessThan(10)
  expect(httpLimitHits(node)).toEqual({})
  socket?.destroy()
})

test('pitfall W10: a client that reads none of its response times out', async () => {
  const node = await startedNode({}, { stallTimeoutMs: 300 })
  const [socket] = await unreadAnswers(node, 1, 10)
  await expect.poll(() => httpLimitHits(node)).toEqual({ http_stall_timeout: 1 })
  socket?.destroy()
})
