import { expect, test } from 'vitest'
import { ErrorCode, FrameType } from '../../../synod/src/grpc/http2/frames.ts'
import type { Unary } from '../../../synod/src/grpc/index.ts'
import { frame, hello, isAnswer, number, request } from '../../../synod/test/fixtures/grpc/raw-client.ts'
import { dial, pause, start } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { eventually } from '../../../synod/test/fixtures/grpc/stream-samples.ts'
import { simulate } from './simulate.ts'

// Goal: the library's gRPC server disconnects a client that reads nothing, but not one that only cancels many calls.
// Method: raw frames, in simulated time.
//
// `start(limits)` starts a server, and `dial` opens a plain socket to it. `hello` is HTTP/2's preface with a SETTINGS
// frame, `request(stream)` encodes a whole call, and `isAnswer(stream)` detects its response. Calls have odd stream
// IDs. `server.counters.limitHits` counts how often each limit has taken effect.

const noFlags = 0

test('a client that reads nothing while its socket is full is disconnected', () =>
  simulate(async () => {
    // With 64 KiB unsent, the socket counts as full, and may stay so for 300 ms. At 1 MiB, the server stops reading.
    const stalling = { backlogBytesMax: 64 * 1024, unsentBytesMax: 1024 * 1024, stallTimeoutMs: 300 }
    const failedPrecondition = 9
    const fail = { unary: (call: Unary) => call.fail(failedPrecondition, 'x'.repeat(500)) }
    const { server, port } = await start(stalling, { routes: new Map([['/t.T/Fail', fail]]) })
    const wire = dial(port)

    wire.socket.pause()
    // Each call gets an error of 500 bytes, which is not read. Together they are 5 MB, far above both limits.
    const flood = Array.from({ length: 10_000 }, (_, i) => request(2 * i + 1, '/t.T/Fail'))
    wire.socket.write(Buffer.concat([hello, ...flood]))

    await eventually(() => server.counters.limitHits.stall_timeout === 1)
    // Before that, the server had stopped taking further requests from this client.
    expect(server.counters.limitHits.unsent_answers).toBe(1)
    await eventually(() => server.connections === 0)
  }))

test('cancelling many long-lived calls at once is not a rapid reset', () =>
  simulate(async () => {
    // A "rapid reset" attack starts calls and cancels them at once. This server allows ten of those per second.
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
