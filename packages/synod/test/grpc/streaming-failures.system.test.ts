import { afterEach, expect, test } from 'vitest'
import type { Logger } from '../../src/core/index.ts'
import { channelTo, closeAll, listening } from '../fixtures/grpc/sample-servers.ts'
import { eventually, open } from '../fixtures/grpc/stream-samples.ts'
import { grpcCodes, roundTrip, startStreamingServer } from '../fixtures/grpc/streaming-server.ts'

// A streaming call that fails or is cancelled must end with the right gRPC status. `open` starts a call, and `ended()`
// waits for its status. An error's `mayHaveBeenSent` is false only if the server cannot have seen the call.

afterEach(closeAll)

test('a status follows the earlier messages, and ends the stream immediately', async () => {
  const { channel } = await startStreamingServer()
  const call = open(channel, '/t.S/Echo')

  // Echo sends each message back, but fails at a message of three bytes.
  for (const length of [1, 2, 3, 4]) call.stream.send(new Uint8Array(length))

  expect((await call.ended()).error).toMatchObject({
    code: grpcCodes.failedPrecondition,
    message: 'three bytes',
    mayHaveBeenSent: true,
  })
  expect(call.messages.map(({ length }) => length)).toEqual([1, 2])
  expect(call.stream.send(new Uint8Array(1))).toBe(false)
})

test('a client can cancel a stream', async () => {
  const { channel, handlers, server } = await startStreamingServer()
  // Hold keeps its stream open. `handlers.calls` has the server's side of it, and `handlers.seen` how it has ended.
  const call = open(channel, '/t.S/Hold')
  await eventually(() => handlers.calls.length === 1)

  call.stream.cancel()

  expect((await call.ended()).error).toMatchObject({ code: grpcCodes.cancelled, mayHaveBeenSent: true })
  await eventually(() => handlers.seen.length > 0)
  expect(handlers.seen).toEqual(['cancelled'])
  expect(handlers.calls[0]?.isOver).toBe(true)
  expect(handlers.calls[0]?.send(new Uint8Array(1))).toBe(false)
  expect(server.counters.streamsOpen).toBe(0)
})

test('an error in a handler is logged and returns INTERNAL, without affecting other calls', async () => {
  const errors: string[] = []
  const log: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: (text) => void errors.push(text) }
  const { channel } = await startStreamingServer({ log })
  const call = open(channel, '/t.S/Throw')

  call.stream.send(new Uint8Array(1))

  expect((await call.ended()).error).toMatchObject({ code: grpcCodes.internal, message: 'internal error' })
  expect(errors).toEqual(['a handler failed'])
  expect((await channel.unary('/t.S/Unary', new Uint8Array(7))).length).toBe(7)
})

test('a message that is too large fails with RESOURCE_EXHAUSTED', async () => {
  const { channel, server } = await startStreamingServer({ limits: { messageBytesMax: 1000 } })
  const call = open(channel, '/t.S/Echo')

  call.stream.send(new Uint8Array(1001))

  expect((await call.ended()).error).toMatchObject({
    code: grpcCodes.resourceExhausted,
    message: 'grpc: received message larger than max (1001 vs. 1000)',
  })
  expect(server.counters.limitHits.message_size).toBe(1)
})

test('when the server closes, open streams and new ones end with UNAVAILABLE', async () => {
  const { channel, server } = await startStreamingServer()
  const call = open(channel, '/t.S/Echo')
  await roundTrip(channel)

  await server.close()

  const code = grpcCodes.unavailable
  expect((await call.ended()).error).toMatchObject({ code, mayHaveBeenSent: true })
  expect((await open(channel, '/t.S/Echo').ended()).error).toMatchObject({ code, mayHaveBeenSent: false })
})

test('a stream on a channel that cannot connect ends with UNAVAILABLE', async () => {
  // Find a port on which nothing listens.
  const { server, port } = await listening({ routes: new Map() })
  await server.close()

  const call = open(channelTo(port), '/t.S/Echo')

  expect((await call.ended()).error).toMatchObject({ code: grpcCodes.unavailable, mayHaveBeenSent: false })
})

test.each(['/t.S/Nope', 't.S/Echo', '/t.S/Echo/'])(
  'the unknown path %s fails with UNIMPLEMENTED before any message is sent',
  async (path) => {
    const { channel } = await startStreamingServer()

    const call = open(channel, path)

    expect((await call.ended()).error).toMatchObject({ code: grpcCodes.unimplemented })
  },
)
