import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { readArtefact } from 'synod/internal/simulator'
import {
  newFolder,
  oneCrashScenario,
  scenarioFile,
  startWithFaultyProtocol,
} from '../fixtures/study/simulate-command.ts'

// When a seed fails, `synod simulate` shrinks its run, by removing events for as long as it still fails, and saves it
// in a replay file (`--artefact`). The protocol `starts-once` has an invariant that any restart violates. Each command
// gets an empty working directory, where it saves the file.

describe('a violation', () => {
  test('is reported, shrunk, saved, and replayed by the printed command', async () => {
    const directory = newFolder()
    const options = { seeds: 3, jobs: 1, scenario: scenarioFile(oneCrashScenario) }

    const { code, stdout, stderr } = await startWithFaultyProtocol('starts-once', options, { directory }).ended()

    expect(code).toBe(1)
    expect(stderr).toContain('seed 1 fails: a node starts once')
    expect(stdout).toMatch(
      /^seed 1: Violated at [\d.,]+ ms \(event [\d,]+\): a node starts once\n {2}b started again$/m,
    )
    expect(stdout).toMatch(/^Shrunk from \d+ events to 1, in \d+ runs and [\d.]+ s\.$/m)
    expect(stdout).toMatch(/^ {2}at [\d,]+ ms {2}crash of b, for \d+ ms$/m)
    expect(stdout).toMatch(/Replay it:\n {2}npx synod simulate --artefact \.\/synod-starts-once-1\.json\n$/)

    // Replay the saved file, with text output and with JSON.
    const artefact = 'synod-starts-once-1.json'
    const [again, json] = await Promise.all([
      startWithFaultyProtocol('starts-once', { artefact }, { directory }).ended(),
      startWithFaultyProtocol('starts-once', { artefact, json: true }, { directory }).ended(),
    ])

    expect(again.stdout).toMatch(/^ {2}at [\d.,]+ ms {2}fault {2}crash of b/m)
    expect(again.stdout).toMatch(/recorded one \(\d+ events\)\.\nThe violation was reproduced: a node starts once\.\n$/)
    expect(again.code).toBe(1)
    expect(JSON.parse(json.stdout)).toMatchObject({ outcome: 'same', sameRun: true })
    expect(json.code).toBe(1)
  })

  test('is printed as one JSON object with the replay file and command', async () => {
    const directory = newFolder()
    const options = { seeds: 1, json: true, scenario: scenarioFile(oneCrashScenario), artefact: 'kept.json' }

    const { code, stdout } = await startWithFaultyProtocol('starts-once', options, { directory }).ended()

    expect(JSON.parse(stdout).violation).toMatchObject({
      seed: 1,
      invariant: 'a node starts once',
      shrunk: { to: 1 },
      smallest: { events: 1 },
      artefact: 'kept.json',
      replay: 'npx synod simulate --artefact kept.json',
    })
    expect(readArtefact(readFileSync(join(directory, 'kept.json'), 'utf8')).plan.faults).toHaveLength(1)
    expect(code).toBe(1)
  })

  test('is saved as far as it was shrunk when Ctrl-C is pressed', async () => {
    const directory = newFolder()
    // This variant of `starts-once` does not finish shrinking before the signal arrives.
    const options = { seeds: 1, scenario: scenarioFile(oneCrashScenario) }
    const running = startWithFaultyProtocol('shrinks-slowly', options, { directory })
    await running.said(/seed 1 fails/)

    running.signal('SIGINT')
    const { code, stdout } = await running.ended()

    expect(stdout).toMatch(/^Shrunk from [\d,]+ events to [\d,]+, in .* Shrinking was interrupted/m)
    expect(stdout).toContain('Written to ./synod-shrinks-slowly-1.json')
    const { violation } = readArtefact(readFileSync(join(directory, 'synod-shrinks-slowly-1.json'), 'utf8'))
    expect(violation?.invariant).toBe('a node starts once')
    expect(code).toBe(1)
  })

  test('is replayed by its seed if the default file name is taken', async () => {
    const directory = newFolder()
    const taken = join(directory, 'synod-starts-once-1.json')
    writeFileSync(taken, 'mine')
    const options = { seeds: 1, scenario: scenarioFile(oneCrashScenario) }

    const { code, stdout } = await startWithFaultyProtocol('starts-once', options, { directory }).ended()

    expect(stdout).toContain(
      'Not written: ./synod-starts-once-1.json is not overwritten, because it is not a replay file',
    )
    expect(stdout).toMatch(/synod simulate starts-once --seed 1 --scenario \S+\n$/)
    expect(readFileSync(taken, 'utf8')).toBe('mine')
    expect(code).toBe(1)
  })
})
