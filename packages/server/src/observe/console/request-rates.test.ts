import { MethodCounts } from 'synod/internal/grpc'
import { expect, test } from 'vitest'
import { RequestRates } from './request-rates.ts'

/** The gRPC status code of a successful call. */
const ok = 0

test('the rates cover unary requests that do not wait for a lock, for ten minutes', () => {
  const put = new MethodCounts('/etcdserverpb.KV/Put', 'unary')
  const waiting = [
    new MethodCounts('/v3lockpb.Lock/Lock', 'unary'),
    new MethodCounts('/etcdserverpb.Watch/Watch', 'stream'),
  ]
  let now = 0
  const rates = new RequestRates(
    () => [put, ...waiting],
    () => now,
  )
  const advance = (ms: number): void => {
    now += ms
    rates.record()
  }

  // Two puts take 0.25 s and 0.75 s. The other calls take a minute, but must not count.
  for (const seconds of [0.25, 0.75]) put.ended(ok, seconds)
  for (const method of waiting) method.ended(ok, 60)

  // A sample is due every five seconds, so the first step takes none. The first sample has both puts: 0.4 per second,
  // with a mean latency of 500 ms.
  for (const ms of [500, 4500, 5000]) advance(ms)
  expect(rates.samples()).toEqual([
    { ago: 5000, perSecond: 0.4, latencyMs: 500 },
    { ago: 0, perSecond: 0, latencyMs: undefined },
  ])

  // Ten minutes hold 120 intervals.
  for (let i = 0; i < 200; i++) advance(5000)
  expect(rates.samples()).toHaveLength(120)
})
