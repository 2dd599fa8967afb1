import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { OneNode } from '../../test/fixtures/one-node.ts'
import { inSimulatedTime } from '../../test/fixtures/simulated-time.ts'
import { httpLimitHits } from '../../test/fixtures/started-node.ts'
import { until } from '../../test/fixtures/until.ts'

// A client may request large responses over HTTP, and never read them. The server must not buffer those responses
// without limit, or it would run out of memory. W10 is the number of this mistake in verify/pitfalls.md.
//
// The tests run one server (`OneNode`) on a simulated network and clock. `httpLimitHits(node)` returns how often the
// server has hit each of its limits, and omits the limits that it has not hit.

type NodeArguments = ConstructorParameters<typeof OneNode>

/** `memoryBudget` limits the memory for the responses of all connections together. */
async function startNode(limits: { http?: NodeArguments[1]; memoryBudget?: NodeArguments[2] } = {}): Promise<OneNode> {
  const defaultFlags = {}
  return new OneNode(defaultFlags, limits.http, limits.memoryBudget).start()
}

/** The body of a request for the keys from "a" up to but excluding "d". etcd's JSON API takes keys in base64. */
const readAllKeys = JSON.stringify({ key: btoa('a'), range_end: btoa('d') })

/**
 * Stores a megabyte under each of the keys "a", "b" and "c". Then opens connections that each request all three keys
 * many times, without waiting for a response in between (HTTP pipelining), and that never read.
 */
async function requestWithoutReading(
  node: OneNode,
  { connections, requestsEach }: { connections: number; requestsEach: number },
): Promise<Socket[]> {
  const value = Buffer.alloc(1_000_000, 'v').toString('base64')
  for (const key of ['a', 'b', 'c']) {
    await askHttp(node.port, 'POST', '/v3/kv/put', JSON.stringify({ key: btoa(key), value }))
  }

  const head = `POST /v3/kv/range HTTP/1.1\r\nhost: x\r\ncontent-length: ${readAllKeys.length}\r\n\r\n`
  return Array.from({ length: connections }, () => {
    const socket = connect(node.port, '127.0.0.1')
    // The server may close this connection, which is not an error here.
    socket.on('error', () => undefined)
    socket.pause()
    socket.write(`${head}${readAllKeys}`.repeat(requestsEach))
    return socket
  })
}

test('pitfall W10: unread responses take bounded memory, and are dropped when a reading client needs it', () =>
  inSimulatedTime(async () => {
    // A response that nobody reads is dropped within `stallTimeoutMs`, if another request is waiting for its memory.
    const totalBytesMax = 5_000_000
    const node = await startNode({ memoryBudget: { totalBytesMax, stallTimeoutMs: 1200 } })

    const sockets = await requestWithoutReading(node, { connections: 3, requestsEach: 50 })
    const hasHitMemoryBudget = (): boolean => 'http_answers_bytes' in httpLimitHits(node)
    await until(hasHitMemoryBudget)
    // A response may start while usage is below the budget, so one response of three values may exceed the budget.
    const oneResponseBytes = 3_100_000
    expect(node.budget.usedBytes).toBeLessThan(totalBytesMax + oneResponseBytes)

    // The budget is full, so this client is served only if an unread response is dropped.
    const response = await askHttp(node.port, 'POST', '/v3/kv/range', readAllKeys)
    expect(JSON.parse(response.text).kvs).toHaveLength(3)

    // Closing the connections frees all memory.
    for (const socket of sockets) socket.destroy()
    await until(() => node.budget.usedBytes === 0)
  }))

/** The number of range requests that the server has answered successfully, according to its own counters. */
function answeredRangeRequests(node: OneNode): number {
  const rangeCounters = node.web.gateway.called.find(({ path }) => path.endsWith('Range'))
  const grpcStatusOk = 0
  return rangeCounters?.handled[grpcStatusOk] ?? 0
}

test('pitfall W10: pipelined requests are answered one at a time', () =>
  inSimulatedTime(async () => {
    const node = await startNode()
    const [socket] = await requestWithoutReading(node, { connections: 1, requestsEach: 50 })

    await sleep(1000)

    // The server takes the next request only when the socket has accepted the previous response. The socket's buffers
    // are full after a few responses, so the server stops far short of 50, and without hitting any limit.
    expect(answeredRangeRequests(node)).toBeGreaterThan(0)
    expect(answeredRangeRequests(node)).toBeLessThan(10)
    expect(httpLimitHits(node)).toEqual({})
    socket?.destroy()
  }))

test('pitfall W10: a client that reads none of its response times out', () =>
  inSimulatedTime(async () => {
    const node = await startNode({ http: { stallTimeoutMs: 300 } })
    const [socket] = await requestWithoutReading(node, { connections: 1, requestsEach: 10 })

    await sleep(1000)

    expect(httpLimitHits(node)).toEqual({ http_stall_timeout: 1 })
    socket?.destroy()
  }))
