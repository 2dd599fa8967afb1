import { describe, expect, onTestFinished, test } from 'vitest'
import { run, runCommandInProcess, synod } from '../fixtures/processes.ts'
import { oneCrashScenario, scenarioFile } from '../fixtures/study/simulate-command.ts'

// A campaign of `synod simulate` is a series of runs, one for each seed. These tests check which seeds it runs, when it
// ends, and what it prints. `run` runs a `synod` command in a process of its own. `synod` only starts the process.

describe('a campaign', () => {
  test('runs until the requested hours have been simulated', async () => {
    // 0.003 hours are 10.8 seconds. Each run simulates at least one second, so about 11 runs are enough.
    const path = scenarioFile({ ...oneCrashScenario, duration: 1000, faults: [] })

    const { stdout } = await run(['simulate', '--hours', '0.003', '--jobs', '1', '--scenario', path, '--json'])

    const { seeds, simulatedHours } = JSON.parse(stdout)
    expect(simulatedHours).toBeGreaterThanOrEqual(0.003)
    expect(seeds.run).toBeGreaterThan(1)
    expect(seeds.run).toBeLessThan(20)
  })

  test('is divided among machines by index', async () => {
    const args = [
      'simulate',
      '--scenario',
      scenarioFile({ ...oneCrashScenario, duration: 500, faults: [] }),
      '--json',
      '--jobs',
      '1',
    ]

    const { stdout } = await run([...args, '--seed-index', '3', '--seed-count', '1', '--seed', '101'])

    // Each machine gets one seed. Machine 0 gets 101, so machine 3 gets 104.
    expect(JSON.parse(stdout).seeds).toMatchObject({ run: 1, first: 104 })
  })

  test.each([
    { args: ['--seed-index', '3'], cause: 'must be used together' },
    { args: ['--seed-index', '3', '--seed-count', '2', '--seeds', '5'], cause: 'omit --seeds' },
    { args: ['--seed-index', '3000', '--seed-count', '1000000'], cause: 'beyond the last seed, 2147483647' },
  ])('rejects an invalid division among machines: $cause', async ({ args, cause }) => {
    const { code, stderr } = await runCommandInProcess(['simulate', ...args])

    expect(stderr).toContain(cause)
    expect(code).toBe(2)
  })

  test('of one seed prints a timeline of faults, requests, responses and logs', async () => {
    const args = ['simulate', '--seed', '2', '--scenario', scenarioFile(oneCrashScenario)]

    const [timeline, quiet] = await Promise.all([run(args), run([...args, '--quiet'])])

    expect(timeline.stdout).toMatch(/^ {2}3 nodes a, b, c, 4,000 ms, seed 2$/m)
    expect(timeline.stdout).toMatch(/^ {2}at 1,500\.0 ms +fault +crash of b, for 300 ms$/m)
    expect(timeline.stdout).toMatch(/^ {2}at +[\d.,]+ ms +client1 +asks [abc]: (put|get|delete|txn) /m)
    expect(timeline.stdout).toMatch(/^ {2}at +[\d.,]+ ms +client1 +response: ok$/m)
    expect(timeline.stdout).toMatch(/^ {2}at +[\d.,]+ ms +a +formatted an empty directory/m)
    // The core is the two nodes that the final liveness check waits for.
    expect(timeline.stdout).toMatch(
      /^No violation in [\d,]+ ms; the healed core \(., .\) made progress within \d+ ms\.$/m,
    )
    expect(timeline.code).toBe(0)

    // With --quiet, only the planned events are listed.
    expect(quiet.stdout).toMatch(/^ {2}at 1,500 ms {2}crash of b, for 300 ms$/m)
    expect(quiet.stdout).not.toMatch(/response: |formatted/)
    expect(quiet.code).toBe(0)
  })

  test('prints its coverage so far when it is interrupted', async () => {
    const running = synod(['simulate', '--hours', '100000'])
    onTestFinished(() => running.kill())
    // Wait for the heading, which shows that the campaign has begun.
    await running.said(/on \d+ thread/)

    running.signal('SIGINT')
    const { code, stdout } = await running.ended()

    expect(stdout).toMatch(/^Interrupted\. Still running: seed \d+ for [\d.]+ s/)
    // The signal may arrive before or after the first run ends.
    expect(stdout).toMatch(/^(No run of raft has finished, so nothing was checked\.\n$|Simulated \d+ runs? of raft )/m)
    expect(code).toBe(130)
  })
})
