import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { explore, unreplicatedRegister } from '../../../test/fixtures/study/explore-command.ts'
import { temporaryPath } from '../../../test/fixtures/study/temporary-path.ts'

// The model checker saves a counterexample in a replay file. `synod explore MODEL --artefact FILE` searches and writes
// the file, and `synod explore --artefact FILE` replays it. Exit code 1 means a violation, and 2 a usage error.

test('a replay reports an event that is no longer possible', async () => {
  const replayFile = temporaryPath('gone.json')
  await explore(...unreplicatedRegister, '--artefact', replayFile)
  // Put an event into the file that the model does not have.
  writeFileSync(replayFile, readFileSync(replayFile, 'utf8').replace('b receives', 'b forgets'))

  const { code, stdout } = await explore('--artefact', replayFile)

  // The replay ends before it reaches the violation, so the exit code is 0.
  expect(code).toBe(0)
  expect(stdout).toContain('This event is no longer possible: b forgets')
})

describe("`synod simulate` with the model checker's replay file", () => {
  test('replays it with the same output, as JSON, or quietly', async () => {
    const replayFile = temporaryPath('simulated.json')
    await explore(...unreplicatedRegister, '--artefact', replayFile)

    const explored = await explore('--artefact', replayFile)
    const simulated = await runCommandInProcess(['simulate', '--artefact', replayFile])
    expect(simulated).toEqual(explored)
    expect(simulated.code).toBe(1)

    // `stopsAt` would name an event that is no longer possible.
    const json = await runCommandInProcess(['simulate', '--artefact', replayFile, '--json'])
    expect(json.code).toBe(1)
    expect(JSON.parse(json.stdout)).toMatchObject({
      model: 'single-copy-register',
      property: 'linearizable',
      stopsAt: null,
    })

    // `--quiet` prints the violation without the events.
    const quiet = await runCommandInProcess(['simulate', 'single-copy-register', '--artefact', replayFile, '--quiet'])
    expect(quiet.stdout).not.toContain('c receives getOk')
    expect(quiet.stdout).toContain('Violated: linearizable')
  })

  test('refuses to replay it for another protocol, or to overwrite it', async () => {
    const replayFile = temporaryPath('of-single.json')
    await explore(...unreplicatedRegister, '--artefact', replayFile)

    const asRaft = await runCommandInProcess(['simulate', 'raft', '--artefact', replayFile])
    expect(asRaft).toMatchObject({ code: 2, stderr: expect.stringContaining('for single-copy-register, not for raft') })

    // `--seeds` asks for new runs, so the file would be written instead of replayed.
    const newRuns = await runCommandInProcess(['simulate', 'raft', '--seeds', '1', '--artefact', replayFile])
    expect(newRuns).toMatchObject({ code: 2, stderr: expect.stringContaining('already exists') })
  })
})

test('a search does not overwrite a file of another kind', async () => {
  const simulatorFile = temporaryPath('other.json')
  writeFileSync(simulatorFile, '{"synod":"artefact"}')

  const search = await explore(...unreplicatedRegister, '--artefact', simulatorFile)

  expect(search).toMatchObject({ code: 2, stderr: expect.stringContaining('is not overwritten') })
})

test('a replay file of an old format cannot be replayed, but a search replaces it', async () => {
  const replayFile = temporaryPath('older.json')
  writeFileSync(replayFile, '{\n "format": "synod exploration 1"\n}')

  const oldReplay = await explore('--artefact', replayFile)
  expect(oldReplay.stderr).toContain('it has format version 1, but this release uses version 2')
  expect(oldReplay.code).toBe(2)

  const search = await explore(...unreplicatedRegister, '--artefact', replayFile)
  const newReplay = await explore('--artefact', replayFile)
  expect(search.code).toBe(1)
  expect(newReplay.code).toBe(1)
})
