// The gRPC server must end the connection of a client that sends too large or too many HTTP/2 frames, and count which
// limit was hit.
//
// `frame(type, flags, streamId, payload?)` builds any frame. `hello` is a client's correct first bytes, `open` a valid
// HEADERS frame, and `request` a complete request. The method Keep never responds, so its streams stay open.
import { afterEach, test } from 'vitest'
import { ErrorCode, Flag, FrameType } from '../../src/grpc/http2/frames.ts'
import type { LimitName } from '../../src/grpc/index.ts'
import { expectConnectionError } from '../fixtures/grpc/connection-error.ts'
import { methodGet, methodPost } from '../fixtures/grpc/hpack-fields.ts'
import { frame, hello, number, open, request, settings } from '../fixtures/grpc/raw-client.ts'
import { closeAll } from '../fixtures/grpc/sample-servers.ts'

afterEach(closeAll)

const noFlags = 0

test('a frame that is too large ends the connection', async () => {
  const payloadBytesMax = 16_384
  const tooLarge = frame(FrameType.data, noFlags, 1, Buffer.alloc(payloadBytesMax + 1))

  await expectConnectionError([hello, tooLarge], { code: ErrorCode.frameSizeError, limit: 'frame_size' })
})

/** Repeats a frame more often than the 2,000 times per second that the server allows. */
function flood(repeated: Buffer): Buffer[] {
  return Array.from({ length: 3000 }, () => repeated)
}

/** Builds frames for more streams than the server allows to be reset. A client's stream IDs are odd. */
function onManyStreams(framesFor: (streamId: number) => Buffer[]): Buffer[] {
  return Array.from({ length: 1200 }, (_, i) => framesFor(2 * i + 1)).flat()
}

/** Lacks the flag END_HEADERS, so CONTINUATION frames must follow. */
const unfinishedHeaders = frame(FrameType.headers, noFlags, 1)
const largeContinuation = frame(FrameType.continuation, noFlags, 1, Buffer.alloc(16_000, methodGet))

const cases: { title: string; frames: Buffer[]; limit: LimitName }[] = [
  {
    title: 'a header block that keeps growing',
    frames: [unfinishedHeaders, largeContinuation, largeContinuation, largeContinuation],
    limit: 'header_block',
  },
  {
    title: 'a flood of empty CONTINUATION',
    frames: [unfinishedHeaders, ...flood(frame(FrameType.continuation, noFlags, 1))],
    limit: 'empty_frames',
  },
  {
    title: 'a flood of empty DATA',
    frames: [open(1), ...flood(frame(FrameType.data, noFlags, 1))],
    limit: 'empty_frames',
  },
  { title: 'a flood of PING', frames: flood(frame(FrameType.ping, noFlags, 0, Buffer.alloc(8))), limit: 'pings' },
  { title: 'a flood of SETTINGS', frames: flood(settings), limit: 'settings' },
  {
    title: 'a flood of PRIORITY',
    frames: flood(frame(FrameType.priority, noFlags, 3, Buffer.alloc(5))),
    limit: 'control_frames',
  },
  {
    title: 'streams that the client resets as soon as it has opened them',
    frames: onManyStreams((streamId) => [
      request(streamId, '/t.T/Keep'),
      frame(FrameType.rstStream, noFlags, streamId, number(ErrorCode.cancel)),
    ]),
    limit: 'resets',
  },
  {
    title: 'streams that are broken on purpose, so that the server resets them',
    // A window increment of 0 is a stream error.
    frames: onManyStreams((streamId) => [
      request(streamId, '/t.T/Keep'),
      frame(FrameType.windowUpdate, noFlags, streamId, number(0)),
    ]),
    limit: 'resets',
  },
  {
    title: 'malformed requests, which have only a method',
    frames: onManyStreams((streamId) => [
      frame(FrameType.headers, Flag.endHeaders | Flag.endStream, streamId, Buffer.from([methodPost])),
    ]),
    limit: 'resets',
  },
]

for (const { title, frames, limit } of cases) {
  test(`ENHANCE_YOUR_CALM is the response to ${title}`, async () => {
    await expectConnectionError([hello, ...frames], { code: ErrorCode.enhanceYourCalm, limit })
  })
}
