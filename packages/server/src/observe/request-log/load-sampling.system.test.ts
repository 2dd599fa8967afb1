import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Route } from 'synod/internal/grpc'
import { bytes, DirectCalls } from '../../../test/fixtures/direct-calls.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { LoadTables } from '../../etcd/load/load-tables.ts'
import { encode } from '../../proto/codec.ts'
import { loadSampling } from './load-sampling.ts'
import { Sampler } from './sampler.ts'
import { withMonitors } from './monitors.ts'
import { silent } from '../../../test/fixtures/one-node.ts'

// Goal: few calls are measured under load, and the estimates are still right. Method: random numbers come from a fixed
// sequence, and handlers respond at once. A sample's weight is the number of events that it stands for.

/** A number of digits for `toBeCloseTo`, which then allows an error of 10 ** -0.5 / 2, or about 0.16. */
const roughly = 0.5

beforeEach(() => {
  // A Lehmer generator (MINSTD).
  let state = 1
  const random = vi.spyOn(Math, 'random').mockImplementation(() => {
    state = (state * 48_271) % 0x7fff_ffff
    return state / 2 ** 31
  })
  return () => random.mockRestore()
})

afterEach(() => void vi.useRealTimers())

test('a sampler measures few of many events, and all of them again when they become rare', () => {
  vi.useFakeTimers()
  const sampler = new Sampler()
  /** Lets one second with `length` events pass, and returns the weights of those that were sampled. */
  const runSecond = (length: number): number[] => {
    const weights = Array.from({ length }, () => sampler.next()).filter((weight) => weight > 0)
    vi.advanceTimersByTime(1000)
    return weights
  }

  // Ten seconds have 100,000 events. About 100 a second are sampled, but about 560 in the first second, when the rate
  // is still unknown. That makes about 1,460.
  const weights = Array.from({ length: 10 }, () => runSecond(10_000)).flat()
  expect(weights.length).toBeLessThan(1700)
  expect(weights.reduce((sum, weight) => sum + weight) / 100_000).toBeCloseTo(1, roughly)

  // After one quiet second, up to 100 events a second are all sampled.
  runSecond(1)
  expect(runSecond(100)).toEqual(Array.from({ length: 100 }, () => 1))

  // The timer stops after an idle second.
  runSecond(0)
  expect(vi.getTimerCount()).toBe(0)
})

test('one range among many reads of single keys is counted exactly', async () => {
  const { etcd } = await startedNode()
  const path = '/etcdserverpb.KV/Range'
  // The handler responds with 10 bytes. The sampling is wrapped around it, and `calls` invokes it without a network.
  const route: Route = { unary: (call) => call.respond(new Uint8Array(10)) }
  const calls = new DirectCalls(withMonitors(new Map([[path, route]]), [loadSampling(etcd, silent)]))
  const get = encode('RangeRequest', { key: bytes('hot/a') })

  for (let i = 0; i < 5000; i++) void calls.raw(path, get.slice())
  // In etcd, this range means all keys.
  await calls.call(path, { key: bytes('\0'), rangeEnd: bytes('\0') })

  // Add up the last minute's load, by key prefix. The busiest prefix comes first. The 5,000 reads are only sampled, so
  // their count is an estimate. Ranges have a sampler of their own, which does not miss the single one.
  const sum = new LoadTables()
  for (const slice of etcd.load.requests.last(60, performance.now()).slices) sum.addAll(slice)
  const [hot, all] = sum.report().prefixes ?? []
  expect((hot?.requests ?? 0) / 5000).toBeCloseTo(1, roughly)
  // The range over all keys has a request of 6 bytes, and a response of 10.
  expect(all).toMatchObject({ prefix: bytes(''), requests: 1, bytes: 16 })
})
