import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test, vi } from 'vitest'
import { failureMessageOf, noClusterNoFaults } from '../../test/fixtures/simulation/single-seed.ts'
import { simulateCluster } from './simulate-cluster.ts'
import type { SimulateClusterOptions } from './options.ts'
import type { World } from './world.ts'

// What `simulateCluster` reports when a seed fails, or when the test itself has a mistake. A failed seed is first
// shrunk: it runs again with fewer and fewer random faults. `onlyFaults` replays it with the faults that remain.

describe('failing seeds', () => {
  // `JSON.parse('{')` throws.
  test.each([
    { place: 'a timer', start: () => void setTimeout(() => JSON.parse('{'), 5) },
    { place: 'a promise', start: () => void sleep(5).then(() => JSON.parse('{')) },
  ])('an uncaught error in $place fails its seed', async ({ start }) => {
    const message = await failureMessageOf(noClusterNoFaults, async (world) => {
      await world.process('careless', async () => start())
      await sleep(100)
    })

    // The headline has the error, and the timeline names the process.
    expect(message).toMatch(/^Seed 1 failed: .*JSON[^]* careless +failed/)
  })

  test('waiting for a promise from outside the simulation fails the seed', async () => {
    let isWaiting = false
    // This promise belongs to the test, and a real timer resolves it once the scenario is waiting.
    const outside = vi.waitUntil(() => isWaiting, { interval: 1, timeout: 60_000 })

    const message = await failureMessageOf({ ...noClusterNoFaults, timeLimit: 1e12 }, async () => {
      // This timer also keeps simulated time running while the scenario waits.
      setInterval(() => {
        isWaiting = true
      }, 1)
      await outside
    })

    expect(message).toContain('from outside the simulation')
  })

  test('a replay whose fault does not occur is an error', async () => {
    const message = await failureMessageOf({ members: 0, seed: 1, onlyFaults: [9] }, async () => sleep(1))

    expect(message).toContain('fault 9 did not occur')
  })

  test('a scenario that hangs reaches the time limit', async () => {
    const message = await failureMessageOf(noClusterNoFaults, async () => new Promise(() => undefined))

    expect(message).toContain('did not finish within 600000 ms')
  })

  test('a failure is shrunk, and replays with the options that it names', async () => {
    const scenario = async (world: World): Promise<void> => {
      let starts = 0
      void world.process('job', async () => {
        world.log(`start ${++starts}`)
        await sleep(1e6)
      })
      await sleep(120_000)
      if (starts > 1) throw new Error('the job ran twice')
    }

    const message = await failureMessageOf({ members: 0 }, scenario)
    expect(message).toMatch(/Shrunk from \d+ random faults to 1\./)

    const [, seed, fault] = /\{ seed: (\d+), onlyFaults: \[(\d+)\] \}/.exec(message) ?? []
    const replayed = await failureMessageOf({ members: 0, seed: Number(seed), onlyFaults: [Number(fault)] }, scenario)

    // Both reports have the same error and timeline, and differ only from their closing remarks on.
    const [originalTimeline] = message.split('Shrunk')
    const [replayedTimeline] = replayed.split('This was a replay')
    expect(replayedTimeline).toBe(originalTimeline)
    expect(replayed).toMatch(/ s {2}job +start 2/)
  })

  test('a scenario that keeps state between runs is reported as unrepeatable', async () => {
    let runs = 0

    // The first run fails. `simulateCluster` repeats a failed seed before it shrinks it, and that second run passes.
    const message = await failureMessageOf(noClusterNoFaults, async () => expect(runs++).toBe(1))

    expect(message).toContain('A second run of seed 1 was different')
  })
})

describe('mistakes in a test', () => {
  test.each<SimulateClusterOptions>([{}, { faults: [], extraFaults: ['clock-jump'] }])(
    'there is a warning if no fault ever began: %j',
    async (options) => {
      using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()

      await simulateCluster({ members: 0, seeds: 2, ...options }, async (world) => world.heal())

      expect(warn).toHaveBeenCalledWith(expect.stringContaining('before its first fault'))
    },
  )

  test.each([
    { options: { seeds: 0 }, error: '`seeds` must be an integer of at least 1' },
    { options: { seeds: '2' }, error: 'simulateCluster: `seeds` must be an integer of at least 1, but got "2"' },
    { options: { seed: 1, onlyFaults: 3 }, error: '`onlyFaults` must be an array of fault numbers, but got 3' },
    { options: { member: 3 }, error: 'simulateCluster has no option `member`: did you mean `members`?' },
    { options: { faults: ['fire'] }, error: 'unknown fault type "fire"' },
    { options: { engine: 'pbft' }, error: '`engine` must be one of "raft", "multi-paxos"' },
    { options: { onlyFaults: [1] }, error: 'onlyFaults needs the seed' },
  ])('the invalid options $options are explained', async ({ options, error }) => {
    const message = await failureMessageOf(options as SimulateClusterOptions, async () => undefined)

    expect(message).toContain(error)
  })

  test('a fault at a member that does not exist is refused', async () => {
    const message = await failureMessageOf(noClusterNoFaults, async (world) => world.inject('crash', 'm9'))

    expect(message).toContain('no member or process is named m9')
  })
})
