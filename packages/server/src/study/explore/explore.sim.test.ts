import { expect, test } from 'vitest'
import type { Ended } from '../../../test/fixtures/processes.ts'
import { explore, unreplicatedRegister } from '../../../test/fixtures/study/explore-command.ts'
import { temporaryPath } from '../../../test/fixtures/study/temporary-path.ts'

// `synod explore MODEL` is the model checker: it visits every state that a small model of a protocol can reach. If a
// state violates a property, it exits with 1, and prints the events that lead there (the counterexample).
//
// With a model, `--artefact FILE` names the file in which a counterexample is saved. Without one, it replays that file.

test('a complete search reports the number of states, and what the model leaves out', async () => {
  const { code, stdout } = await explore('paxos-register', '--clients', '2', '--artefact', temporaryPath('paxos.json'))

  expect(code).toBe(0)
  // This is the published number of states for this model.
  expect(stdout).toContain('16,668 distinct states')
  // One of the indented lines under "Not explored:" is "crashes".
  expect(stdout).toMatch(/^Not explored:\n( {2}.*\n)* {2}crashes$/m)
  expect(stdout).toMatch(/\nNo violation within these bounds\.\n$/)
})

test('a violation exits with 1, prints the shortest counterexample, and saves a replay file', async () => {
  const replayFile = temporaryPath('single.json')

  const search = await explore(...unreplicatedRegister, '--artefact', replayFile)
  expect(search.code).toBe(1)
  expect(search.stdout).toContain('Violated: linearizable')
  expect(search.stdout).toContain('Counterexample (4 events)')
  expect(search.stdout).toContain(`\nView it in a browser:\n  npx synod play ${replayFile}\n`)

  // The replay shows the stale read: client c gets the register's initial value, "-", although it has written another.
  const replay = await explore('--artefact', replayFile)
  expect(replay.code).toBe(1)
  expect(replay.stdout).toContain('c receives getOk request=4 value="-" from b')
  expect(replay.stdout).toContain('Violated: linearizable')
})

// To tolerate f faulty nodes, the Dolev-Strong broadcast needs f + 1 rounds. Here f is 1.
test('Dolev-Strong with one round too few gives a counterexample to agreement', async () => {
  const replayFile = temporaryPath('dolev-strong.json')

  const { code, stdout } = await explore('dolev-strong', '--rounds', '1', '--artefact', replayFile)

  expect(code).toBe(1)
  expect(stdout).toContain(
    'Violated: agreement: all honest nodes decide the same\n  b decides the default, and d decides 1',
  )
  expect(stdout).toContain('4  round 1: d hears 1 (signed a)')
})

// The FLP theorem says that a consensus protocol can be kept from ever deciding. The model `flp` constructs such a run.
test('flp finds, saves and replays a run that never decides', async () => {
  const replayFile = temporaryPath('flp.json')

  // Finding the run is this model's purpose, so the search exits with 0.
  const search = await explore('flp', '--steps', '30', '--artefact', replayFile)
  expect(search.code).toBe(0)
  // With the inputs 0, 0 and 1, either value can still be decided.
  expect(search.stdout).toContain('001 is bivalent')
  expect(search.stdout).toContain('no process crashed, and none decided')

  // A replay treats the run like any other counterexample.
  const replay = await explore('--artefact', replayFile)
  expect(replay.code).toBe(1)
  expect(replay.stdout).toContain('Violated: somebody has decided\n  no process has decided')
})

// If two events are independent, both of their orders lead to the same state. Sleep sets are an optimization that tries
// only one of the orders.
test('sleep sets reach the same states with fewer transitions', async () => {
  const args = ['paxos', '--proposers', '1', '--retries', '0', '--json', '--artefact', temporaryPath('s.json')]
  // `states` counts the distinct states, and `generated` counts the transitions that led to them.
  const countsOf = ({ stdout }: Ended) => JSON.parse(stdout) as { states: number; generated: number; complete: boolean }

  const withoutSleepSets = countsOf(await explore(...args))
  const withSleepSets = countsOf(await explore(...args, '--sleep-sets'))

  expect(withSleepSets).toMatchObject({ states: withoutSleepSets.states, complete: true })
  expect(withSleepSets.generated).toBeLessThan(withoutSleepSets.generated)
})

test('a search with sleep sets still finds a violation, and its counterexample can be replayed', async () => {
  const replayFile = temporaryPath('asleep.json')

  const search = await explore(...unreplicatedRegister, '--sleep-sets', '--artefact', replayFile)
  const replay = await explore('--artefact', replayFile)

  expect(search.code).toBe(1)
  expect(replay.code).toBe(1)
})

test('technical details appear only in the JSON output', async () => {
  // With `--begin 1`, the search starts after a prepared sequence of events, and not in the initial state.
  const args = ['raft', '--begin', '1', '--max-states', '100', '--artefact', temporaryPath('prepared.json')]
  const text = await explore(...args)
  const json = await explore(...args, '--json')

  // The text has no statistics about fingerprints or handlers, no raw events, and no mention of the unused `--reads`.
  expect(text.stdout).not.toMatch(/fingerprint|handler|"type"|--reads 0/)
  expect(text.stdout).toContain('runs that do not start with the events of --begin')

  // The JSON has the statistics, the chance that two states had the same fingerprint, and the prepared events in full.
  expect(JSON.parse(json.stdout)).toMatchObject({
    statistics: { 'handler runs': expect.any(Number) },
    collisionBound: expect.any(Number),
    notExplored: expect.arrayContaining([expect.stringContaining('"type":"')]),
  })
})
