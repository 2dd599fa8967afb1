import { afterEach, expect, test } from 'vitest'
import { cleanUp, frame, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'

// Checks the counters behind the peer metrics, with transports over real sockets. `start('a', { b: port }, limits)`
// starts a transport for member a, which opens three connections to b, one for each channel. A probe is an empty frame.

afterEach(cleanUp)

function countSamples(counts: Float64Array): number {
  return counts.reduce((sum, count) => sum + count, 0)
}

test('pitfall W7: the round trip is timed with a probe that the peer acknowledges immediately', async () => {
  // b's timer never fires in this test, so any acknowledgement is a response to a probe.
  const b = await start('b', {}, { tick: 60_000 })
  // a sends a probe at every tick of its timer, and waits long for acknowledgements.
  const a = await start('a', { b: b.port }, { tick: 20, probeTicks: 1, unacknowledgedTicksMax: 1000 })
  const toB = a.transport.traffic.of('b')

  await eventually(() => expect(countSamples(toB.roundTrip.counts)).toBeGreaterThanOrEqual(5))
  expect(toB.shortestRoundTrip).toBeLessThanOrEqual(toB.lastRoundTrip ?? 0)
})

test('traffic between two members is counted on both sides', async () => {
  const b = await start('b')
  const a = await start('a', { b: b.port })
  const toB = a.transport.traffic.of('b')
  await eventually(() => expect(toB.connected).toBe(true))

  const payload = new Uint8Array(7)
  await eventually(() => expect(a.transport.send('b', 'bulk', [payload])).toBe(true))
  await eventually(() => expect(b.recorder.frames).toHaveLength(1))

  // Each frame begins with a head that has its length. Any probes add to the count.
  const headBytes = 4
  expect(b.transport.traffic.of('a').receivedBytes).toBeGreaterThanOrEqual(headBytes + payload.length)
  expect(toB.sentBytes).toBeGreaterThanOrEqual(b.transport.traffic.of('a').receivedBytes)
})

test('a lost peer counts as a disconnection, and frames for it count as dropped', async () => {
  const b = await start('b')
  const a = await start('a', { b: b.port })
  const toB = a.transport.traffic.of('b')
  const channels = ['urgent', 'bulk', 'snapshot'] as const
  await eventually(() => {
    for (const channel of channels) expect(a.transport.send('b', channel, [frame(1)])).toBe(true)
  })

  await b.transport.close()
  await eventually(() => expect(toB).toMatchObject({ connected: false, disconnections: channels.length }))

  const before = toB.sendFailures
  expect(a.transport.send('b', 'urgent', [frame(1)])).toBe(false)
  expect(toB.sendFailures).toBe(before + 1)
})
