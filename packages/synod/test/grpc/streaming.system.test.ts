/**
 * Tests of streaming calls between our client and our server. The sample service /t.S has these methods:
 *
 * - Count responds to a number N with the numbers from 0 to N - 1, and Sum with the sum of all numbers that it gets.
 * - Echo sends each message back, but fails with code 9 at a message of three bytes.
 * - Tail sends ten messages, each a number followed by the request. It passes every second one in parts.
 * - Megabytes sends the requested number of megabytes, as fast as the client reads them.
 * - Hold pauses at once. `handlers.calls` lists its calls, `handlers.taken` the lengths of the messages that it has
 *   received, and `handlers.seen` how its streams have ended.
 */
import { afterEach, describe, expect, test } from 'vitest'
import type { Logger } from '../../src/core/index.ts'
import type { GrpcChannel, GrpcServer, Limits } from '../../src/grpc/index.ts'
import { number } from '../fixtures/grpc/raw-client.ts'
import { channelTo, closeAll, listening } from '../fixtures/grpc/sample-servers.ts'
import { eventually, Handlers, mebibyte, numberIn, open } from '../fixtures/grpc/stream-samples.ts'

/** The numbers that gRPC specifies for these statuses. */
const codes = {
  cancelled: 1,
  deadlineExceeded: 4,
  resourceExhausted: 8,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
}

const errors: string[] = []
const log: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: (message) => void errors.push(message) }

afterEach(async () => {
  await closeAll()
  errors.length = 0
})

async function start(
  limits: Partial<Limits> = {},
): Promise<{ server: GrpcServer; handlers: Handlers; channel: GrpcChannel }> {
  const handlers = new Handlers()
  const { server, port } = await listening({ log, limits, routes: handlers.routes })
  return { server, handlers, channel: channelTo(port) }
}

/** Makes a unary call. Once it returns, the channel is connected, and the server has read all earlier frames. */
async function roundTrip(channel: GrpcChannel): Promise<void> {
  await channel.unary('/t.S/Unary', new Uint8Array(1))
}

describe('our client and our server', () => {
  test('one request may have many responses', async () => {
    const { channel, server } = await start()
    const call = open(channel, '/t.S/Count')

    call.stream.send(number(1000))
    const { error, trailers } = await call.ended()

    expect(error).toBeUndefined()
    expect(trailers.get('counted')).toBe('yes')
    expect(call.messages.map(numberIn)).toEqual(Array.from({ length: 1000 }, (_, i) => i))
    expect(server.counters.methods.find(({ path }) => path === '/t.S/Count')).toMatchObject({
      kind: 'stream',
      started: 1,
      messagesReceived: 1,
      messagesSent: 1000,
    })
  })

  test('many requests may have one response', async () => {
    const { channel } = await start()
    const call = open(channel, '/t.S/Sum')

    for (let i = 1; i <= 1000; i++) call.stream.send(number(i))
    call.stream.end()

    expect((await call.ended()).error).toBeUndefined()
    expect(call.messages.map(numberIn)).toEqual([500_500])
  })

  test('messages alternate in both directions', async () => {
    const { channel } = await start()
    const call = open(channel, '/t.S/Echo')

    for (const length of [0, 1, 20_000, 2 * mebibyte, 5]) {
      const before = call.messages.length
      call.stream.send(new Uint8Array(length))
      await call.until(() => call.messages.length > before)
    }
    call.stream.end()

    expect((await call.ended()).error).toBeUndefined()
    expect(call.messages.map(({ length }) => length)).toEqual([0, 1, 20_000, 2 * mebibyte, 5])
  })

  test.each([0, 10, 20_000, mebibyte])(
    'messages with a shared tail of %i bytes, whole or in parts, arrive complete, even if the client reads late',
    async (length) => {
      const { channel } = await start()
      const call = open(channel, '/t.S/Tail')
      const tail = Buffer.from(Array.from({ length }, (_, i) => i % 251))

      call.stream.pause()
      call.stream.send(tail)
      await roundTrip(channel)
      call.stream.resume()

      expect((await call.ended()).error).toBeUndefined()
      const whole = Array.from({ length: 10 }, (_, i) => Buffer.concat([number(i), tail]))
      expect(call.messages.map((message, i) => message.equals(whole[i] ?? tail))).toEqual(whole.map(() => true))
    },
  )

  test('a stream without messages ends normally', async () => {
    const { channel } = await start()
    const call = open(channel, '/t.S/Echo')

    call.stream.end()

    expect((await call.ended()).error).toBeUndefined()
  })

  test('a status follows the earlier messages, and ends the stream immediately', async () => {
    const { channel } = await start()
    const call = open(channel, '/t.S/Echo')

    for (const length of [1, 2, 3, 4]) call.stream.send(new Uint8Array(length))

    expect((await call.ended()).error).toMatchObject({ code: 9, message: 'three bytes', mayHaveBeenSent: true })
    expect(call.messages.map(({ length }) => length)).toEqual([1, 2])
    expect(call.stream.send(new Uint8Array(1))).toBe(false)
  })

  test('a paused handler stops the client through flow control until it resumes', async () => {
    const { channel, handlers } = await start()
    await roundTrip(channel)
    const call = open(channel, '/t.S/Hold')
    // Send until `send` reports that too much is queued, or at most 64 MiB.
    let sent = 0
    while (sent < 4096 && call.stream.send(new Uint8Array(16 * 1024))) sent++

    await eventually(() => handlers.calls.length === 1)
    await roundTrip(channel)
    expect(call.stream.unsentBytes).toBeGreaterThan(200 * 1024)
    expect(handlers.taken).toEqual([])

    handlers.calls[0]?.resume()
    // `writable()` counts how often the client was told that it may send again.
    await call.until(() => call.writable() > 0)
    call.stream.end()
    await eventually(() => handlers.seen.length > 0)

    // The send that returned false has queued its message too.
    expect(handlers.taken.length).toBe(sent + 1)
    expect(handlers.seen).toEqual(['half closed'])
  })

  test('a paused handler later receives the remaining messages in order, and then the end', async () => {
    const { channel, handlers } = await start()
    const call = open(channel, '/t.S/Hold')

    for (let i = 1; i <= 100; i++) call.stream.send(new Uint8Array(i))
    call.stream.end()
    await eventually(() => handlers.calls.length === 1)
    await roundTrip(channel)

    handlers.calls[0]?.resume()

    expect(handlers.taken).toEqual(Array.from({ length: 100 }, (_, i) => i + 1))
    expect(handlers.seen).toEqual(['half closed'])
  })

  test('a handler that waits for writable keeps little unsent data for a slow client', async () => {
    const { channel, handlers } = await start()
    const call = open(channel, '/t.S/Megabytes')

    call.stream.pause()
    call.stream.send(number(20))
    await roundTrip(channel)
    expect(call.messages.length).toBe(0)

    call.stream.resume()
    expect((await call.ended()).error).toBeUndefined()
    expect(call.messages.length).toBe(20)
    expect(handlers.mostUnsent).toBeLessThan(1.5 * mebibyte)
  })

  test('a client can cancel a stream', async () => {
    const { channel, handlers, server } = await start()
    const call = open(channel, '/t.S/Hold')
    await eventually(() => handlers.calls.length === 1)

    call.stream.cancel()

    expect((await call.ended()).error).toMatchObject({ code: codes.cancelled, mayHaveBeenSent: true })
    await eventually(() => handlers.seen.length > 0)
    expect(handlers.seen).toEqual(['cancelled'])
    expect(handlers.calls[0]?.isOver).toBe(true)
    expect(handlers.calls[0]?.send(new Uint8Array(1))).toBe(false)
    expect(server.counters.streamsOpen).toBe(0)
  })

  test('an error in a handler is logged and returns code 13, without affecting other calls', async () => {
    const { channel } = await start()
    const call = open(channel, '/t.S/Throw')

    call.stream.send(new Uint8Array(1))

    expect((await call.ended()).error).toMatchObject({ code: codes.internal, message: 'internal error' })
    expect(errors).toEqual(['a handler failed'])
    expect((await channel.unary('/t.S/Unary', new Uint8Array(7))).length).toBe(7)
  })

  test('a message that is too large fails with code 8', async () => {
    const { channel, server } = await start({ messageBytesMax: 1000 })
    const call = open(channel, '/t.S/Echo')

    call.stream.send(new Uint8Array(1001))

    expect((await call.ended()).error).toMatchObject({
      code: codes.resourceExhausted,
      message: 'grpc: received message larger than max (1001 vs. 1000)',
    })
    expect(server.counters.limitHits.message_size).toBe(1)
  })

  test('the bytes that paused handlers hold back are limited per connection', async () => {
    const { channel, handlers, server } = await start({ partialBytesMax: 200_000 })
    const calls = Array.from({ length: 8 }, () => open(channel, '/t.S/Hold'))

    for (const { stream } of calls) stream.send(new Uint8Array(900_000))
    // The server ends each call that exceeds the limit, and tells its handler. The connection remains usable.
    await eventually(() => server.counters.limitHits.partial_requests > 2)

    expect(handlers.seen.length).toBeGreaterThan(2)
    expect((await channel.unary('/t.S/Unary', new Uint8Array(7))).length).toBe(7)
  })

  test('streams above the concurrency limit are queued along with their messages', async () => {
    const { channel, handlers } = await start({ concurrentStreamsMax: 2 })
    await roundTrip(channel)
    const holding = [open(channel, '/t.S/Hold'), open(channel, '/t.S/Hold')]
    const queued = open(channel, '/t.S/Sum')
    const cancelled = open(channel, '/t.S/Sum')
    const late = open(channel, '/t.S/Sum', { timeout: 30 })

    for (let i = 1; i <= 10; i++) queued.stream.send(number(i))
    queued.stream.end()
    cancelled.stream.cancel()
    expect((await cancelled.ended()).error).toMatchObject({ code: codes.cancelled, mayHaveBeenSent: false })
    expect((await late.ended()).error).toMatchObject({ code: codes.deadlineExceeded, mayHaveBeenSent: false })

    await eventually(() => handlers.calls.length === 2)
    holding[0]?.stream.cancel()
    expect((await queued.ended()).error).toBeUndefined()
    expect(queued.messages.map(numberIn)).toEqual([55])
  })

  test('a stream on a channel that is closed, or lost, ends with an error', async () => {
    const { channel, server } = await start()
    const call = open(channel, '/t.S/Echo')
    await roundTrip(channel)

    await server.close()

    const code = codes.unavailable
    expect((await call.ended()).error).toMatchObject({ code, mayHaveBeenSent: true })
    expect((await open(channel, '/t.S/Echo').ended()).error).toMatchObject({ code, mayHaveBeenSent: false })
    // Nothing listens on port 1.
    expect((await open(channelTo(1), '/t.S/Echo').ended()).error).toMatchObject({ code, mayHaveBeenSent: false })
  })

  test('an unknown stream fails with code 12 before any message is sent', async () => {
    const { channel } = await start()
    expect((await open(channel, '/t.S/Nope').ended()).error).toMatchObject({ code: codes.unimplemented })
    expect((await open(channel, 't.S/Echo').ended()).error).toMatchObject({ code: codes.unimplemented })
    expect((await open(channel, '/t.S/Echo/').ended()).error).toMatchObject({ code: codes.unimplemented })
  })
})
