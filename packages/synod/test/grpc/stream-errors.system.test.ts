// An HTTP/2 error that concerns only one stream must make the gRPC server reset that stream, and keep the connection.
//
// `frame(type, flags, streamId, payload?)` builds any frame. `hello` is a client's correct first bytes, `open` a valid
// HEADERS frame, and `request` a complete request. The method Keep never responds, so its streams stay open.
import { afterEach, expect, test } from 'vitest'
import { ErrorCode, Flag, FrameType } from '../../src/grpc/http2/frames.ts'
import { methodPost, schemeHttp, trailerBlock } from '../fixtures/grpc/hpack-fields.ts'
import { block, frame, hello, message, number, open, request } from '../fixtures/grpc/raw-client.ts'
import { closeAll, dial, start } from '../fixtures/grpc/sample-servers.ts'

afterEach(closeAll)

const { protocolError, flowControlError, streamClosed, refusedStream } = ErrorCode
const noFlags = 0
const windowMax = 2 ** 31 - 1

/** Opens stream 1 with valid headers, followed by this one. */
function openWithHeader(name: string, value: string): Buffer {
  return frame(FrameType.headers, Flag.endHeaders, 1, block('/t.T/Echo', [[name, value]]))
}

const cases = [
  { title: 'a header name with capitals', frames: [openWithHeader('Token', 'x')], code: protocolError },
  { title: 'a header that only HTTP/1 allows', frames: [openWithHeader('connection', 'close')], code: protocolError },
  { title: 'a te header other than "trailers"', frames: [openWithHeader('te', 'gzip')], code: protocolError },
  { title: 'an unknown pseudo-header', frames: [openWithHeader(':status', '200')], code: protocolError },
  {
    title: 'a content-length that is not a number',
    frames: [openWithHeader('content-length', 'x')],
    code: protocolError,
  },
  {
    title: 'a content-length that differs from the body',
    frames: [
      openWithHeader('content-length', String(message.length + 1)),
      frame(FrameType.data, Flag.endStream, 1, message),
    ],
    code: protocolError,
  },
  {
    title: 'HEADERS without a path',
    frames: [frame(FrameType.headers, Flag.endHeaders, 1, Buffer.from([methodPost, schemeHttp]))],
    code: protocolError,
  },
  {
    title: 'trailers that do not end the stream',
    frames: [open(1), frame(FrameType.headers, Flag.endHeaders, 1, trailerBlock)],
    code: protocolError,
  },
  {
    title: 'DATA after the end of the request',
    frames: [request(1, '/t.T/Keep'), frame(FrameType.data, noFlags, 1, message)],
    code: streamClosed,
  },
  {
    title: 'HEADERS after the end of the request',
    frames: [request(1, '/t.T/Keep'), frame(FrameType.headers, Flag.endHeaders | Flag.endStream, 1, trailerBlock)],
    code: streamClosed,
  },
  {
    title: 'WINDOW_UPDATE with an increment of 0',
    frames: [open(1), frame(FrameType.windowUpdate, noFlags, 1, number(0))],
    code: protocolError,
  },
  {
    title: "WINDOW_UPDATE that overflows the stream's window",
    frames: [open(1), frame(FrameType.windowUpdate, noFlags, 1, number(windowMax))],
    code: flowControlError,
  },
  {
    title: 'a third stream, where two are allowed',
    frames: [request(3, '/t.T/Keep'), request(5, '/t.T/Keep'), request(7, '/t.T/Keep')],
    code: refusedStream,
    faultyStream: 7,
  },
]

for (const { title, frames, code, faultyStream = 1 } of cases) {
  test(`RST_STREAM is the response to ${title}`, async () => {
    const { port } = await start({ concurrentStreamsMax: 2 })
    const wire = dial(port)
    const laterRequest = request(9, '/t.T/Keep')
    const ping = frame(FrameType.ping, noFlags, 0, Buffer.alloc(8))

    // A valid request and a PING follow the faulty frames. The response to the PING shows that the server has handled
    // all of that, and still serves the connection.
    wire.socket.write(Buffer.concat([hello, ...frames, laterRequest, ping]))
    const received = await wire.until((seen) => seen.some(({ type }) => type === FrameType.ping))

    // The payload of RST_STREAM is the error code.
    const firstReset = received.find(({ type }) => type === FrameType.rstStream)
    expect(firstReset?.payload.readUInt32BE()).toBe(code)
    expect(firstReset?.streamId).toBe(faultyStream)
    // GOAWAY would end the whole connection.
    expect(received.some(({ type }) => type === FrameType.goaway)).toBe(false)
  })
}
