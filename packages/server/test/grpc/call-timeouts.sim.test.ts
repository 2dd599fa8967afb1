import { once } from 'node:events'
import { createServer } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { GrpcChannel, GrpcServer } from '../../../synod/src/grpc/index.ts'
import { channelTo, dial, listening, start } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { eventually, Handlers, open } from '../../../synod/test/fixtures/grpc/stream-samples.ts'
import { simulate } from './simulate.ts'

// Goal: deadlines and grace periods end the library's gRPC calls, but not early. Method: its client and its server, in
// simulated time.
//
// There are two sample services. `start` serves `/t.T/`, whose `Echo` responds at once, and whose `Keep` never does.
// `startStreaming` serves `/t.S/`: its `Unary` and its stream `Echo` respond at once, and its stream `Hold` never does.
// `handlers.calls` has the calls of `Hold`, and `handlers.seen` says how each stream has ended. `open` starts a stream,
// and `eventually` waits for a condition.

const deadlineExceeded = 4
const unavailable = 14

async function startStreaming(): Promise<{ server: GrpcServer; handlers: Handlers; channel: GrpcChannel }> {
  const handlers = new Handlers()
  const { server, port } = await listening({ routes: handlers.routes })
  return { server, handlers, channel: channelTo(port) }
}

test('a deadline ends the call, and only the call', () =>
  simulate(async () => {
    const { port } = await start()
    const channel = channelTo(port)
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    const late = channel.unary('/t.T/Keep', Buffer.alloc(0), { timeout: 20 })

    await expect(late).rejects.toMatchObject({ name: 'GrpcError', code: deadlineExceeded, mayHaveBeenSent: true })
    expect(await channel.unary('/t.T/Echo', Buffer.alloc(3))).toHaveLength(3)
  }))

test('a deadline ends a stream on both sides', () =>
  simulate(async () => {
    const { channel, handlers } = await startStreaming()
    // Connect first, because the timeout also runs while connecting.
    await channel.unary('/t.S/Unary', new Uint8Array(1))

    const call = open(channel, '/t.S/Hold', { timeout: 150 })
    await eventually(() => handlers.calls.length === 1)
    expect(handlers.calls[0]?.deadline).toBe(150)

    expect((await call.ended()).error).toMatchObject({ code: deadlineExceeded })
    await eventually(() => handlers.seen.length > 0)
    expect(handlers.seen).toEqual(['cancelled'])
  }))

test('a drain lets streams run for the grace period, and then ends them with code 14', () =>
  simulate(async () => {
    const { channel, handlers, server } = await startStreaming()
    const call = open(channel, '/t.S/Echo')
    call.stream.send(new Uint8Array(1))
    await call.until(() => call.messages.length === 1)

    // The stream still echoes a message during the grace period of 100 ms.
    const drained = server.drain(100)
    call.stream.send(new Uint8Array(2))
    await call.until(() => call.messages.length === 2)

    expect((await call.ended()).error).toMatchObject({ code: unavailable, message: 'the server is stopping' })
    await drained
    expect(handlers.seen).toEqual(['cancelled'])
    await eventually(() => server.counters.connectionsOpen === 0)
  }))

test('a drain waits for a connection that was handed over, and closes it after the grace period', () =>
  simulate(async () => {
    // The gRPC server hands connections that are not HTTP/2 to `other`, here an HTTP/1.1 server.
    const http = createServer()
    const other = (socket: Socket, firstBytes: Uint8Array): void => {
      socket.unshift(firstBytes)
      http.emit('connection', socket)
      socket.resume()
    }
    const defaultLimits = {}
    const { server, port } = await start(defaultLimits, { other })
    // `dial` opens a plain socket.
    const wire = dial(port)
    // The announced body never comes.
    wire.socket.write('POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 100\r\n\r\n')
    await once(http, 'request')

    const drained = server.drain(100)

    expect(await Promise.race([drained, sleep(90, 'draining')])).toBe('draining')
    expect(wire.closed).toBe(false)
    await drained
    await wire.untilClosed()
    await eventually(() => server.counters.connectionsOpen === 0)
  }))

test("a call's duration is recorded when it ends, and not before", () =>
  simulate(async () => {
    const { server, handlers, channel } = await startStreaming()
    const held = open(channel, '/t.S/Hold')
    await eventually(() => handlers.calls.length === 1)
    // A histogram of the method's durations, in seconds.
    const durations = server.counters.methods.find(({ path }) => path === '/t.S/Hold')?.handling
    const count = (): number | undefined => durations?.counts.reduce((sum, bucket) => sum + bucket, 0)
    expect(count()).toBe(0)

    await sleep(600)
    held.stream.cancel()

    await eventually(() => count() === 1)
    expect(durations?.sum).toBeCloseTo(0.6, 1)
  }))
