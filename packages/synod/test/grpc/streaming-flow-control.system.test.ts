import { afterEach, expect, test } from 'vitest'
import { number } from '../fixtures/grpc/raw-client.ts'
import { closeAll } from '../fixtures/grpc/sample-servers.ts'
import { eventually, mebibyte, numberIn, open } from '../fixtures/grpc/stream-samples.ts'
import { grpcCodes, roundTrip, startStreamingServer } from '../fixtures/grpc/streaming-server.ts'

// When one side of a stream stops reading, the other must slow down, without losing messages or using much memory.
//
// The server's method Hold pauses at once, and reads nothing until the test resumes it. `handlers.calls` lists its
// calls, `handlers.taken` the lengths of the messages that it has received, and `handlers.seen` how its streams ended.
//
// `open` opens a stream, and records its events. `roundTrip` makes a unary call. Once that returns, the channel is
// connected, and the server has read all earlier frames. `number` encodes an integer as a message.

afterEach(closeAll)

test('a paused handler stops the client through flow control until it resumes', async () => {
  const { channel, handlers } = await startStreamingServer()
  await roundTrip(channel)
  const call = open(channel, '/t.S/Hold')
  // Send until `send` reports that too much is queued, or at most 64 MiB.
  let sent = 0
  while (sent < 4096 && call.stream.send(new Uint8Array(16 * 1024))) sent++

  await eventually(() => handlers.calls.length === 1)
  await roundTrip(channel)
  // Much of the data is still queued in the client, and the handler has received none of it.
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
  const { channel, handlers } = await startStreamingServer()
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
  const { channel, handlers } = await startStreamingServer()
  // Megabytes sends the requested number of 1 MiB messages, as fast as the client reads them.
  const call = open(channel, '/t.S/Megabytes')

  call.stream.pause()
  call.stream.send(number(20))
  await roundTrip(channel)
  expect(call.messages.length).toBe(0)

  call.stream.resume()
  expect((await call.ended()).error).toBeUndefined()
  expect(call.messages.length).toBe(20)
  // The server never had much more than one message waiting.
  expect(handlers.mostUnsent).toBeLessThan(1.5 * mebibyte)
})

test('the bytes that paused handlers hold back are limited per connection', async () => {
  const { channel, handlers, server } = await startStreamingServer({ limits: { partialBytesMax: 200_000 } })
  const calls = Array.from({ length: 8 }, () => open(channel, '/t.S/Hold'))

  for (const { stream } of calls) stream.send(new Uint8Array(900_000))
  // The server ends each call that exceeds the limit, and tells its handler. The connection remains usable.
  await eventually(() => server.counters.limitHits.partial_requests > 2)

  expect(handlers.seen.length).toBeGreaterThan(2)
  expect((await channel.unary('/t.S/Unary', new Uint8Array(7))).length).toBe(7)
})

test('streams above the concurrency limit are queued along with their messages', async () => {
  const { channel, handlers } = await startStreamingServer({ limits: { concurrentStreamsMax: 2 } })
  // The client learns the limit when it connects. Two streams then use it up, and three more are queued.
  await roundTrip(channel)
  const holding = [open(channel, '/t.S/Hold'), open(channel, '/t.S/Hold')]
  const queued = open(channel, '/t.S/Sum')
  const cancelled = open(channel, '/t.S/Sum')
  const late = open(channel, '/t.S/Sum', { timeout: 30 })

  for (let i = 1; i <= 10; i++) queued.stream.send(number(i))
  queued.stream.end()

  // A queued stream can be cancelled or time out, and is then known not to have been sent.
  cancelled.stream.cancel()
  expect((await cancelled.ended()).error).toMatchObject({ code: grpcCodes.cancelled, mayHaveBeenSent: false })
  expect((await late.ended()).error).toMatchObject({ code: grpcCodes.deadlineExceeded, mayHaveBeenSent: false })

  // When an open stream ends, the queued one starts, and Sum receives all its numbers.
  await eventually(() => handlers.calls.length === 2)
  holding[0]?.stream.cancel()
  expect((await queued.ended()).error).toBeUndefined()
  expect(queued.messages.map(numberIn)).toEqual([(10 * 11) / 2])
})
