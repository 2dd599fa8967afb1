import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { run, synod, type Ended } from '../fixtures/processes.ts'
import { oneCrashScenario, scenarioFile, startWithFaultyProtocol } from '../fixtures/study/simulate-command.ts'

// `synod simulate` runs a range of seeds (a campaign), and reports what they covered: as an overview, with `--verbose`,
// or as JSON. `run` runs the `synod` command to its end.

describe('the report of a campaign', () => {
  test('without flags begins a first look at Raft', async () => {
    const running = synod(['simulate'])
    onTestFinished(() => running.kill())

    const [, seeds] = await running.said(/^raft: (.+), on \d+ thread/)

    expect(seeds).toBe('seeds 1 to 4')
  })

  test('of a first look is the overview that the manual shows', async () => {
    const page = readFileSync(join(import.meta.dirname, '../../../../docs/learn/simulator.md'), 'utf8')
    // The sample is the code block that begins with "Simulated".
    const [, sample = ''] = /^```text\n(Simulated .+?)^```$/ms.exec(page) ?? []

    // The full runs of those four seeds would take half a minute, so this command draws shorter ones.
    const { code, stdout } = await startWithFaultyProtocol('raft', { jobs: 1 }).ended()

    // The numbers and the kinds of faults change with the simulator, so they are not compared.
    const outline = (text: string): string => {
      const withoutNumbers = text.replaceAll(/\d[\d,.]*( minutes| seconds)?|…/g, 'N')
      // A line such as "  Network  partitions, delays" keeps only its first word.
      return withoutNumbers.replaceAll(/^( {2}[A-Z]\w+) .*/gm, '$1')
    }
    expect(outline(stdout)).toBe(outline(sample))
    expect(code).toBe(0)
  })

  test('has the same coverage with one thread and with two', async () => {
    const args = ['simulate', 'raft', '--seeds', '3', '--scenario', scenarioFile(oneCrashScenario), '--json']

    const [oneThread, twoThreads] = await Promise.all([run([...args, '--jobs', '1']), run([...args, '--jobs', '2'])])

    const withoutSpeed = ({ stdout }: Ended) => {
      const { seconds: _, hoursPerSecond: __, threads: ___, ...rest } = JSON.parse(stdout)
      return rest
    }
    expect(oneThread.code).toBe(0)
    expect(twoThreads.code).toBe(0)
    const coverage = withoutSpeed(oneThread)
    expect(coverage).toEqual(withoutSpeed(twoThreads))
    expect(coverage).toMatchObject({
      seeds: { run: 3, first: 1, last: 3 },
      interrupted: false,
      violation: null,
      // `silentRuns` counts the runs in which a planned fault had no effect.
      faults: { crash: { runs: 3, fired: 3, silentRuns: 0 }, jump: { runs: 3, fired: 3, silentRuns: 0 } },
      withoutEffect: [],
      // The number of runs that reached each coverage goal.
      situations: { 'a restart found a log': 3, 'a hole was found in a log': 0 },
      liveness: { runs: 3 },
    })
    expect(coverage.unreached).toContain('a hole was found in a log')
    expect(coverage.operations.ok).toBeGreaterThan(10)
  })

  test('with --verbose lists the seeds, the faults, the coverage goals that were never reached, and the verdict', async () => {
    const lossWithoutEffect = { type: 'loss', at: 1500, for: 300, links: ['a>b'], share: 0 }
    const path = scenarioFile({ ...oneCrashScenario, faults: [...(oneCrashScenario.faults ?? []), lossWithoutEffect] })

    const { code, stdout, stderr } = await run([
      'simulate',
      '--seeds',
      '2',
      '--seed',
      '7',
      '--jobs',
      '1',
      '--verbose',
      '--scenario',
      path,
    ])

    expect(stderr).toMatch(/^raft: seeds 7 to 8, on 1 thread\n/)
    expect(stdout).toMatch(/^raft, seeds 7 to 8: 2 runs in /)
    expect(stdout).toMatch(/^Liveness: checked in 2 runs; progress took [\d,]+ ms \(median\)/m)
    // The loss was planned in 2 runs, took effect 0 times, and so had no effect in 2 runs.
    expect(stdout).toMatch(/^loss +2 +0 +2 +messages are lost$/m)
    expect(stdout).toContain('Planned, but never took effect: loss\n')
    // Each coverage goal and each check follows the number of runs that exercised it.
    expect(stdout).toMatch(/^never +a member found that its log had lost entries$/m)
    expect(stdout).toMatch(/^2 +election safety: no term has two leaders$/m)
    // Scripts read the verdict from the last line.
    expect(stdout.trimEnd().split('\n').at(-1)).toBe('No violation in 2 runs.')
    expect(code).toBe(0)
  })
})
