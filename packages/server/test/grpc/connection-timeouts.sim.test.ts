import { expect, test } from 'vitest'
import { ErrorCode, Flag, FrameType, preface } from '../../../synod/src/grpc/http2/frames.ts'
import type { Unary } from '../../../synod/src/grpc/index.ts'
import {
  block,
  frame,
  hello,
  isAnswer,
  number,
  open,
  request,
  settings,
  split,
} from '../../../synod/test/fixtures/grpc/raw-client.ts'
import { atEnd, dial, expectServed, pause, start } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { eventually } from '../../../synod/test/fixtures/grpc/stream-samples.ts'
import { simulate } from './simulate.ts'

// Goal: the library's gRPC server disconnects slow clients, and only those. Method: raw frames, in simulated time.
// `start(limits)` starts a server, and `dial` opens a plain socket to it. `hello` is HTTP/2's preface with a SETTINGS
// frame. `frame(type, flags, stream, payload)` encodes a frame, `open(stream)` the headers of a call, and
// `request(stream)` a whole call. `isAnswer(stream)` tests whether the received frames include that call's response.
// Calls have odd stream IDs. `server.counters.limitHits` counts how often each limit has taken effect.

test('a client that does not complete its preface and SETTINGS in time is disconnected', () =>
  simulate(async () => {
    const { server, port } = await start({ handshakeTimeoutMs: 150 })
    const silent = dial(port)
    const dripping = dial(port)
    const withoutSettings = dial(port)

    withoutSettings.socket.write(preface)
    for (const byte of preface.subarray(0, 8)) {
      dripping.socket.write(Uint8Array.of(byte))
      await pause(10)
    }

    await Promise.all([silent, dripping, withoutSettings].map(async (client) => client.untilClosed()))
    expect(server.counters.limitHits.handshake_timeout).toBe(3)
  }))

test('trickling bytes does not extend the handshake timeout', () =>
  simulate(async () => {
    const { server, port } = await start({ handshakeTimeoutMs: 200, headerTimeoutMs: 1000 })
    const wire = dial(port)

    wire.socket.write(Buffer.concat([preface, settings.subarray(0, 4)]))
    for (const byte of settings.subarray(4, 8)) {
      await pause(40)
      wire.socket.write(Uint8Array.of(byte))
    }

    await wire.untilClosed()
    expect(server.counters.limitHits.handshake_timeout).toBe(1)
  }))

// Each of these starts a second call, on stream 3, and never completes its headers.
const halfHeaders = open(3).subarray(0, 12)
// A HEADERS frame and a CONTINUATION frame, both without the flag END_HEADERS. The latter adds the header `x: y`.
const openBlock = frame(FrameType.headers, 0, 3, block('/t.T/Echo'))
const continuation = frame(FrameType.continuation, 0, 3, Buffer.from([0, 1, 120, 1, 121]))

test.each([
  ['a frame that does not end', halfHeaders, Uint8Array.of(0)],
  ['a header block that does not end', openBlock, Buffer.alloc(0)],
  ['a header block that goes on for ever', openBlock, continuation],
])('%s ends the connection, however steadily it grows', (_, first, drip) =>
  simulate(async () => {
    const { server, port } = await start({ headerTimeoutMs: 200 })
    const wire = dial(port)
    wire.socket.write(Buffer.concat([hello, request(1)]))
    await wire.until(isAnswer(1))

    wire.socket.write(first)
    const timer = setInterval(() => void wire.socket.write(drip), 50)
    atEnd(() => clearInterval(timer))

    await Promise.race([wire.untilClosed(), pause(5000)])
    const frames = split(wire.bytes)
    // A GOAWAY frame has the last stream's ID, and then the error code.
    expect(frames.find(({ type }) => type === FrameType.goaway)?.payload.readUInt32BE(4)).toBe(
      ErrorCode.enhanceYourCalm,
    )
    expect(server.counters.limitHits.header_timeout).toBe(1)
    await expectServed(port)
  }),
)

test('a request may take any time as long as its frames complete', () =>
  simulate(async () => {
    const { server, port } = await start({ headerTimeoutMs: 150 })
    const wire = dial(port)
    wire.socket.write(Buffer.concat([hello, open(1)]))

    // Announce a message of 40 bytes, and send them one by one, in frames that each arrive in two parts.
    const message = Buffer.from([0, 0, 0, 0, 40])
    wire.socket.write(frame(FrameType.data, 0, 1, message))
    for (let i = 0; i < 40; i++) {
      const piece = frame(FrameType.data, i === 39 ? Flag.endStream : 0, 1, Buffer.alloc(1))
      wire.socket.write(piece.subarray(0, 5))
      await pause(5)
      wire.socket.write(piece.subarray(5))
      await pause(5)
    }

    await wire.until(isAnswer(1))
    expect(server.counters.limitHits.header_timeout).toBe(0)
  }))

test('a client that reads nothing while its socket is full is disconnected', () =>
  simulate(async () => {
    const stalling = { backlogBytesMax: 64 * 1024, unsentBytesMax: 1024 * 1024, stallTimeoutMs: 300 }
    const failedPrecondition = 9
    const fail = { unary: (call: Unary) => call.fail(failedPrecondition, 'x'.repeat(500)) }
    const { server, port } = await start(stalling, { routes: new Map([['/t.T/Fail', fail]]) })
    const wire = dial(port)

    wire.socket.pause()
    // Each call gets an error of 500 bytes, which is not read.
    const flood = Array.from({ length: 10_000 }, (_, i) => request(2 * i + 1, '/t.T/Fail'))
    wire.socket.write(Buffer.concat([hello, ...flood]))

    await eventually(() => server.counters.limitHits.stall_timeout === 1)
    // Before that, the server had stopped taking further requests from this client.
    expect(server.counters.limitHits.unsent_answers).toBe(1)
    await eventually(() => server.connections === 0)
  }))

test('an idle connection is closed gracefully, without losing a call', () =>
  simulate(async () => {
    const { server, port } = await start({ idleTimeoutMs: 200 })
    const wire = dial(port)
    wire.socket.write(hello)
    // Pings do not count as activity.
    const pinging = setInterval(() => void wire.socket.write(frame(FrameType.ping, 0, 0, Buffer.alloc(8))), 30)
    atEnd(() => clearInterval(pinging))

    const seen = await wire.until((frames) => frames.some(({ type }) => type === FrameType.goaway))
    // The first GOAWAY has the highest possible stream ID, so it refuses no call yet.
    expect(seen.find(({ type }) => type === FrameType.goaway)?.payload.readUInt32BE(0)).toBe(0x7fff_ffff)

    // This request was in flight when the server sent GOAWAY.
    wire.socket.write(request(1))
    await wire.until(isAnswer(1))
    // The acknowledgment of the server's PING shows that no further call is in flight.
    wire.socket.write(frame(FrameType.ping, Flag.ack, 0, Buffer.alloc(8)))

    await wire.untilClosed()
    expect(server.counters.limitHits.idle_timeout).toBe(1)
  }))

test('a client that ignores GOAWAY is disconnected', () =>
  simulate(async () => {
    const { server, port } = await start({ idleTimeoutMs: 100, keepaliveTimeoutMs: 100 })
    const wire = dial(port)
    wire.socket.write(hello)

    await wire.untilClosed()
    expect(server.connections).toBe(0)
  }))

test('cancelling many long-lived calls at once is not a rapid reset', () =>
  simulate(async () => {
    const { port, calls } = await start({ resetsPerSecondMax: 10 })
    const wire = dial(port)
    const ids = Array.from({ length: 100 }, (_, i) => 2 * i + 1)
    // The method `Keep` adds its call to `calls`, and never responds.
    wire.socket.write(Buffer.concat([hello, ...ids.map((id) => request(id, '/t.T/Keep'))]))
    await eventually(() => calls.length === 100)
    // A reset counts as rapid only within a second of its call's start.
    await pause(1100)

    const resets = ids.map((id) => frame(FrameType.rstStream, 0, id, number(ErrorCode.cancel)))
    wire.socket.write(Buffer.concat([...resets, request(201)]))

    // The connection still serves the call after the resets.
    expect(isAnswer(201)(await wire.until(isAnswer(201)))).toBe(true)
  }))

test('a client that sends no preface, or half of one, is disconnected', () =>
  simulate(async () => {
    const { port } = await start({ handshakeTimeoutMs: 50 })
    const silent = dial(port)
    const half = dial(port)
    const whole = dial(port)

    half.socket.write(preface.subarray(0, 10))
    whole.socket.write(preface)

    await Promise.all([silent, half, whole].map(async (client) => client.untilClosed()))
    expect(whole.bytes.toString('latin1')).toContain('no SETTINGS arrived')
  }))

test('a silent client is disconnected unless it acknowledges a PING', () =>
  simulate(async () => {
    const { server, port } = await start({ keepaliveIntervalMs: 50, keepaliveTimeoutMs: 50 })
    const alive = dial(port)
    const silent = dial(port)
    const pong = frame(FrameType.ping, Flag.ack, 0, Buffer.alloc(8))
    alive.socket.on('data', () => alive.socket.write(pong))

    for (const client of [alive, silent]) client.socket.write(hello)

    await silent.untilClosed()
    await pause(1000)
    expect(server.connections).toBe(1)
  }))
