import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test, vi } from 'vitest'
import type { SimulateClusterOptions } from './options.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Which seeds `simulateCluster` runs, and how often. Some passing seeds run twice, to check that they repeat. A seed
// that fails is shrunk: it runs again with fewer and fewer random faults. `onlyFaults` makes a run a replay.

/** The options for a simulation without a cluster and without random faults. */
const noClusterNoFaults = { members: 0, faults: [] } as const

test.each<{ rule: string; options: SimulateClusterOptions; expected: number[] }>([
  { rule: 'a single seed runs once', options: { seed: 500 }, expected: [500] },
  {
    rule: 'the first of several seeds runs twice, to check that it repeats',
    options: { seed: 500, seeds: 3 },
    expected: [500, 500, 501, 502],
  },
  { rule: 'no seed runs twice if that check is off', options: { seeds: 2, determinism: 'off' }, expected: [1, 2] },
  { rule: 'a replay has only one seed', options: { seed: 7, seeds: 3, onlyFaults: [] }, expected: [7] },
])('$rule', async ({ options, expected }) => {
  const runs: number[] = []

  const { seeds } = await simulateCluster({ ...noClusterNoFaults, ...options }, async ({ seed }) => runs.push(seed))

  expect(runs).toEqual(expected)
  expect(seeds).toBe(new Set(expected).size)
})

test('a replay that fails runs once', async () => {
  const scenario = vi.fn<() => Promise<void>>().mockRejectedValue(new Error('wrong'))

  await expect(simulateCluster({ ...noClusterNoFaults, seed: 3, onlyFaults: [] }, scenario)).rejects.toThrow(
    'Seed 3 failed: wrong',
  )
  expect(scenario).toHaveBeenCalledOnce()
})

test('a failing seed is named before it is shrunk', async () => {
  const events: string[] = []
  using _ = vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    events.push(String(text))
    return true
  })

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
    await simulateCluster({ ...noClusterNoFaults, seeds: 51 }, async (world) => world.log(`run ${++runs}`))

    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/seed 1 was different.\n.*run 1\n.*run 2\n/))
  })

  test('can fail the test, even if only a timer has moved', async () => {
    // The first timer is longer in each run. The second makes all runs end at the same time, with equal timelines.
    let delay = 1
    const scenario = async (): Promise<unknown> => Promise.all([sleep(delay++), sleep(100)])

    await expect(simulateCluster({ ...noClusterNoFaults, determinism: 'fail' }, scenario)).rejects.toThrow(
      'had other times',
    )
  })

  test('always fails the test if its second run fails', async () => {
    let runs = 0
    const scenario = async (): Promise<void> => {
      runs++
      if (runs === 2) throw new Error('the second run fails')
    }

    await expect(simulateCluster(noClusterNoFaults, scenario)).rejects.toThrow('failed when it was repeated')
  })
})
