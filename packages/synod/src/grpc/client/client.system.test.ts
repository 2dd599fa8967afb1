import { afterEach, describe, expect, test } from 'vitest'
import { Code } from '../index.ts'
import { channelTo, closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'
import {
  failedPrecondition,
  failureOf,
  sizeRequest,
  startSampleServer,
} from '../../../test/fixtures/grpc/unary-calls.ts'

// Tests of Synod's gRPC client against Synod's server, over real sockets. `channelTo(port)` creates a client, which
// connects in the background.
//
// The sample server's method `Echo` returns its request, `Meta` returns the call's token and timeout, `Fail` fails with
// `failedPrecondition`, and `Large` responds with as many bytes as requested.

afterEach(closeAll)

test('a channel closes after its last stream ID, and a later call is certainly not sent', async () => {
  const { port } = await startSampleServer()
  const channel = channelTo(port)
  await channel.ready()

  // Set a private field to skip ahead, so that two stream IDs are left. A client uses only the odd IDs.
  const lastStreamId = 2 ** 31 - 1
  Object.assign(channel, { nextStreamId: lastStreamId - 2 })

  expect(await channel.unary('/t.T/Echo', Buffer.from('a'))).toEqual(Buffer.from('a'))
  expect(channel.closed).toBe(false)

  const last = channel.unary('/t.T/Echo', Buffer.from('b'))
  expect(channel.closed).toBe(true)

  expect(await failureOf(channel.unary('/t.T/Echo', Buffer.from('c')))).toMatchObject({
    code: Code.unavailable,
    mayHaveBeenSent: false,
    message: expect.stringContaining('connect again'),
  })
  expect(await last).toEqual(Buffer.from('b'))
})

describe('our client and our server', () => {
  test('many concurrent calls each get their own response', async () => {
    const { port } = await startSampleServer()
    const channel = channelTo(port)

    const answers = await Promise.all(
      Array.from({ length: 1000 }, (_, i) => channel.unary('/t.T/Echo', Buffer.from(`${i}`))),
    )

    expect(answers.map((answer) => Buffer.from(answer).toString())).toEqual(answers.map((_, i) => `${i}`))
  })

  test("calls above the server's concurrency limit are queued", async () => {
    const { port } = await startSampleServer({ concurrentStreamsMax: 3 })
    const channel = channelTo(port)
    // After one call, the client knows the server's limit.
    await channel.unary('/t.T/Echo', Buffer.alloc(1))

    const answers = await Promise.all(
      Array.from({ length: 100 }, () => channel.unary('/t.T/Echo', Buffer.alloc(100_000))),
    )

    expect(answers.every((answer) => answer.length === 100_000)).toBe(true)
  })

  test("a call's metadata and deadline reach the handler", async () => {
    const { port } = await startSampleServer()
    const channel = channelTo(port)
    // Connect first, because the timeout also runs while connecting.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    // Header compression sends a repeated value as a reference, so one token is repeated.
    for (const token of ['a', 'a', 'b']) {
      const response = await channel.unary('/t.T/Meta', Buffer.alloc(0), { metadata: { token }, timeout: 5000 })
      expect(Buffer.from(response).toString()).toBe(`${token} 5000`)
    }
  })

  test('invalid metadata is rejected', async () => {
    const { port } = await startSampleServer()
    const channel = channelTo(port)
    await channel.ready()

    await expect(channel.unary('/t.T/Meta', Buffer.alloc(0), { metadata: { Token: 'x' } })).rejects.toThrow(
      'use lower-case letters',
    )
    await expect(channel.unary('/t.T/Meta', Buffer.alloc(0), { metadata: { token: 'ö' } })).rejects.toThrow(
      'not printable ASCII',
    )
  })

  test('an error has its code, message and trailers', async () => {
    const { port } = await startSampleServer()

    const error = await failureOf(channelTo(port).unary('/t.T/Fail', Buffer.alloc(0)))
    expect(error).toMatchObject({ code: failedPrecondition, message: 'nö, 100%', mayHaveBeenSent: true })
    expect(error.trailers.get('synod-outcome')).toBe('rejected')
  })

  test('an unknown method and an oversized request fail with their own codes', async () => {
    const { port } = await startSampleServer()

    const unknown = await failureOf(channelTo(port).unary('/t.T/Nope', Buffer.alloc(0)))
    // The default limit is 2 MiB.
    const oversized = await failureOf(channelTo(port).unary('/t.T/Echo', Buffer.alloc(2_200_000)))

    expect(unknown).toMatchObject({ code: Code.unimplemented })
    expect(oversized).toMatchObject({ code: Code.resourceExhausted })
  })

  test('large messages pass in both directions', async () => {
    const { port } = await startSampleServer({ messageBytesMax: 16 * 1024 * 1024 })
    const channel = channelTo(port)

    expect((await channel.unary('/t.T/Large', sizeRequest(20_000_000))).length).toBe(20_000_000)

    // Two large calls at once, each with its own byte value, so that mixed frames would show.
    const [ones, twos] = await Promise.all([
      channel.unary('/t.T/Echo', Buffer.alloc(8_000_000, 1)),
      channel.unary('/t.T/Echo', Buffer.alloc(5_000_000, 2)),
    ])
    expect(Buffer.alloc(8_000_000, 1).equals(ones)).toBe(true)
    expect(Buffer.alloc(5_000_000, 2).equals(twos)).toBe(true)
  })

  test('draining ends the channel without losing a call', async () => {
    const { server, port } = await startSampleServer()
    const channel = channelTo(port)
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    // These calls leave before the client has read the server's GOAWAY, so they must still be served.
    const drained = server.drain(5000)
    const answers = await Promise.all(Array.from({ length: 50 }, () => channel.unary('/t.T/Echo', Buffer.alloc(0))))
    expect(answers.length).toBe(50)

    await drained
    expect(channel.closed).toBe(true)
    expect(await failureOf(channel.unary('/t.T/Echo', Buffer.alloc(0)))).toMatchObject({
      code: Code.unavailable,
      mayHaveBeenSent: false,
    })
  })
})
