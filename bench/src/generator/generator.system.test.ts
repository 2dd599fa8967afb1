import { createServer, type Http2Server, type Settings, type ServerHttp2Stream } from 'node:http2'
import { afterEach, expect, test } from 'vitest'
import { paths } from '../etcd-api.ts'
import { generate, OpenEndedLoad } from '../load.ts'
import { Message } from '../protobuf.ts'
import { distinctRow } from '../rows.ts'

// These tests use Node's HTTP/2 server to check that the generator writes valid HTTP/2, HPACK and gRPC.

let server: Http2Server | undefined

afterEach(() => server?.close())

interface Received {
  readonly timeout: string
  readonly headers: string
  readonly key: string
  readonly valueBytes: number
}

/** Starts a server that responds to every call with a message, or with an error. */
async function listening(
  responses: 'messages' | 'refusals',
  settings: Settings = {},
): Promise<{ port: number; received: Received[] }> {
  const received: Received[] = []
  const started = createServer({ settings })
  server = started
  started.on('stream', (stream: ServerHttp2Stream, headers) => {
    const pieces: Buffer[] = []
    stream.on('data', (bytes: Buffer) => pieces.push(bytes))
    stream.on('end', () => {
      const message = new Message(Buffer.concat(pieces).subarray(5))
      const { ':path': path, 'content-type': type, 'user-agent': agent } = headers
      const timeout = String(headers['grpc-timeout'])
      received.push({
        timeout,
        headers: `${path} ${type} ${String(headers['te'])} ${agent}`,
        key: message.text(1),
        valueBytes: message.bytes(2).length,
      })

      if (responses === 'refusals') return stream.respond({ 'grpc-status': '14' }, { endStream: true })
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
      stream.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]))
    })
  })

  await new Promise<void>((resolve) => void started.listen(0, '127.0.0.1', resolve))
  const address = started.address()
  return { port: typeof address === 'object' ? (address?.port ?? 0) : 0, received }
}

const plan = {
  operation: 'put',
  path: paths.put,
  connections: 2,
  streams: 4,
  requests: 600,
  keys: 100_000,
  valueBytes: 256,
  seed: 1,
} as const

test('each request is sent once, with varying keys and timeouts, even after HPACK evictions', async () => {
  const { port, received } = await listening('messages')

  const { dataBytes, requestsPerSecond, p50Ms, p99Ms } = await generate({ ...plan, port })

  expect(received).toHaveLength(600)
  expect(dataBytes).toBe(600 * 7)
  expect(new Set(received.map(({ headers }) => headers))).toEqual(
    new Set(['/etcdserverpb.KV/Put application/grpc trailers synod-bench']),
  )
  expect(new Set(received.map(({ timeout }) => timeout)).size).toBeGreaterThan(590)
  expect(received.every(({ timeout }) => /^4\d{6}u$/.test(timeout))).toBe(true)
  expect(received.every(({ key }) => /^k\d{7}$/.test(key))).toBe(true)
  expect(new Set(received.map(({ key }) => key)).size).toBeGreaterThan(580)
  expect(received.every(({ valueBytes }) => valueBytes === 256)).toBe(true)
  expect(requestsPerSecond).toBeGreaterThan(0)
  expect(p99Ms).toBeGreaterThanOrEqual(p50Ms)
})

test('20-byte keys are written once each in scattered order, and later loads reuse them', async () => {
  const { port, received } = await listening('messages')
  const long = { ...plan, port, requests: 200, keys: 200, keyBytes: 20 } as const

  await generate({ ...long, firstKey: 0 })
  const keys = received.splice(0).map(({ key }) => key)
  expect(new Set(keys).size).toBe(200)
  expect(keys.every((key) => /^\d{20}$/.test(key))).toBe(true)
  expect(keys.toSorted()).not.toEqual(keys)

  await generate(long)
  expect(received.filter(({ key }) => !keys.includes(key))).toEqual([])
})

test('an open-ended load runs until it is stopped, and reports each request', async () => {
  const { port, received } = await listening('messages')
  const row = { ...distinctRow(2, 4), rate: 1000 }
  const began = Date.now()

  const load = new OpenEndedLoad(row, { port, authorityFile: undefined })
  await expect.poll(() => received.length).toBeGreaterThan(20)
  const calls = await load.stop()

  expect(calls).toHaveLength(received.length)
  expect(calls.every(({ at, took }) => at > began - 5 && took > 0 && at + took < Date.now() + 5)).toBe(true)
})

test('an open loop does not exceed the given rate', async () => {
  const { port, received } = await listening('messages')
  const { requestsPerSecond } = await generate({ ...plan, requests: 100, rate: 500, port })

  expect(received).toHaveLength(100)
  expect(requestsPerSecond).toBeLessThanOrEqual(505)
})

test("calls beyond the server's stream limit are queued", async () => {
  const { port, received } = await listening('messages', { maxConcurrentStreams: 2 })
  await generate({ ...plan, connections: 1, requests: 500, rate: 1_000_000, port })

  expect(received).toHaveLength(500)
})

test('a response without a message counts as a failure', async () => {
  const { port } = await listening('refusals')
  await expect(generate({ ...plan, requests: 40, port })).rejects.toThrow('40 of 40 requests got no response')
})
