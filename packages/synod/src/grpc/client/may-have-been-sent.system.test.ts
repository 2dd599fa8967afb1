import { afterEach, describe, expect, test } from 'vitest'
import { Code } from '../index.ts'
import { channelTo, closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'
import { failureAfterTimeout, failureOf, startSampleServer } from '../../../test/fixtures/grpc/unary-calls.ts'

// A failed call's `mayHaveBeenSent` is false only if the server has certainly not processed the call, so that it is
// safe to send again. These tests check it after lost connections, timeouts and cancellations.
//
// `channelTo(port)` creates a client, which connects in the background. The sample server's method `Echo` returns its
// request, and `Never` does not respond.

afterEach(closeAll)

describe('a failed call reports whether it may have been sent', () => {
  test('not sent if no server is listening', async () => {
    const { server, port } = await startSampleServer()
    await server.close()

    expect(await failureOf(channelTo(port).unary('/t.T/Echo', Buffer.alloc(0)))).toMatchObject({
      code: Code.unavailable,
      mayHaveBeenSent: false,
    })
  })

  test('possibly sent if the connection is lost later', async () => {
    const { server, port } = await startSampleServer()
    const channel = channelTo(port)
    const inFlight = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0)))
    // Once a later call has its response, the server has received the first one.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    await server.close()
    expect(await inFlight).toMatchObject({ code: Code.unavailable, mayHaveBeenSent: true })
  })

  test('not sent if it times out while connecting', async () => {
    const { server, port } = await startSampleServer()

    const channel = channelTo(port)
    const late = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { timeout: 1 }))
    await Promise.resolve()
    // Block until the timeout has passed. Timers run before socket events.
    const blockedUntil = performance.now() + 10
    while (performance.now() < blockedUntil);

    expect(await late).toMatchObject({ code: Code.deadlineExceeded, mayHaveBeenSent: false })

    // The connection completes afterward, and the call that timed out is not sent on it.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    expect(server.counters.streamsOpen).toBe(0)
  })
})

describe('a call that the client gives up', () => {
  test('not sent if it times out while the server is at its concurrency limit', async () => {
    const { port } = await startSampleServer({ concurrentStreamsMax: 1 })
    const channel = channelTo(port)

    // The first call takes the only stream that the server allows, and never gets a response.
    const first = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0)))
    const second = await failureAfterTimeout(channel, '/t.T/Echo', { request: 'second', timeout: 50 })

    expect(second).toMatchObject({ code: Code.deadlineExceeded, mayHaveBeenSent: false })
    channel.close()
    await first
  })

  test('not sent if aborted while queued, and possibly sent if aborted later', async () => {
    const { server, port } = await startSampleServer()
    const channel = channelTo(port)
    const abort = new AbortController()
    const { signal } = abort

    // The channel is still connecting, so the call is queued.
    const queued = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { signal }))
    abort.abort()
    expect(await queued).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: false })

    // The channel is connected, but the signal is already aborted when the call is made.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    const alreadyAborted = await failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { signal }))
    expect(alreadyAborted).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: false })

    // The server has the request when the call is aborted, because it has responded to a later call.
    const laterAbort = new AbortController()
    const inFlight = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { signal: laterAbort.signal }))
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    laterAbort.abort()
    expect(await inFlight).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: true })

    // The server has ended the aborted call too.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    expect(server.counters.streamsOpen).toBe(0)
  })

  test('possibly sent if its channel is closed', async () => {
    const { port } = await startSampleServer()
    const channel = channelTo(port)
    const inFlight = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0)))
    // Once a later call has its response, the server has received the first one.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    channel.close()
    expect(await inFlight).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: true })
  })
})
