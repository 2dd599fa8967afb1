import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test, vi } from 'vitest'
import type { SimulateClusterOptions } from './options.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Which seeds `simulateCluster` runs, how often, and on which threads, and how a signal stops them. A seed that fails
// is shrunk: it runs again with fewer and fewer random faults. `onlyFaults` makes a run a replay.

/** No cluster, and no random faults. */
const alone = { members: 0, faults: [] } as const

test.each<[SimulateClusterOptions, number[]]>([
  [{ seed: 500 }, [500]],
  // The first of several seeds runs twice, to check that it repeats, unless that check is off.
  [{ seed: 500, seeds: 3 }, [500, 500, 501, 502]],
  [{ seeds: 2, determinism: 'off' }, [1, 2]],
  // A replay has only one seed.
  [{ seed: 7, seeds: 3, onlyFaults: [] }, [7]],
])('%j runs the seeds %j', async (options, expected) => {
  const runs: number[] = []

  const { seeds } = await simulateCluster({ ...alone, ...options }, async ({ seed }) => runs.push(seed))

  expect(runs).toEqual(expected)
  expect(seeds).toBe(new Set(expected).size)
})

test('a replay that fails runs once', async () => {
  const scenario = vi.fn<() => Promise<void>>().mockRejectedValue(new Error('wrong'))

  await expect(simulateCluster({ ...alone, seed: 3, onlyFaults: [] }, scenario)).rejects.toThrow('Seed 3 failed: wrong')
  expect(scenario).toHaveBeenCalledOnce()
})

test('a failing seed is named before it is shrunk', async () => {
  const events: string[] = []
  using _ = vi.spyOn(process.stderr, 'write').mockImplementation((text) => events.push(String(text)) > 0)

  const simulation = simulateCluster({ members: 0, seed: 2, faults: ['crash'] }, async (world) => {
    events.push('run')
    // Random crashes need a process to hit. They give the seed some faults to shrink.
    void world.process('job', async () => sleep(60_000))
    await sleep(30_000)
    throw new Error('wrong\ndetails')
  })

  await expect(simulation).rejects.toThrow('Seed 2 failed: wrong')
  expect(events.slice(0, 3)).toEqual(['run', expect.stringMatching(/seed 2 failed: wrong\nShrinking/), 'run'])
})

describe('a passing seed that does not repeat', () => {
  test('causes one warning, with the first line that differs', async () => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    let runs = 0

    // One seed in 50 is repeated, so here the seeds 1 and 51. Both differ from their first run.
    await simulateCluster({ ...alone, seeds: 51 }, async (world) => world.log(`run ${++runs}`))

    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/seed 1 was different.\n.*run 1\n.*run 2\n/))
  })

  test('can fail the test, even if only a timer has moved', async () => {
    let delay = 1
    const scenario = async (): Promise<unknown> => Promise.all([sleep(delay++), sleep(100)])

    await expect(simulateCluster({ ...alone, determinism: 'fail' }, scenario)).rejects.toThrow('had other times')
  })

  test('always fails the test if its second run fails', async () => {
    let runs = 0
    const scenario = async (): Promise<void> => expect(++runs).not.toBe(2)

    await expect(simulateCluster(alone, scenario)).rejects.toThrow('failed when it was repeated')
  })
})

describe('a signal', () => {
  test('stops an endless seed, and names it in the error and in a warning', async () => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const controller = new AbortController()

    const simulation = simulateCluster({ ...alone, timeLimit: 1e15, signal: controller.signal }, async ({ seed }) => {
      if (seed === 4) await new Promise(() => setInterval(() => controller.abort('timeout'), 1))
    })

    const message = expect.stringContaining('aborted in seed 4')
    await expect(simulation).rejects.toMatchObject({ name: 'AbortError', cause: 'timeout', message })
    expect(warn).toHaveBeenCalledWith(message)
  })

  test('does not hide a failure that is being shrunk', async () => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const controller = new AbortController()
    let runs = 0

    const simulation = simulateCluster({ ...alone, signal: controller.signal }, async () => {
      // The second run is the first of shrinking.
      if (++runs === 2) controller.abort()
      throw new Error('wrong')
    })

    await expect(simulation).rejects.toThrow(/Seed 1 failed: wrong.*It fails without random faults\.\n/s)
  })

  test('that interrupts the last run of shrinking is reported', async () => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const controller = new AbortController()
    let runs = 0
    let lastRun = Infinity
    const simulate = async (): Promise<unknown> =>
      simulateCluster({ members: 0, faults: ['crash'], signal: controller.signal }, async (world) => {
        if (++runs === lastRun) controller.abort()
        let starts = 0
        await world.process('job', async () => {
          if (++starts === 2) throw new Error('restarted')
          await new Promise(() => setInterval(() => undefined, 100))
        })
      })

    // The first simulation counts the runs that shrinking needs. `runs` keeps counting in the second, which is aborted
    // in its last run.
    await expect(simulate()).rejects.toThrow('restarted')
    lastRun = 2 * runs

    await expect(simulate()).rejects.toThrow('Shrinking stopped early')
  })
})

describe('a scenario in a module', () => {
  const moduleOf = (source: string): URL => new URL(`data:text/javascript,${encodeURIComponent(source)}`)

  test('gives the same results on all cores as in one thread', async () => {
    // From seed 24 on, the scenario throws a value that cannot be passed between threads.
    const url = moduleOf(`export default async (world) => {
      await new Promise((resolve) => setTimeout(resolve, 5000 * Math.random()))
      if (world.seed >= 24) throw { uncloneable() {} }
    }`)

    const { default: scenario } = await import(url.href)

    const inThreads = await simulateCluster({ seeds: 2 }, url)
    const inThisThread = await simulateCluster({ seeds: 2 }, scenario)

    expect(inThreads).toEqual(inThisThread)
    // All later seeds fail too, and the lowest one is reported.
    await expect(simulateCluster({ ...alone, seeds: 1e9 }, url)).rejects.toThrow('Seed 24 failed')
  })

  test('can be aborted although it never yields', async () => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const options = { ...alone, seed: 9, signal: AbortSignal.timeout(2000) }

    await expect(simulateCluster(options, moduleOf('export default () => { for (;;); }'))).rejects.toThrow('in seed 9')
  })

  test('explains what it cannot run', async () => {
    await expect(simulateCluster({ latency: () => 1 }, moduleOf(''))).rejects.toThrow('`latency` is a function')
    await expect(simulateCluster({ seed: 1 }, moduleOf(''))).rejects.toThrow('as its default')
    await expect(simulateCluster({ seed: 1 }, new URL('missing.js', import.meta.url))).rejects.toThrow('could not load')
  })
})
