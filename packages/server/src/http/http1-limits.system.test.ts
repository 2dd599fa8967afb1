import { describe, expect, test } from 'vitest'
import { httpLimitHits, startedNode } from '../../test/fixtures/started-node.ts'
import { askHttp, say } from '../../test/fixtures/ask-http.ts'
import { grpcCodes } from '../../test/fixtures/grpc-codes.ts'

// The client port limits the size and number of HTTP/1.1 requests.
//
// The arguments of `startedNode` override the server's settings, its HTTP limits and its memory budget. `httpLimitHits`
// says how often each limit was hit. `say(port, text)` sends raw text, and returns what the server has sent back.

function countOccurrences(text: string, part: string): number {
  return text.split(part).length - 1
}

describe('limits', () => {
  test('pitfall W8: a body that is too large is refused, whether its length was announced or not', async () => {
    const node = await startedNode({ maxRequestBytes: 2048 })
    const large = 'x'.repeat(3_000_000)

    const announced = await askHttp(node.port, 'POST', '/v3/kv/put', large)
    expect(announced).toMatchObject({ status: 413, contentType: 'application/json' })
    expect(JSON.parse(announced.text)).toMatchObject({
      code: grpcCodes.resourceExhausted,
      message: expect.stringContaining('larger than max (3000000 vs. '),
    })

    const chunked = await askHttp(node.port, 'POST', '/v3/kv/put', large, { 'transfer-encoding': 'chunked' })
    expect(chunked.status).toBe(413)

    const withExpect = await askHttp(node.port, 'POST', '/v3/kv/put', large, { expect: '100-continue' })
    expect(withExpect.status).toBe(413)

    expect(httpLimitHits(node)).toEqual({ http_body_bytes: 3 })
  })

  test('a message that exceeds the gRPC limit is refused with the gRPC error', async () => {
    const node = await startedNode({ maxRequestBytes: 1024 })
    const value = (bytes: number): string =>
      JSON.stringify({ key: btoa('z'), value: Buffer.alloc(bytes).toString('base64') })

    // The gRPC limit is 512 KiB above the request limit.
    const overGrpcLimit = await askHttp(node.port, 'POST', '/v3/kv/put', value(530 * 1024))
    expect(overGrpcLimit).toMatchObject({
      status: 429,
      text: expect.stringContaining('grpc: received message larger than max'),
    })

    const overRequestLimit = await askHttp(node.port, 'POST', '/v3/kv/put', value(2048))
    expect(overRequestLimit).toMatchObject({
      status: 400,
      text: expect.stringContaining('etcdserver: request is too large'),
    })
  })

  test('large bodies wait for memory instead of being refused', async () => {
    // The budget is too small for the eight bodies below, which have 400 kB each.
    const memoryBudget = { totalBytesMax: 800_000 }
    const node = await startedNode({}, {}, memoryBudget)
    const large = JSON.stringify({ key: btoa('z'), value: Buffer.alloc(300_000).toString('base64') })

    const answers = await Promise.all(Array.from({ length: 8 }, () => askHttp(node.port, 'POST', '/v3/kv/put', large)))

    expect(answers.map(({ status }) => status)).toEqual(Array.from({ length: 8 }, () => 200))
    expect(Object.keys(httpLimitHits(node))).toEqual(['http_waited'])
    await expect.poll(() => node.budget.usedBytes).toBe(0)
  })

  test('header size is limited', async () => {
    const node = await startedNode()
    const head = 'GET /livez HTTP/1.1\r\nhost: x\r\n'

    const oneHugeHeader = `x: ${'y'.repeat(70_000)}`
    const manySmallHeaders = 'x: y\r\n'.repeat(40_000)
    for (const extraHeaders of [oneHugeHeader, manySmallHeaders]) {
      expect((await say(node.port, `${head}${extraHeaders}\r\n\r\n`)).text).toContain(' 431 ')
    }

    const withinLimit = { x: 'y'.repeat(40_000) }
    expect((await askHttp(node.port, 'GET', '/livez', '', withinLimit)).status).toBe(200)
  })

  test('the number of pipelined requests is limited', async () => {
    const httpLimits = { pipelinedMax: 8 }
    const node = await startedNode({}, httpLimits)
    // The server closes the connection, so the test need not guess when the response ends.
    const { text, closed } = await say(node.port, 'GET /readyz HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(100))

    expect(countOccurrences(text, ' 200 OK')).toBe(httpLimits.pipelinedMax)
    expect(countOccurrences(text, ' 429 ')).toBe(1)
    expect(closed).toBe(true)
  })
})
