import { expect, test } from 'vitest'
import { preface } from '../../../synod/src/grpc/http2/frames.ts'
import { settings } from '../../../synod/test/fixtures/grpc/raw-client.ts'
import { dial, pause, start } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { simulate } from './simulate.ts'

// Goal: the library's gRPC server disconnects a client that does not complete HTTP/2's handshake, a preface and a
// SETTINGS frame, in time. Method: raw bytes, in simulated time. `start(limits)` starts a server, and `dial` opens a
// plain socket to it. `server.counters.limitHits` counts how often each limit has taken effect.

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

    // The client is never silent for 200 ms, but takes twice that time in all.
    wire.socket.write(Buffer.concat([preface, settings.subarray(0, 4)]))
    for (const byte of settings.subarray(4, 8)) {
      await pause(100)
      wire.socket.write(Uint8Array.of(byte))
    }

    expect(server.counters.limitHits.handshake_timeout).toBe(1)
    await wire.untilClosed()
  }))

test('a client that sends no preface, half of one, or nothing after it is disconnected', () =>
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
