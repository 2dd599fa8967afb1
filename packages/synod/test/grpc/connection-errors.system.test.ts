// HTTP/2 frames that break the protocol must make the gRPC server end the connection with the right error code.
//
// `frame(type, flags, streamId, payload?)` builds any frame, where stream 0 is the connection itself. `hello` is a
// client's correct first bytes, `open(streamId)` a valid HEADERS frame, and `request(streamId)` a complete request.
import { afterEach, test } from 'vitest'
import { ErrorCode, Flag, FrameType, preface, Setting } from '../../src/grpc/http2/frames.ts'
import { expectConnectionError } from '../fixtures/grpc/connection-error.ts'
import { methodGet } from '../fixtures/grpc/hpack-fields.ts'
import { block, frame, hello, number, open, request, setting, settings } from '../fixtures/grpc/raw-client.ts'
import { closeAll } from '../fixtures/grpc/sample-servers.ts'

afterEach(closeAll)

const { protocolError, frameSizeError, flowControlError, compressionError, streamClosed } = ErrorCode
const noFlags = 0
const windowMax = 2 ** 31 - 1

/** A payload for a padded frame. Its first byte announces more padding than the one byte that follows. */
const overpadded = (paddingLength: number, byte: number): Buffer => Buffer.from([paddingLength, byte])

const cases = [
  { title: 'a first frame that is not SETTINGS', bytes: [preface, open(1)], code: protocolError },

  { title: 'DATA on stream 0', bytes: [hello, frame(FrameType.data, noFlags, 0)], code: protocolError },
  {
    title: 'DATA on a stream that was not opened',
    bytes: [hello, frame(FrameType.data, noFlags, 7)],
    code: protocolError,
  },
  {
    title: 'more padding than DATA',
    bytes: [hello, open(1), frame(FrameType.data, Flag.padded, 1, overpadded(2, 0))],
    code: protocolError,
  },

  { title: 'HEADERS on stream 0', bytes: [hello, open(0)], code: protocolError },
  { title: 'HEADERS on an even stream', bytes: [hello, open(2)], code: protocolError },
  { title: 'HEADERS on a closed stream', bytes: [hello, request(3), request(3)], code: streamClosed },
  {
    title: 'HEADERS with too much padding',
    bytes: [hello, frame(FrameType.headers, Flag.endHeaders | Flag.padded, 1, overpadded(9, methodGet))],
    code: protocolError,
  },
  {
    title: 'a header block that is interrupted by SETTINGS',
    bytes: [hello, frame(FrameType.headers, noFlags, 1, block('/t.T/Echo')), settings],
    code: protocolError,
  },
  {
    title: 'CONTINUATION of another stream',
    bytes: [hello, frame(FrameType.headers, noFlags, 1), frame(FrameType.continuation, Flag.endHeaders, 3)],
    code: protocolError,
  },
  {
    title: 'CONTINUATION without HEADERS',
    bytes: [hello, frame(FrameType.continuation, Flag.endHeaders, 1)],
    code: protocolError,
  },
  {
    title: 'a header block that cannot be decoded',
    bytes: [hello, frame(FrameType.headers, Flag.endHeaders, 1, Buffer.from([0xff, 0xff]))],
    code: compressionError,
  },
  {
    title: 'PUSH_PROMISE from a client',
    bytes: [hello, frame(FrameType.pushPromise, Flag.endHeaders, 1, number(2))],
    code: protocolError,
  },

  {
    title: 'PING of seven bytes',
    bytes: [hello, frame(FrameType.ping, noFlags, 0, Buffer.alloc(7))],
    code: frameSizeError,
  },
  {
    title: 'PING on a stream',
    bytes: [hello, frame(FrameType.ping, noFlags, 1, Buffer.alloc(8))],
    code: protocolError,
  },

  {
    title: 'SETTINGS of seven bytes',
    bytes: [hello, frame(FrameType.settings, noFlags, 0, Buffer.alloc(7))],
    code: frameSizeError,
  },
  { title: 'SETTINGS on a stream', bytes: [hello, frame(FrameType.settings, noFlags, 1)], code: protocolError },
  {
    title: 'a SETTINGS acknowledgement with a payload',
    bytes: [hello, frame(FrameType.settings, Flag.ack, 0, setting(Setting.headerTableSize, 1))],
    code: frameSizeError,
  },
  {
    title: 'ENABLE_PUSH of 2',
    bytes: [hello, frame(FrameType.settings, noFlags, 0, setting(Setting.enablePush, 2))],
    code: protocolError,
  },
  {
    title: 'an initial window of 2^31',
    bytes: [hello, frame(FrameType.settings, noFlags, 0, setting(Setting.initialWindowSize, windowMax + 1))],
    code: flowControlError,
  },
  {
    title: 'a maximum frame size of 1',
    bytes: [hello, frame(FrameType.settings, noFlags, 0, setting(Setting.maxFrameSize, 1))],
    code: protocolError,
  },

  {
    title: 'WINDOW_UPDATE with an increment of 0',
    bytes: [hello, frame(FrameType.windowUpdate, noFlags, 0, number(0))],
    code: protocolError,
  },
  {
    title: 'WINDOW_UPDATE of three bytes',
    bytes: [hello, frame(FrameType.windowUpdate, noFlags, 0, Buffer.alloc(3))],
    code: frameSizeError,
  },
  {
    title: 'WINDOW_UPDATE of a stream that was not opened',
    bytes: [hello, frame(FrameType.windowUpdate, noFlags, 9, number(1))],
    code: protocolError,
  },
  {
    title: "WINDOW_UPDATE that overflows the connection's window",
    bytes: [hello, frame(FrameType.windowUpdate, noFlags, 0, number(windowMax))],
    code: flowControlError,
  },

  {
    title: 'RST_STREAM of a stream that was not opened',
    bytes: [hello, frame(FrameType.rstStream, noFlags, 9, number(ErrorCode.cancel))],
    code: protocolError,
  },
  {
    title: 'RST_STREAM of three bytes',
    bytes: [hello, open(1), frame(FrameType.rstStream, noFlags, 1, Buffer.alloc(3))],
    code: frameSizeError,
  },
  {
    title: 'GOAWAY of seven bytes',
    bytes: [hello, frame(FrameType.goaway, noFlags, 0, Buffer.alloc(7))],
    code: frameSizeError,
  },
]

for (const { title, bytes, code } of cases) {
  test(`${title} ends the connection`, async () => {
    await expectConnectionError(bytes, { code })
  })
}
