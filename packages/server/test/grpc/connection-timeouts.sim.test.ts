import { expect, test } from 'vitest'
import { ErrorCode, Flag, FrameType } from '../../../synod/src/grpc/http2/frames.ts'
import type { Unary } from '../../../synod/src/grpc/index.ts'
import {
  block,
  frame,
  hello,
  isAnswer,
  number,
  open,
  request,
  split,
} from '../../../synod/test/fixtures/grpc/raw-client.ts'
import { atEnd, dial, expectServed, pause, start } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { eventually } from '../../../synod/test/fixtures/grpc/stream-samples.ts'
import { simulate } from './simulate.ts'

// Goal: the library's gRPC server disconnects slow clients, and only those. Method: raw frames, in simulated time.
//
// `start(limits)` starts a server, and `dial` opens a plain socket to it. `hello` is HTTP/2's preface with a SETTINGS
// frame. `frame(type, flags, stream, payload)` encodes a frame, `open(stream)` the headers of a call, and
// `request(stream)` a whole call. `isAnswer(stream)` tests whether the received frames include that call's response.
// Calls have odd stream IDs. `server.counters.limitHits` counts how often each limit has taken effect.

// Each case starts a second call, on stream 3, and never completes its headers.
const halfHeaders = open(3).subarray(0, 12)
/** Without the flag END_HEADERS, a header block continues in the next frame. */
const noFlags = 0
const openBlock = frame(FrameType.headers, noFlags, 3, block('/t.T/Echo'))
/** The header `x: y` as an HPACK literal. */
const oneMoreHeader = Buffer.from('\x00\x01x\x01y')
const continuation = frame(FrameType.continuation, noFlags, 3, oneMoreHeader)

test.each([
  { what: 'a frame that does not end', first: halfHeaders, repeated: Uint8Array.of(0) },
  { what: 'a header block that does not end', first: openBlock, repeated: Buffer.alloc(0) },
  { what: 'a header block that goes on for ever', first: openBlock, repeated: continuation },
])('$what ends the connection, however steadily it grows', ({ first, repeated }) =>
  simulate(async () => {
    const { server, port } = await start({ headerTimeoutMs: 200 })
    const wire = dial(port)
    wire.socket.write(Buffer.concat([hello, request(1)]))
    await wire.until(isAnswer(1))

    wire.socket.write(first)
    const timer = setInterval(() => void wire.socket.write(repeated), 50)
    atEnd(() => clearInterval(timer))

    await Promise.race([wire.untilClosed(), pause(5000)])
    const goaway = split(wire.bytes).find(({ type }) => type === FrameType.goaway)
    // A GOAWAY frame has 4 bytes for the last stream's ID, and then the error code.
    expect(goaway?.payload.readUInt32BE(4)).toBe(ErrorCode.enhanceYourCalm)
    expect(server.counters.limitHits.header_timeout).toBe(1)
    // Other clients are still served.
    await expectServed(port)
  }),
)

test('a request may take any time as long as its frames complete', () =>
  simulate(async () => {
    const { server, port } = await start({ headerTimeoutMs: 150 })
    const wire = dial(port)
    wire.socket.write(Buffer.concat([hello, open(1)]))

    // Announce a message of 40 bytes, and send them one by one, in frames that each arrive in two parts.
    const messageBytes = 40
    const grpcPrefix = Buffer.from([0, 0, 0, 0, messageBytes])
    wire.socket.write(frame(FrameType.data, noFlags, 1, grpcPrefix))
    for (let sent = 1; sent <= messageBytes; sent++) {
      const piece = frame(FrameType.data, sent === messageBytes ? Flag.endStream : noFlags, 1, Buffer.alloc(1))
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

    const nextId = 2 * ids.length + 1
    const resets = ids.map((id) => frame(FrameType.rstStream, noFlags, id, number(ErrorCode.cancel)))
    wire.socket.write(Buffer.concat([...resets, request(nextId)]))

    // The connection still serves the call after the resets.
    const hasResponse = isAnswer(nextId)
    const frames = await wire.until(hasResponse)
    expect(hasResponse(frames)).toBe(true)
  }))
