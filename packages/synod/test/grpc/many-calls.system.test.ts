// Tests one connection with many calls, or with large ones. `start()` runs a server with the methods Echo, which
// returns the request, and Keep, which adds its call to `calls` without responding.

import { afterEach, expect, test } from 'vitest'
import { Code, MemoryBudget, type Route } from '../../src/grpc/index.ts'
import { channelTo, closeAll, listening, start } from '../fixtures/grpc/sample-servers.ts'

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
  const streamCount = 30
  const codes: (number | undefined)[] = []

  for (let i = 0; i < streamCount; i++)
    channel.stream('/t.T/Open', { message: () => {}, ended: (error) => codes.push(error?.code) })
  // Each of these calls would throw if it were refused.
  await channel.unary('/t.T/Echo', empty)
  await channelTo(port).unary('/t.T/Echo', empty)

  // Only the refused streams have ended. One connection may use half of the 200,000 bytes, and a call counts as a
  // little over 4 KiB, so about 23 of the 30 streams fit.
  expect(new Set(codes)).toEqual(new Set([Code.resourceExhausted]))
  expect(server.counters).toMatchObject({
    streamsOpen: streamCount - codes.length,
    limitHits: { open_calls: codes.length },
  })
  expect(server.counters.streamsOpen).toBeGreaterThan(streamCount / 2)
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
  expect(server.counters.limitHits.partial_requests).toBe(0)
  expect(budget.usedBytes).toBe(0)
})
