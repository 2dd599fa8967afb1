import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import {
  newFolder,
  oneCrashScenario,
  scenarioFile,
  startWithFaultyProtocol,
} from '../fixtures/study/simulate-command.ts'

// `synod simulate` runs its seeds in worker threads. If one dies or hangs, the command prints how to repeat that seed.

describe('a worker thread', () => {
  test('that dies is reported with its seed, and leaves no replay file', async () => {
    // The protocol `dies` ends its thread with exit code 7 in seed 2.
    const directory = newFolder()
    const options = { seeds: 3, jobs: 1, verbose: true, scenario: scenarioFile(oneCrashScenario) }

    const { code, stdout } = await startWithFaultyProtocol('dies', options, { directory }).ended()

    expect(stdout).toMatch(/^seed 2: the worker thread died\n {2}it exited with code 7$/m)
    expect(stdout).toMatch(/^dies, seed 1: 1 run /m)
    expect(stdout).toMatch(/synod simulate dies --seed 2 --scenario \S+\n$/)
    expect(existsSync(join(directory, 'synod-dies-2.json'))).toBe(false)
    expect(code).toBe(1)
  })

  test('that hangs is stopped and reported', async () => {
    // A run of the protocol `hangs` never returns. The test's command waits 2 seconds for it.
    const { code, stdout } = await startWithFaultyProtocol('hangs', {
      seeds: 1,
      scenario: scenarioFile(oneCrashScenario),
    }).ended()

    expect(stdout).toMatch(/^seed 1: the worker thread died\n {2}it hung, with no event for 2 s$/m)
    expect(stdout).toMatch(/synod simulate hangs --seed 1 --scenario \S+\n$/)
    expect(code).toBe(1)
  })
})
