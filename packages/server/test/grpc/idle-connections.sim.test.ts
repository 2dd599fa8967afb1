import { expect, test } from 'vitest'
import { Flag, FrameType } from '../../../synod/src/grpc/http2/frames.ts'
import { frame, hello, isAnswer, request } from '../../../synod/test/fixtures/grpc/raw-client.ts'
import { atEnd, dial, pause, start } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { simulate } from './simulate.ts'

// Goal: the library's gRPC server closes idle and dead connections, and loses no call in doing so. Method: raw frames,
// in simulated time. `start(limits)` starts a server, and `dial` opens a plain socket to it. `hello` is HTTP/2's
// preface with a SETTINGS frame, `request(stream)` a whole call, and `isAnswer(stream)` detects its response.

/** Without the flag END_HEADERS, a header block continues in the next frame. */
const noFlags = 0

/** A PING frame belongs to stream 0, and has 8 bytes of payload. */
const ping = (flags: number): Uint8Array => frame(FrameType.ping, flags, 0, Buffer.alloc(8))

test('an idle connection is closed gracefully, without losing a call', () =>
  simulate(async () => {
    const { server, port } = await start({ idleTimeoutMs: 200 })
    const wire = dial(port)
    wire.socket.write(hello)
    // Pings do not count as activity.
    const pinging = setInterval(() => void wire.socket.write(ping(noFlags)), 30)
    atEnd(() => clearInterval(pinging))

    const seen = await wire.until((frames) => frames.some(({ type }) => type === FrameType.goaway))
    // The first GOAWAY has the highest possible stream ID, so it refuses no call yet.
    expect(seen.find(({ type }) => type === FrameType.goaway)?.payload.readUInt32BE(0)).toBe(0x7fff_ffff)

    // This request was in flight when the server sent GOAWAY.
    wire.socket.write(request(1))
    await wire.until(isAnswer(1))
    // The acknowledgment of the server's PING shows that no further call is in flight.
    wire.socket.write(ping(Flag.ack))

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

test('a silent client is disconnected unless it acknowledges a PING', () =>
  simulate(async () => {
    const { server, port } = await start({ keepaliveIntervalMs: 50, keepaliveTimeoutMs: 50 })
    const alive = dial(port)
    const silent = dial(port)
    // This client acknowledges a PING whenever it receives anything.
    alive.socket.on('data', () => alive.socket.write(ping(Flag.ack)))

    for (const client of [alive, silent]) client.socket.write(hello)

    await silent.untilClosed()
    await pause(1000)
    expect(server.connections).toBe(1)
  }))
