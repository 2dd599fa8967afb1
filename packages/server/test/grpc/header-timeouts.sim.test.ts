import { expect, test } from 'vitest'
import { ErrorCode, Flag, FrameType } from '../../../synod/src/grpc/http2/frames.ts'
import { block, frame, hello, isAnswer, open, request, split } from '../../../synod/test/fixtures/grpc/raw-client.ts'
import { atEnd, dial, expectServed, pause, start } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { simulate } from './simulate.ts'

// Goal: the library's gRPC server gives a client `headerTimeoutMs` to complete each frame and each header block, but
// does not limit the time for a whole request. Method: raw frames, in simulated time.
//
// `start(limits)` starts a server, and `dial` opens a plain socket to it. `hello` is HTTP/2's preface with a SETTINGS
// frame. `frame(type, flags, stream, payload)` encodes a frame, `open(stream)` the headers of a call, and
// `request(stream)` a whole call. `isAnswer(stream)` detects that call's response. `server.counters.limitHits` counts
// how often each limit has taken effect.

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
