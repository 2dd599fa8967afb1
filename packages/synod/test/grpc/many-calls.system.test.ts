// Tests one connection with many calls, or with large ones. `start()` runs a server with the methods Echo, which
// returns the request, and Keep, which adds its call to `calls` without responding.

import { afterEach, expect, test } from 'vitest'
import { Code, MemoryBudget, type Route, type Unary } from '../../src/grpc/index.ts'
import { hello, request } from '../fixtures/grpc/raw-client.ts'
import { channelTo, closeAll, dial, listening, start } from '../fixtures/grpc/sample-servers.ts'
import { eventually } from '../fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

const empty = new Uint8Array(0)

test('two thousand open calls do not block another one', async () => {
  const { port, calls } = await start()
  const channel = channelTo(port)
  const open = Array.from({ length: 2000 }, () => channel.unary('/t.T/Keep', empty))

  expect(await channel.unary('/t.T/Echo', Uint8Array.of(7))).toHaveLength(1)

  for (const call of calls) call.respond(empty)
  expect(await Promise.all(open)).toHaveLength(2000)
})

test('streams beyond the memory for open calls are refused, while unary calls and other clients are served', async () => {
  const routes = new Map<string, Route>([
    ['/t.T/Echo', { unary: (call, sent) => call.respond(sent) }],
    ['/t.T/Open', { stream: () => ({ message: () => {} }) }],
  ])
  const { port, server } = await listening({ routes, limits: { openCallBytesMax: 200_000 } })
  const channel = channelTo(port)
  const codes: (number | undefined)[] = []

  for (let i = 0; i < 30; i++)
    channel.stream('/t.T/Open', { message: () => {}, ended: (error) => codes.push(error?.code) })
  await channel.unary('/t.T/Echo', empty)
  await channelTo(port).unary('/t.T/Echo', empty)

  // Only the refused streams have ended. More than half of the 30 fit.
  expect(new Set(codes)).toEqual(new Set([Code.resourceExhausted]))
  expect(server.counters).toMatchObject({ streamsOpen: 30 - codes.length, limitHits: { open_calls: codes.length } })
  expect(server.counters.streamsOpen).toBeGreaterThan(15)
})

test('large requests that together exceed the limit for partial requests wait for their turn', async () => {
  // The requests have 8 MB in all. The server ends calls if it holds more than 4 MB of partly received requests, but
  // the smaller budget makes the client wait before that.
  const budget = new MemoryBudget({ connectionBytesMax: 1_000_000 })
  const { port, server } = await start({ partialBytesMax: 4_000_000 }, { budget })
  const channel = channelTo(port)
  const sent = new Uint8Array(400_000)

  const echoes = await Promise.all(Array.from({ length: 20 }, () => channel.unary('/t.T/Echo', sent)))

  expect(new Set(echoes.map(({ length }) => length))).toEqual(new Set([sent.length]))
  expect([server.counters.limitHits.partial_requests, budget.usedBytes]).toEqual([0, 0])
})

test('a copy of a request stays intact when its frame was split between two reads', async () => {
  const kept: Uint8Array[] = []
  const routes = new Map([['/t.T/Echo', { unary: (_: Unary, sent: Uint8Array) => void kept.push(sent.slice()) }]])
  const { port, server } = await listening({ routes })
  const wire = dial(port)
  wire.socket.write(hello)

  // Each request ends in its own stream ID, and that last byte arrives in a read of its own. A client's first two
  // HTTP/2 streams have the IDs 1 and 3.
  for (const [i, streamId] of [1, 3].entries()) {
    const bytes = Buffer.concat([request(streamId).subarray(0, -1), Uint8Array.of(streamId)])
    await eventually(() => server.connections === 1)
    const before = server.counters.bytesReceived

    wire.socket.write(bytes.subarray(0, -1))
    await eventually(() => server.counters.bytesReceived >= before + bytes.length - 1)
    wire.socket.write(bytes.subarray(-1))
    await eventually(() => kept.length === i + 1)
  }

  expect(kept.map((bytes) => bytes.at(-1))).toEqual([1, 3])
})
