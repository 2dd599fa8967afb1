import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { OneNode } from '../../test/fixtures/one-node.ts'
import { inSimulatedTime } from '../../test/fixtures/simulated-time.ts'
import { httpLimitHits } from '../../test/fixtures/started-node.ts'
import { until } from '../../test/fixtures/until.ts'

// Goal: unread responses stay within the memory budget and never crash the member. Method: simulated connections that
// request megabytes and read nothing, and small limits. The arguments of `OneNode` are the member's flags, the HTTP
// limits, and the limits of the memory budget.

/**
 * Stores a megabyte under each of "a", "b" and "c". Each connection asks for all three `times` times, and reads
 * nothing.
 */
async function requestWithoutReading(
  node: OneNode,
  { connections, times }: { connections: number; times: number },
): Promise<Socket[]> {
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

test('pitfall W10: unread responses take bounded memory, and are dropped when a reading client needs it', () =>
  inSimulatedTime(async () => {
    const node = await new OneNode({}, {}, { totalBytesMax: 5_000_000, stallTimeoutMs: 1200 }).start()

    const sockets = await requestWithoutReading(node, { connections: 3, times: 50 })
    await until(() => 'http_answers_bytes' in httpLimitHits(node))
    // At most the budget and one more response.
    expect(node.budget.usedBytes).toBeLessThan(8_100_000)

    const answer = await askHttp(node.port, 'POST', '/v3/kv/range', '{"key":"YQ==","range_end":"ZA=="}')
    expect(JSON.parse(answer.text).kvs).toHaveLength(3)

    for (const socket of sockets) socket.destroy()
    await until(() => node.budget.usedBytes === 0)
  }))

test('pitfall W10: pipelined requests are answered one at a time', () =>
  inSimulatedTime(async () => {
    const node = await new OneNode().start()
    const [socket] = await requestWithoutReading(node, { connections: 1, times: 50 })
    // The responses are counted by gRPC status code.
    const ok = 0
    const answered = (): number => node.web.gateway.called.find(({ path }) => path.endsWith('Range'))?.handled[ok] ?? 0

    await sleep(1000)

    expect(answered()).toBeGreaterThan(0)
    // Each response has four megabytes, which is more than a socket buffers.
    expect(answered()).toBeLessThan(10)
    expect(httpLimitHits(node)).toEqual({})
    socket?.destroy()
  }))

test('pitfall W10: a client that reads none of its response times out', () =>
  inSimulatedTime(async () => {
    const node = await new OneNode({}, { stallTimeoutMs: 300 }).start()
    const [socket] = await requestWithoutReading(node, { connections: 1, times: 10 })

    await sleep(1000)

    expect(httpLimitHits(node)).toEqual({ http_stall_timeout: 1 })
    socket?.destroy()
  }))
