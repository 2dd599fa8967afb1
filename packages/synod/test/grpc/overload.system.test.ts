/** Tests of a gRPC server whose handlers take all of its time. They advance a mock clock instead of working. */
import { afterEach, expect, test, vi } from 'vitest'
import { Code, type GrpcError, type Route, type Unary } from '../../src/grpc/index.ts'
import { hello, request } from '../fixtures/grpc/raw-client.ts'
import { atEnd, channelTo, closeAll, dial, listening } from '../fixtures/grpc/sample-servers.ts'
import { eventually } from '../fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

const empty = new Uint8Array(0)

/** Stops the clock, and returns a function that advances it. */
function controlClock(): (ms: number) => void {
  let now = performance.now()
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now)
  atEnd(() => spy.mockRestore())
  return (ms) => void (now += ms)
}

// Each call takes 1 ms. If the server handled all 10,000 in one tick of the event loop, no timer and no other socket
// would get a turn for ten seconds. So the test counts the calls in each tick.
test('a flood of requests leaves time for other work', async () => {
  const spend = controlClock()
  const callsByTick: number[] = []
  let callsInTick = 0
  const recordTick = (): void => {
    callsByTick.push(callsInTick)
    callsInTick = 0
  }
  const unary = (): void => {
    spend(1)
    callsInTick++
    if (callsInTick === 1) setImmediate(recordTick)
  }
  const { port } = await listening({ routes: new Map([['/t.T/Echo', { unary }]]) })
  // These are the raw frames of 10,000 calls. A client's stream IDs are odd.
  const requests = Array.from({ length: 10_000 }, (_, i) => request(2 * i + 1))

  dial(port).socket.write(Buffer.concat([hello, ...requests]))
  await eventually(() => callsByTick.reduce((sum, calls) => sum + calls, 0) === requests.length)

  // The server handles all calls in one read of up to 64 KiB before it can pause the socket. When the socket resumes, a
  // second read may be ready in the same tick.
  const callsPerRead = Math.ceil((64 * 1024) / request(1).length)
  expect(Math.max(...callsByTick)).toBeLessThanOrEqual(2 * callsPerRead)
})

test('once clients give up, excess calls are refused, while other methods and other clients are served', async () => {
  const spend = controlClock()
  const kept: Unary[] = []
  const keep = (call: Unary): void => {
    spend(1)
    kept.push(call)
  }
  // `Keep` takes 1 ms and does not respond. Only a route with an `overloadRefusal` has its calls refused in an
  // overload.
  const routes = new Map<string, Route>([
    ['/t.T/Keep', { unary: keep, overloadRefusal: { message: 'busy', trailers: { outcome: 'rejected' } } }],
    ['/t.T/Echo', { unary: (call, sent) => call.respond(sent) }],
  ])
  const { port, server } = await listening({ routes })
  const channel = channelTo(port)
  const failures: GrpcError[] = []
  const flood = (count: number, signal: AbortSignal): void => {
    for (let i = 0; i < count; i++)
      channel.unary('/t.T/Keep', empty, { signal }).catch((error: GrpcError) => failures.push(error))
  }

  // An overload begins after at least 500 ms in which the server was busy, and many calls ended unserved. So keep it
  // busy with 600 calls, and cancel them all.
  const cancelledCalls = 600
  const impatient = new AbortController()
  flood(cancelledCalls, impatient.signal)
  await eventually(() => kept.length === cancelledCalls)
  impatient.abort()
  await eventually(() => server.counters.streamsOpen === 0)

  // Each call of the next flood is either kept or refused. Once `Echo` has responded, the server has seen them all.
  const laterCalls = 900
  const neverAborted = new AbortController().signal
  flood(laterCalls, neverAborted)
  await channel.unary('/t.T/Echo', empty)

  const refusals = failures.filter(({ code }) => code === Code.resourceExhausted)
  expect(refusals.length).toBeGreaterThan(0)
  expect(kept.length + refusals.length).toBe(cancelledCalls + laterCalls)
  expect(server.counters.limitHits.open_calls).toBe(refusals.length)
  expect(refusals.at(-1)?.message).toContain('busy')
  expect(refusals.at(-1)?.trailers.get('outcome')).toBe('rejected')

  // Another client's call is still admitted.
  const keptBefore = kept.length
  const single = channelTo(port).unary('/t.T/Keep', empty)
  await eventually(() => kept.length === keptBefore + 1)
  kept.at(-1)?.respond(empty)
  expect(await single).toHaveLength(0)
})
