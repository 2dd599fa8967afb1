// Tests of clients that send requests and do not read the responses. `dial` opens a raw socket, and `hello` is an
// HTTP/2 client's first bytes. The server from `start` has three methods: Echo, Megabyte, which responds with 1 MiB,
// and Keep, which only adds its call to `calls`, for the test to respond to.
//
// `start` takes the server's limits on waiting responses, and `limitHits` counts how often they were reached:
//
//     limit                  above it, the server                                     counter
//     unsentBytesMax         defers a connection's requests (by default at 4 MiB)     unsent_answers
//     unreadBytesMax         closes the connection                                    unread_answers
//     unreadBytesInAllMax    closes the connection that has the most unread bytes     unread_answers
//     backlogBytesMax        writes no more messages until the socket drains
import net from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { FrameType, Setting } from '../../src/grpc/http2/frames.ts'
import type { Unary } from '../../src/grpc/index.ts'
import { frame, hello, isAnswer, number, request, setting, split, type RawClient } from '../fixtures/grpc/raw-client.ts'
import { atEnd, closeAll, dial, pause, start } from '../fixtures/grpc/sample-servers.ts'
import { eventually } from '../fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

const mebibyte = 1024 * 1024

/** Gives the server no flow-control window, so that it cannot send the body of any response. */
const noWindow = frame(FrameType.settings, 0, 0, setting(Setting.initialWindowSize, 0))

/** The bytes of `count` calls, by default to Echo. A client's streams have the odd IDs 1, 3, 5 and so on. */
function requests(count: number, path?: string): Buffer[] {
  return Array.from({ length: count }, (_, i) => request(2 * i + 1, path))
}

test('requests are deferred while 4 MiB of responses wait for a window, and all run when it opens', async () => {
  const { port, server } = await start()
  const wire = dial(port)
  const calls = requests(50, '/t.T/Megabyte')
  // The PING's acknowledgement shows that the server has read all calls.
  const ping = frame(FrameType.ping, 0, 0, Buffer.alloc(8))

  wire.socket.write(Buffer.concat([hello, noWindow, ...calls, ping]))
  await wire.until((seen) => seen.some(({ type }) => type === FrameType.ping))

  const responsesSent = (): number =>
    server.counters.methods.find(({ path }) => path === '/t.T/Megabyte')?.messagesSent ?? 0
  expect(responsesSent()).toBe(4)
  expect(server.counters.limitHits.unsent_answers).toBe(1)

  // Give the connection, and then every stream, a window far larger than all responses together.
  const openWindows = Buffer.concat([
    frame(FrameType.windowUpdate, 0, 0, number(0x7000_0000)),
    frame(FrameType.settings, 0, 0, setting(Setting.initialWindowSize, 2 ** 30)),
  ])

  // From here on, only count the bytes. The raw client's own listener would copy all of them at every read.
  let received = 0
  wire.socket.removeAllListeners('data')
  wire.socket.on('data', (piece: Buffer) => (received += piece.length))
  wire.socket.write(openWindows)
  await expect.poll(() => received).toBeGreaterThanOrEqual(calls.length * mebibyte)
  expect(responsesSent()).toBe(calls.length)
})

test('deferred requests run even if the socket never fills and the client sends nothing more', async () => {
  const { port, server } = await start({ unsentBytesMax: 200 })
  const wire = dial(port)

  wire.socket.write(Buffer.concat([hello, ...requests(50)]))

  const lastStreamId = 2 * 50 - 1
  const hasLastResponse = isAnswer(lastStreamId)
  await expect.poll(() => hasLastResponse(split(wire.bytes))).toBe(true)
  expect(server.counters.limitHits.unsent_answers).toBe(1)
})

test('a connection is closed if too many responses are never read', async () => {
  const { port, server, calls } = await start({ unreadBytesMax: 8 * mebibyte })
  const wire = dial(port)
  wire.socket.write(Buffer.concat([hello, noWindow, ...requests(20, '/t.T/Keep')]))
  await expect.poll(() => calls.length).toBeGreaterThanOrEqual(20)

  for (const call of calls) call.respond(new Uint8Array(mebibyte))

  const frames = await wire.untilClosed()
  expect(frames.find(({ type }) => type === FrameType.goaway)?.payload.toString('latin1')).toContain(
    'too many responses are waiting for this client to read them',
  )
  expect(server.counters.limitHits.unread_answers).toBe(1)
})

test('at the total limit, the client with the most unread responses is disconnected and the others are not', async () => {
  const { port, server, calls } = await start({ unreadBytesInAllMax: 8 * mebibyte })
  const connectWithCalls = (count: number): RawClient => {
    const wire = dial(port)
    wire.socket.write(Buffer.concat([hello, noWindow, ...requests(count, '/t.T/Keep')]))
    return wire
  }
  const greedy = connectWithCalls(6)
  connectWithCalls(3)
  connectWithCalls(3)
  await expect.poll(() => calls.length).toBeGreaterThanOrEqual(6 + 3 + 3)

  for (const call of calls) call.respond(new Uint8Array(mebibyte))

  await eventually(() => server.connections === 2)
  const frames = await greedy.untilClosed()
  expect(frames.some(({ type }) => type === FrameType.goaway)).toBe(true)
  expect(server.counters.limitHits.unread_answers).toBe(1)
})

test('the server stops reading from a client until that client reads', async () => {
  const handled: string[] = []
  const long = 'x'.repeat(1000)
  // Each call fails with a long message, which is sent in headers and so needs no flow-control window.
  const failedPrecondition = 9
  const unary = (call: Unary): void => {
    handled.push(call.path)
    call.fail(failedPrecondition, long)
  }
  const routes = new Map([['/t.T/Fail', { unary }]])
  const { port } = await start({ backlogBytesMax: 64 * 1024 }, { routes })
  const socket = net.connect(port, '127.0.0.1')
  atEnd(() => void socket.destroy())
  socket.pause()
  using serverPause = vi.spyOn(net.Socket.prototype, 'pause')

  const total = 30_000
  socket.write(Buffer.concat([hello, ...requests(total, '/t.T/Fail')]))

  // Wait until the server has paused its socket, and then makes no more progress. A busy machine alone could cause the
  // latter.
  await expect.poll(() => serverPause.mock.calls.length > 0 || handled.length === total).toBe(true)
  let handledBefore: number
  do {
    handledBefore = handled.length
    await pause(100)
  } while (handled.length > handledBefore)

  expect(handled.length).toBeLessThan(total)

  let received = 0
  socket.on('data', (piece: Buffer) => (received += piece.length))
  socket.resume()
  await expect.poll(() => received).toBeGreaterThanOrEqual(total * long.length)
  expect(handled.length).toBe(total)
})
