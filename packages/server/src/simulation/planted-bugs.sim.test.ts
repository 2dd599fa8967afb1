import { describe, expect, test } from 'vitest'
import { cache, consumer, cron, producer } from '../../test/fixtures/planted-bugs.ts'
import type { SimulateClusterOptions } from './options.ts'
import { simulateCluster } from './simulate-cluster.ts'
import type { World } from './world.ts'

// Random faults find the bugs that were planted in small programs. `producer`, `consumer`, `cron` and `cache` return
// such a program as a scenario. Their string argument names the bug to plant, and without it they are correct.

/**
 * Returns the report of a failure in one of the default seeds, which are 1 to 20. Searching and shrinking take dozens
 * of runs, so this first replays the `known` result. It searches only if a change has altered that seed's run.
 */
async function findFailure(
  options: SimulateClusterOptions,
  known: Pick<SimulateClusterOptions, 'seed' | 'onlyFaults'>,
  scenario: (world: World) => Promise<void>,
  expected: RegExp,
): Promise<string> {
  const reportOf = async (seeds: SimulateClusterOptions): Promise<string> =>
    simulateCluster({ members: 1, determinism: 'off', ...options, ...seeds }, scenario).then(() => 'passed', String)

  const replayed = await reportOf(known)
  return expected.test(replayed) ? replayed : reportOf({})
}

describe('planted bugs', () => {
  test('a blind retry of a single write is found, shrunk and replayed', async () => {
    const jobCount = 1
    const scenario = producer(jobCount, 'blind retry')

    // The simulation should fail. Its error is a report with a timeline and the options that replay the failure.
    const report = await simulateCluster({ members: 1, seeds: 20 }, scenario).then(
      () => 'passed',
      (error: unknown) => String(error),
    )

    // The producer's put had an unknown outcome but was applied, so the retry is a duplicate.
    expect(report).toMatch(/put\("queue\/1", "job-1"\) → Unknown.*it WAS APPLIED at revision 2/)

    // Shrinking has left a single fault. A replay with only that fault must show the same timeline.
    const [, seed, fault] = /seed: (\d+), onlyFaults: \[(\d+)\]/.exec(report) ?? []
    const replay = simulateCluster({ members: 1, seed: Number(seed), onlyFaults: [Number(fault)] }, scenario)
    // The timeline is the report's second paragraph.
    const timeline = report.split('\n\n')[1]
    await expect(replay).rejects.toThrow(timeline)
  })

  // `report` matches the failure's message, followed by the lines of the timeline that explain it.
  test.each([
    {
      bug: 'an acknowledgement in two calls',
      scenario: consumer('two calls'),
      known: { seed: 6, onlyFaults: [1002, 1001, 1003] },
      report: /a job was lost[^]*consumer +restarted/,
    },
    {
      bug: 'a cursor from an earlier term',
      scenario: cron('old cursor'),
      known: { seed: 8, onlyFaults: [6, 7] },
      report: /ran twice[^]*expired[^]*taking over from/,
    },
    {
      bug: 'a watch from now after an outage',
      scenario: cache('watch from now'),
      known: { seed: 4, onlyFaults: [3] },
      report: /stale[^]*watch.*→ Rejected/,
    },
    {
      bug: 'a gap between list and watch',
      scenario: cache('gap after list'),
      known: { seed: 1, onlyFaults: [] },
      report: /stale[^]*watch\(\{ prefix: "item\/" \}\) begins/,
    },
  ])('a default seed finds $bug', async ({ scenario, known, report }) => {
    expect(await findFailure({}, known, scenario, report)).toMatch(report)
  })

  test('a default seed finds a merge after Compacted, if compactions are enabled', async () => {
    const scenario = cache('merge after Compacted')
    const known = { seed: 1, onlyFaults: [2005] }
    const report = /stale[^]*→ Compacted/

    expect(await findFailure({ faults: ['compaction'] }, known, scenario, report)).toMatch(report)
  })

  test('the correct programs pass', async () => {
    const extraFaults = ['clock-jump', 'compaction', 'replace-member'] as const
    const jobCount = 20
    for (const scenario of [producer(jobCount), consumer(), cron()])
      await simulateCluster({ seeds: 1, extraFaults }, scenario)

    // A restore loses acknowledged writes. A cache can survive that, because it only has to equal the store in the end.
    const options = { seeds: 2, extraFaults: [...extraFaults, 'restore'], determinism: 'fail' } as const
    await expect(simulateCluster(options, cache())).resolves.toMatchObject({ seeds: 2 })
  })
})
