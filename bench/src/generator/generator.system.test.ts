import { createServer, type Http2Server, type Settings, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { paths } from '../etcd-api.ts'
import { generate, OpenEndedLoad } from '../load.ts'
import { Message } from '../protobuf.ts'
import { distinctRow } from '../rows.ts'

// The load generator has its own HTTP/2 client. These tests use Node's HTTP/2 server to check that it writes valid
// HTTP/2, HPACK and gRPC, and sends the requests that its plan asks for.

/** A gRPC message follows a compression flag and a length of four bytes. */
const grpcPrefixBytes = 5
/** The prefix, and a protobuf message of two bytes. */
const responseBody = Buffer.from([0, 0, 0, 0, 2, 8, 1])
const putRequestFields = { key: 1, value: 2 }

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
      const message = new Message(Buffer.concat(pieces).subarray(grpcPrefixBytes))
      const { ':path': path, 'content-type': type, 'user-agent': agent } = headers
      const timeout = String(headers['grpc-timeout'])
      received.push({
        timeout,
        headers: `${path} ${type} ${String(headers['te'])} ${agent}`,
        key: message.text(putRequestFields.key),
        valueBytes: message.bytes(putRequestFields.value).length,
      })

      if (responses === 'refusals') return stream.respond({ 'grpc-status': '14' }, { endStream: true })
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
      stream.end(responseBody)
    })
  })

  await new Promise<void>((resolve) => void started.listen(0, '127.0.0.1', resolve))
  return { port: (started.address() as AddressInfo).port, received }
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

  expect(received).toHaveLength(plan.requests)
  expect(new Set(received.map(({ headers }) => headers))).toEqual(
    new Set(['/etcdserverpb.KV/Put application/grpc trailers synod-bench']),
  )
  expect(received.every(({ valueBytes }) => valueBytes === plan.valueBytes)).toBe(true)

  // Nearly every timeout is new, so HPACK has to evict earlier ones. Each is 4 to 5 seconds, written in microseconds.
  expect(new Set(received.map(({ timeout }) => timeout)).size).toBeGreaterThan(plan.requests - 10)
  expect(received.every(({ timeout }) => /^4\d{6}u$/.test(timeout))).toBe(true)

  // Keys are drawn at random, so a few repeat.
  expect(new Set(received.map(({ key }) => key)).size).toBeGreaterThan(plan.requests - 20)
  expect(received.every(({ key }) => /^k\d{7}$/.test(key))).toBe(true)

  // The generator's own report.
  expect(dataBytes).toBe(plan.requests * responseBody.length)
  expect(requestsPerSecond).toBeGreaterThan(0)
  expect(p99Ms).toBeGreaterThanOrEqual(p50Ms)
})

test('20-byte keys are written once each in scattered order, and later loads reuse them', async () => {
  const { port, received } = await listening('messages')
  const long = { ...plan, port, requests: 200, keys: 200, keyBytes: 20 } as const

  // With `firstKey`, the generator uses each key once. Without it, it draws keys at random.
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
  const row = { ...distinctRow(plan.connections, plan.streams), rate: 1000 }
  const began = Date.now()

  const load = new OpenEndedLoad(row, { port, authorityFile: undefined })
  await expect.poll(() => received.length).toBeGreaterThan(20)
  const calls = await load.stop()

  expect(calls).toHaveLength(received.length)
  const clockToleranceMs = 5
  for (const { at, took } of calls) {
    expect(at).toBeGreaterThan(began - clockToleranceMs)
    expect(took).toBeGreaterThan(0)
    expect(at + took).toBeLessThan(Date.now() + clockToleranceMs)
  }
})

test('an open loop does not exceed the given rate by more than 1%', async () => {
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
