import { AsyncLocalStorage } from 'node:async_hooks'
import { randomUUID } from 'node:crypto'
import { setInterval as every, setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { describe, expect, test, vi } from 'vitest'
import { ignoreFailedCall, noClusterNoFaults } from '../../test/fixtures/simulation/single-seed.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Inside a scenario of `simulateCluster`, time and randomness are simulated, so that a seed repeats exactly. Code
// outside the scenario is not affected.

/** `setTimeout` as it is while no simulation runs. Each simulation replaces it for as long as it runs. */
const savedSetTimeout = setTimeout

describe('time and randomness', () => {
  test('every kind of timer and clock follows simulated time', async () => {
    await simulateCluster(noClusterNoFaults, async () => {
      // Four ways to read the time, each in milliseconds.
      const clocks = (): number[] => [Date.now(), +new Date(), performance.now(), Number(process.hrtime.bigint()) / 1e6]
      const before = clocks()

      // Four waits of 10 seconds each.
      await new Promise((resolve) => setTimeout(resolve, 10_000))
      await sleep(10_000)
      await promisify(setTimeout)(10_000)
      const interruptedSleep = sleep(1e6, undefined, { signal: AbortSignal.timeout(10_000) })
      await expect(interruptedSleep).rejects.toMatchObject({
        name: 'AbortError',
        cause: { name: 'TimeoutError' },
      })

      // Two ticks in 20 seconds.
      let ticks = 0
      const ticksPerStep = 1
      for await (const step of every(10_000, ticksPerStep)) {
        ticks += step
        if (ticks === 2) break
      }

      // Three more ticks within the last 10 seconds. The interval is cleared by its numeric ID, as Node.js allows.
      const interval = setInterval(() => {
        ticks++
        if (ticks === 5) clearInterval(Number(interval))
      }, 1000)
      await sleep(10_000)

      const elapsed = clocks().map((now, i) => Math.round(now - (before[i] ?? 0)))
      expect(ticks).toBe(5)
      expect(elapsed).toEqual([70_000, 70_000, 70_000, 70_000])
    })
  })

  test('a timer keeps the context of its caller', async () => {
    const request = new AsyncLocalStorage<string>()
    await simulateCluster(noClusterNoFaults, async () => {
      const seen = request.run('mine', async () => new Promise((done) => setTimeout(() => done(request.getStore()), 5)))

      expect(await seen).toBe('mine')
    })
  })

  test('a seed repeats exactly, even beside another simulation, and another seed differs', async () => {
    // A trace has the results, random values and times that a client sees during 8 s of random faults.
    const traceOf = async (seed: number): Promise<unknown[]> => {
      const trace: unknown[] = []
      await simulateCluster({ seed }, async (world) => {
        void world.process('writer', async () => {
          const client = world.connect()
          for (;;) {
            const lease = await client.lease().catch(ignoreFailedCall)
            const written = await client.put('key', randomUUID()).catch(ignoreFailedCall)
            trace.push(lease?.id, written, performance.now())
            await sleep(1000 * Math.random())
          }
        })
        await sleep(8000)
      })
      return trace
    }

    const first = await traceOf(1)
    const [again, other] = await Promise.all([traceOf(1), traceOf(2)])

    // Each round adds three values, so the writer has made more than two rounds.
    expect(first.length).toBeGreaterThan(6)
    expect(again).toEqual(first)
    expect(other).not.toEqual(first)
  })

  test('code outside the simulation keeps real time, and the globals are restored', async () => {
    const globals = (): unknown[] => [setTimeout, Date, Math.random, sleep, Object.hasOwn(performance, 'now')]
    const before = globals()
    let realTime: number | undefined
    // This simulation keeps running until the test has read the clock.
    const simulation = simulateCluster({ ...noClusterNoFaults, timeLimit: 1e12 }, async () => {
      while (realTime === undefined) await sleep(1)
    })

    const start = Date.now()
    // Once the globals are replaced, this code outside the scenario must still see the real clock.
    await vi.waitUntil(() => setTimeout !== savedSetTimeout, { timeout: 60_000 })
    await sleep(1)
    realTime = Date.now()
    await simulation

    // The simulated clock is in 2030, years away from the real one.
    expect(realTime - start).toBeLessThan(3_600_000)
    expect(globals()).toEqual(before)
  })
})
