// TCP may split a client's bytes anywhere. The gRPC server must respond in the same way wherever its reads end.
//
// `dial` opens a raw socket, and `frame(type, flags, streamId, payload)` builds an HTTP/2 frame. `hello` is a client's
// first bytes, and `request(streamId)` a complete call that sends `message` to the method Echo.
import { afterEach, expect, test } from 'vitest'
import { Flag, FrameType } from '../../src/grpc/http2/frames.ts'
import type { Unary } from '../../src/grpc/index.ts'
import { trailerBlock } from '../fixtures/grpc/hpack-fields.ts'
import { block, frame, hello, message, request, type RawClient, type Seen } from '../fixtures/grpc/raw-client.ts'
import { closeAll, dial, listening, pause, start } from '../fixtures/grpc/sample-servers.ts'
import { eventually } from '../fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

const noFlags = 0
const unknownFrameType = 0x77
const headerBlock = block('/t.T/Echo')
/** A stream dependency of four bytes, and a weight. */
const priority = Buffer.from([0, 0, 0, 0, 9])

/** The payload of a padded frame: the length of the padding, the content, and the padding. */
function padded(content: Buffer[], paddingLength: number): Buffer {
  return Buffer.concat([Buffer.from([paddingLength]), ...content, Buffer.alloc(paddingLength)])
}

/** A plain request on stream 1, and one on stream 3 that uses padding, a priority, CONTINUATION and trailers. */
const script = Buffer.concat([
  hello,
  request(1),
  frame(FrameType.headers, Flag.padded | Flag.priority, 3, padded([priority, headerBlock.subarray(0, 20)], 4)),
  frame(FrameType.continuation, noFlags, 3, headerBlock.subarray(20, 30)),
  frame(FrameType.continuation, Flag.endHeaders, 3, headerBlock.subarray(30)),
  frame(FrameType.data, Flag.padded, 3, padded([message.subarray(0, 3)], 2)),
  // The server must ignore these two frames.
  frame(FrameType.priority, noFlags, 5, Buffer.alloc(5)),
  frame(unknownFrameType, noFlags, 0, Buffer.alloc(3)),
  frame(FrameType.data, noFlags, 3, message.subarray(3)),
  frame(FrameType.headers, Flag.endHeaders | Flag.endStream, 3, trailerBlock),
  frame(FrameType.ping, noFlags, 0, Buffer.from('12345678')),
])

/** Waits for the response to the script's final PING, and returns all frames except those for flow control. */
async function responsesOn(wire: RawClient): Promise<Seen[]> {
  const frames = await wire.until((seen) => seen.some(({ type }) => type === FrameType.ping))
  return frames.filter(({ type }) => type !== FrameType.windowUpdate)
}

async function responsesToWholeScript(port: number): Promise<Seen[]> {
  const wire = dial(port)
  wire.socket.write(script)
  return responsesOn(wire)
}

test('both requests are echoed if the bytes arrive at once', async () => {
  const { port } = await start()

  const responses = await responsesToWholeScript(port)

  const data = responses.filter(({ type }) => type === FrameType.data)
  expect(data.map(({ streamId, payload }) => ({ streamId, payload }))).toEqual([
    { streamId: 1, payload: message },
    { streamId: 3, payload: message },
  ])
})

test('the responses are the same if the bytes are split in two at any offset', async () => {
  const { port } = await start()
  const expected = await responsesToWholeScript(port)

  const checkSplitAt = async (offset: number): Promise<void> => {
    const wire = dial(port)
    wire.socket.write(script.subarray(0, offset))
    // Let the server read the first part by itself.
    await pause(2)
    wire.socket.write(script.subarray(offset))
    expect(await responsesOn(wire), `split at ${offset}`).toEqual(expected)
    wire.socket.destroy()
  }

  const offsets = Array.from({ length: script.length - 1 }, (_, i) => i + 1)
  const connectionsAtOnce = 32
  while (offsets.length > 0) await Promise.all(offsets.splice(0, connectionsAtOnce).map(checkSplitAt))
})

test('the responses are the same if the bytes arrive one by one', async () => {
  const { port } = await start()
  const expected = await responsesToWholeScript(port)

  const wire = dial(port)
  for (const byte of script) {
    wire.socket.write(Buffer.from([byte]))
    await new Promise((resolve) => setImmediate(resolve))
  }

  expect(await responsesOn(wire)).toEqual(expected)
})

test('a copy of a request stays intact when its frame was split between two reads', async () => {
  const kept: Uint8Array[] = []
  const routes = new Map([['/t.T/Echo', { unary: (_: Unary, sent: Uint8Array) => void kept.push(sent.slice()) }]])
  const { port, server } = await listening({ routes })
  const wire = dial(port)
  wire.socket.write(hello)

  // To tell the requests apart, the last byte of each is replaced by its stream ID. It arrives in a read of its own.
  const streamIds = [1, 3]
  for (const [i, streamId] of streamIds.entries()) {
    const allButLastByte = request(streamId).subarray(0, -1)
    await eventually(() => server.connections === 1)
    const before = server.counters.bytesReceived

    wire.socket.write(allButLastByte)
    await eventually(() => server.counters.bytesReceived >= before + allButLastByte.length)
    wire.socket.write(Uint8Array.of(streamId))
    await eventually(() => kept.length === i + 1)
  }

  expect(kept.map((bytes) => bytes.at(-1))).toEqual(streamIds)
})
