import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'
import type { SpeedOptions } from './speeds.ts'

// The options `latency`, `bandwidth` (in Mbit/s), `syncTime` and `cpuSpeed` (in MB/s) of `simulateCluster` determine
// when data arrives. All times are simulated milliseconds.

/** One seed, without random faults. */
const calm = { seeds: 1, faults: [] } as const

/**
 * Sends each size on a connection of its own, in writes of 100 KB. Returns when the first and last bytes of each
 * arrived, rounded down to 10 ms. Fails unless every byte arrives.
 */
async function arrivals(speeds: SpeedOptions, sizes: readonly number[]): Promise<{ first: number; last: number }[]> {
  const flows = sizes.map((size, i) => ({ size, port: 7000 + i, received: 0, first: Infinity, last: 0 }))
  const writeBytes = 100_000
  let began = 0

  await simulateCluster({ ...calm, members: 0, ...speeds }, async (world) => {
    await world.process('sink', async () => {
      for (const flow of flows) {
        const count = ({ length }: Buffer): void => {
          flow.received += length
          flow.last = performance.now() - began
          flow.first = Math.min(flow.first, flow.last)
        }
        createServer((socket) => socket.on('data', count)).listen(flow.port)
      }
    })

    await world.process('source', async () => {
      const sources = flows.map(({ size, port }) => ({ size, socket: connect(port, 'sink') }))
      await Promise.all(sources.map(async ({ socket }) => once(socket, 'connect')))
      began = performance.now()
      for (const { size, socket } of sources)
        for (let left = size; left > 0; left -= writeBytes) socket.write(Buffer.alloc(Math.min(left, writeBytes)))
    })

    await sleep(10_000)
  })

  expect(flows.map(({ received }) => received)).toEqual(sizes)
  return flows.map(({ first, last }) => ({ first: Math.floor(first / 10) * 10, last: Math.floor(last / 10) * 10 }))
}

test('a large write arrives gradually, and a small one on another connection overtakes it', async () => {
  // At 8 Mbit/s, a megabyte takes a second.
  const times = await arrivals({ latency: 50, bandwidth: 8 }, [1_000_000, 10])

  expect(times).toEqual([
    { first: 50, last: 1050 },
    { first: 50, last: 50 },
  ])
})

test('connections share the bandwidth equally', async () => {
  // At 80 Mbit/s, one megabyte of each flow takes 200 ms in all. The larger flow then has the link to itself, and needs
  // another 200 ms for its other two megabytes.
  const times = await arrivals({ latency: 0, bandwidth: 80 }, [3_000_000, 1_000_000])

  expect(times).toMatchObject([{ last: 400 }, { last: 200 }])
})

test('one connection fills a long link, and each direction has its own speed', async () => {
  const speeds: SpeedOptions = {
    latency: (from) => (from === 'source' ? 150 : 1),
    bandwidth: (_from, to) => (to === 'sink' ? 80 : 1),
  }

  // At 80 Mbit/s, five megabytes take 500 ms, after the latency of 150 ms.
  expect(await arrivals(speeds, [5_000_000])).toEqual([{ first: 150, last: 650 }])
})

test('connections share the CPU of the process that reads them', async () => {
  // At 2 MB/s, the two megabytes take a second.
  const times = await arrivals({ latency: 0, cpuSpeed: 2 }, [1_000_000, 1_000_000])

  expect(Math.max(...times.map(({ last }) => last))).toBe(1000)
})

test('a member needs CPU time to read a value, and again to store it', async () => {
  await simulateCluster({ ...calm, members: 1, latency: 0, syncTime: 0, cpuSpeed: 1 }, async (world) => {
    const client = world.connect()
    await client.put('key', '')

    const began = performance.now()
    await client.put('key', 'x'.repeat(10_000))

    // At 1 MB/s, each of the two steps takes 10 ms.
    expect(performance.now() - began).toBeCloseTo(20, -1)
  })
})

test('a write from the scenario to the leader takes one round trip and one sync', async () => {
  await simulateCluster({ ...calm, latency: 30, syncTime: () => 20 }, async (world) => {
    const client = world.connect()
    expect(await world.leader()).toBe('m1')
    // The first write opens the connection.
    await client.put('key', '')
    await sleep(1000)

    const began = performance.now()
    await client.put('key', '')

    // 30 ms to a follower, 20 ms for its sync, and 30 ms back. The precision of -1 allows 5 ms more or less.
    expect(performance.now() - began).toBeCloseTo(80, -1)
  })
})

test.each<[SpeedOptions, string]>([
  [{ latency: -1 }, '`latency` must be a finite number of milliseconds, 0 or greater, or a function, but got -1'],
  [{ bandwidth: 0 }, '`bandwidth` must be a number greater than 0'],
  [{ cpuSpeed: 0 }, '`cpuSpeed` must be a number greater than 0'],
  [{ syncTime: Infinity }, '`syncTime` must be a finite number'],
  [{ latency: () => NaN }, 'the result of latency("m1", "m2") must be a finite number'],
  [{ syncTime: 1e6 }, 'their links or disks are too slow'],
])('the unusable speeds %o are reported', async (speeds, message) => {
  await expect(simulateCluster({ ...calm, ...speeds }, async () => undefined)).rejects.toThrow(message)
})
