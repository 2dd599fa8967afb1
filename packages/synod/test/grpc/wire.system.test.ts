// The gRPC server must survive hostile requests: huge headers, random bytes, and messages that are never completed.
//
// `dial` opens a raw socket, and `frame(type, flags, streamId, payload)` builds an HTTP/2 frame. `hello` is a client's
// correct first bytes, `block` a request's header block, `open` a valid HEADERS frame, and `request` a complete request.
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { Flag, FrameType } from '../../src/grpc/http2/frames.ts'
import { block, frame, hello, isAnswer, number, open, request, settings } from '../fixtures/grpc/raw-client.ts'
import { closeAll, dial, expectServed, start } from '../fixtures/grpc/sample-servers.ts'

afterEach(closeAll)

const noFlags = 0
const endHeadersAndStream = Flag.endHeaders | Flag.endStream

test('a header list that is too large fails its call, and the connection survives', async () => {
  const { port } = await start({ headerListBytesMax: 1000 })
  const wire = dial(port)
  const large = frame(FrameType.headers, endHeadersAndStream, 1, block('/t.T/Echo', [['x', 'y'.repeat(1000)]]))

  wire.socket.write(Buffer.concat([hello, large, request(3)]))
  const frames = await wire.until(isAnswer(3))

  const refusal = frames.find(({ streamId }) => streamId === 1)
  expect(refusal?.payload.toString('latin1')).toContain('the header list is larger than 1000 bytes')
})

test('an error that quotes a long request header is split into frames of the allowed size', async () => {
  const { port } = await start()
  const wire = dial(port)
  const payloadBytesMax = 16_384
  // The error message quotes this invalid content type and escapes each character, so it exceeds one frame.
  const longHeader = block('/t.T/Echo', [['content-type', '"'.repeat(12_000)]])

  wire.socket.write(Buffer.concat([hello, frame(FrameType.headers, endHeadersAndStream, 1, longHeader)]))
  const frames = await wire.until((seen) =>
    seen.some(({ type, flags }) => type === FrameType.data && flags === Flag.endStream),
  )

  const response = frames.filter(({ streamId }) => streamId === 1)
  expect(response).toMatchObject([
    { type: FrameType.headers, flags: noFlags },
    { type: FrameType.continuation, flags: Flag.endHeaders },
    { type: FrameType.data, flags: noFlags },
    { type: FrameType.data, flags: Flag.endStream },
  ])
  expect(frames.every(({ payload }) => payload.length <= payloadBytesMax)).toBe(true)
})

test('random bytes never harm the process or another client', async () => {
  const { port } = await start()
  const anyFrame = fc
    .record({
      // HTTP/2 defines the types 0 to 9, so this includes an unknown one.
      type: fc.integer({ min: 0, max: 10 }),
      flags: fc.integer({ min: 0, max: 255 }),
      streamId: fc.integer({ min: 0, max: 9 }),
      payload: fc.uint8Array({ maxLength: 60 }),
    })
    .map(({ type, flags, streamId, payload }) => frame(type, flags, streamId, payload))
  const validFrames = fc.constantFrom(request(1), request(3), open(5), settings)
  const garbage = fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes))
  const mixture = fc.array(fc.oneof({ weight: 3, arbitrary: anyFrame }, validFrames, garbage), { maxLength: 12 })

  await fc.assert(
    fc.asyncProperty(mixture, fc.boolean(), async (pieces, beginsWithHello) => {
      const wire = dial(port)
      wire.socket.end(Buffer.concat([beginsWithHello ? hello : Buffer.alloc(0), ...pieces]))
      await wire.untilClosed()
    }),
    { numRuns: 300 },
  )

  await expectServed(port)
})

test('incomplete requests use a bounded amount of memory', async () => {
  const mebibyte = 1024 * 1024
  const { port } = await start({ partialBytesMax: mebibyte })
  const wire = dial(port)
  wire.socket.write(hello)

  // Each of 100 requests announces a message of 1 MiB, and sends only its first 16,000 bytes. About 65 of those fit.
  const uncompressedFlag = Buffer.from([0])
  const messageStart = Buffer.concat([uncompressedFlag, number(mebibyte), Buffer.alloc(16_000)])
  const lastStreamId = 199
  for (let streamId = 1; streamId <= lastStreamId; streamId += 2)
    wire.socket.write(Buffer.concat([open(streamId), frame(FrameType.data, noFlags, streamId, messageStart)]))
  const frames = await wire.until(isAnswer(lastStreamId))

  // No request is complete, so every response is a refusal.
  const refusals = frames.filter(({ type }) => type === FrameType.headers)
  expect(refusals.length).toBeGreaterThan(30)
  expect(refusals[0]?.payload.toString('latin1')).toContain('are incomplete')
})
