import { Client, credentials, status, type ClientDuplexStream, type ServiceError } from '@grpc/grpc-js'
import { afterEach, expect, test, vi } from 'vitest'
import type { GrpcServer } from '../../src/grpc/index.ts'
import { number } from '../fixtures/grpc/raw-client.ts'
import { atEnd, closeAll, listening, pause } from '../fixtures/grpc/sample-servers.ts'
import { eventually, Handlers, mebibyte, numberIn } from '../fixtures/grpc/stream-samples.ts'

// A grpc-js client can use our server's streaming methods. Those are the samples in `Handlers`. Its method Hold keeps
// a stream open: `handlers.calls` lists the streams that have begun, and `handlers.seen` says how they have ended.

afterEach(closeAll)

/** Stands in for a codec, so that messages are plain bytes. */
const unchanged = (bytes: Buffer): Buffer => bytes

/** Opens a bidirectional stream that is expected to fail. `failed` resolves with its error. */
function openFailing(
  js: Client,
  path: string,
  options: { deadline?: number } = {},
): { stream: ClientDuplexStream<Buffer, Buffer>; failed: Promise<ServiceError> } {
  const stream = js.makeBidiStreamRequest(path, unchanged, unchanged, options)
  const failed = new Promise<ServiceError>(
    (resolve) => void stream.on('error', (error) => resolve(error as ServiceError)),
  )
  return { stream, failed }
}

async function connectJsClient(): Promise<{ js: Client; handlers: Handlers; server: GrpcServer }> {
  const handlers = new Handlers()
  const { server, port } = await listening({ routes: handlers.routes })
  const js = new Client(`127.0.0.1:${port}`, credentials.createInsecure())
  atEnd(() => js.close())
  return { js, handlers, server }
}

test('server streaming', async () => {
  const { js } = await connectJsClient()

  // Count responds to N with the numbers from 0 to N - 1.
  const stream = js.makeServerStreamRequest('/t.S/Count', unchanged, unchanged, number(500))
  const seen: number[] = []
  for await (const message of stream) seen.push(numberIn(message as Buffer))

  expect(seen).toEqual(Array.from({ length: 500 }, (_, i) => i))
})

test('client streaming', async () => {
  const { js } = await connectJsClient()

  const answer = await new Promise<Buffer>((resolve, reject) => {
    const stream = js.makeClientStreamRequest('/t.S/Sum', unchanged, unchanged, (error, value) => {
      if (error === null && value !== undefined) resolve(value)
      else reject(error ?? new Error('neither an error nor an answer'))
    })
    for (let i = 1; i <= 500; i++) stream.write(number(i))
    stream.end()
  })

  expect(numberIn(answer)).toBe((500 * 501) / 2)
})

test('bidirectional streaming, where each echo prompts a longer message', async () => {
  const { js } = await connectJsClient()
  const stream = js.makeBidiStreamRequest('/t.S/Echo', unchanged, unchanged)
  const seen: number[] = []
  const done = new Promise((resolve) => void stream.on('end', resolve))
  stream.on('data', (message: Buffer) => {
    seen.push(message.length)
    if (seen.length < 50) stream.write(Buffer.alloc(seen.length * 1000))
    else stream.end()
  })

  stream.write(Buffer.alloc(10))
  await done

  expect(seen.length).toBe(50)
})

test("a handler's failure reaches the client", async () => {
  const { js } = await connectJsClient()
  const { stream, failed } = openFailing(js, '/t.S/Echo')

  // Echo fails if a message has exactly three bytes.
  stream.write(Buffer.alloc(3))

  expect(await failed).toMatchObject({ code: status.FAILED_PRECONDITION, details: 'three bytes' })
})

test("the client's cancellation reaches the handler", async () => {
  const { js, handlers } = await connectJsClient()
  const { stream, failed } = openFailing(js, '/t.S/Hold')
  stream.write(Buffer.alloc(1))
  await eventually(() => handlers.calls.length === 1)

  stream.cancel()

  expect(await failed).toMatchObject({ code: status.CANCELLED })
  await eventually(() => handlers.seen.length === 1)
  expect(handlers.seen).toEqual(['cancelled'])
})

test('an expired deadline cancels the handler', async () => {
  const { js, handlers } = await connectJsClient()
  // Connect while the timers are still real.
  await new Promise((resolve) => js.waitForReady(Infinity, resolve))
  // The deadline must not pass before the server has the call, so it is far away and the timers are mocked.
  const timeoutMs = 600_000
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  atEnd(() => void vi.useRealTimers())
  const { failed } = openFailing(js, '/t.S/Hold', { deadline: Date.now() + timeoutMs })
  await expect.poll(() => handlers.calls).toHaveLength(1)

  vi.advanceTimersByTime(timeoutMs)
  vi.useRealTimers()

  expect(await failed).toMatchObject({ code: status.DEADLINE_EXCEEDED })
  await eventually(() => handlers.seen.length === 1)
  expect(handlers.seen).toEqual(['cancelled'])
})

test('a large response is sent no faster than a slow client reads it', async () => {
  const { js, handlers } = await connectJsClient()

  const stream = js.makeServerStreamRequest('/t.S/Megabytes', unchanged, unchanged, number(12))
  let total = 0
  for await (const message of stream) {
    total += (message as Buffer).length
    await pause(3)
  }

  expect(total).toBe(12 * mebibyte)
  // The server sends 1 MiB at a time, and never had much more than one message waiting.
  expect(handlers.mostUnsent).toBeLessThan(1.5 * mebibyte)
})

test('a stream that is open when the server stops ends with UNAVAILABLE', async () => {
  const { js, server } = await connectJsClient()
  const { stream, failed } = openFailing(js, '/t.S/Echo')
  const firstEcho = new Promise((resolve) => void stream.once('data', resolve))
  stream.write(Buffer.alloc(1))
  await firstEcho

  const gracePeriodMs = 20
  await server.drain(gracePeriodMs)

  expect(await failed).toMatchObject({ code: status.UNAVAILABLE, details: 'the server is stopping' })
})
