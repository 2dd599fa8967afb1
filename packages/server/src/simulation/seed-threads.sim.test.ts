import { describe, expect, test, vi } from 'vitest'
import { simulateCluster } from './simulate-cluster.ts'

// @module-tag slow
// Its quicker twin is seeds.sim.test.ts.

// If the scenario is given as the URL of a module, `simulateCluster` runs its seeds in worker threads.

/** The options for a simulation without a cluster and without random faults. */
const noClusterNoFaults = { members: 0, faults: [] } as const

describe('a scenario in a module', () => {
  const moduleOf = (source: string): URL => new URL(`data:text/javascript,${encodeURIComponent(source)}`)

  // This scenario passes up to seed 23. From then on, it throws a value that cannot be sent between threads. Its random
  // sleep gives each seed a different run.
  const url = moduleOf(`export default async (world) => {
    await new Promise((resolve) => setTimeout(resolve, 5000 * Math.random()))
    if (world.seed >= 24) throw { uncloneable() {} }
  }`)

  test('gives the same results on all cores as in one thread', async () => {
    const { default: scenario } = await import(url.href)

    const inThreads = await simulateCluster({ members: 1, seeds: 2 }, url)
    const inThisThread = await simulateCluster({ members: 1, seeds: 2 }, scenario)

    expect(inThreads).toEqual(inThisThread)
  })

  test('reports the lowest of the seeds that fail', async () => {
    await expect(simulateCluster({ ...noClusterNoFaults, seeds: 1e9 }, url)).rejects.toThrow('Seed 24 failed')
  })

  test('can be aborted although it never yields', async () => {
    // An aborted simulation also prints its error as a warning. Keep that out of the test's output.
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const options = { ...noClusterNoFaults, seed: 9, signal: AbortSignal.timeout(2000) }

    await expect(simulateCluster(options, moduleOf('export default () => { for (;;); }'))).rejects.toThrow('in seed 9')
  })

  test('explains what it cannot run', async () => {
    // A function cannot be sent to a thread, an empty module has no default export, and the last module does not exist.
    await expect(simulateCluster({ latency: () => 1 }, moduleOf(''))).rejects.toThrow('`latency` is a function')
    await expect(simulateCluster({ seed: 1 }, moduleOf(''))).rejects.toThrow('as its default')
    await expect(simulateCluster({ seed: 1 }, new URL('missing.js', import.meta.url))).rejects.toThrow('could not load')
  })
})
