import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { run } from '../../cli/program.ts'
import { boundNames, models } from './models.ts'

// `synod explore MODEL` is the model checker: it visits every state that a small model of a protocol can reach. A
// model's _bounds_ are the flags that set its size, such as `--servers`. If a state violates a property, the command
// exits with 1, and saves the events that lead there (the _counterexample_) in a replay file.
//
// The flag `--artefact FILE` names that replay file. With a model, the command searches, and writes any counterexample
// to the file. Without a model, it replays the file.

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-explore-'))
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

interface Output {
  /** The exit code. */
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** Runs the CLI in this process, with no environment variables, and captures its output. */
async function synod(...args: readonly string[]): Promise<Output> {
  const captured = { stdout: '', stderr: '' }
  const capture = (stream: 'stdout' | 'stderr'): { mockRestore(): void } =>
    vi.spyOn(process[stream] as NodeJS.WriteStream, 'write').mockImplementation((text) => {
      captured[stream] += String(text)
      return true
    })
  const spies = [capture('stdout'), capture('stderr')]

  try {
    const code = await run(['node', 'synod', ...args], {})
    return { code, ...captured }
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
}

function explore(...args: readonly string[]): Promise<Output> {
  return synod('explore', ...args)
}

function temporaryPath(name: string): string {
  return join(folder, name)
}

/** A model with a known violation: a register on two servers that do not replicate it, so a read can miss a write. */
const brokenRegister = ['single-copy-register', '--servers', '2']

/** What an incomplete search says about the states that it has found, but has not continued from. */
const unexploredSuccessors = /Not explored:\n {2}the successors of [\d,]+ states?/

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

  const search = await explore(...brokenRegister, '--artefact', replayFile)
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
  expect(stdout).toContain('Violated: IC1: all honest nodes decide the same\n  b decides the default, and d decides 1')
  expect(stdout).toContain('4  round 1: d hears 1 (signed a)')
})

test('a replay reports an event that is no longer possible', async () => {
  const replayFile = temporaryPath('gone.json')
  await explore(...brokenRegister, '--artefact', replayFile)
  // Put an event into the file that the model does not have.
  writeFileSync(replayFile, readFileSync(replayFile, 'utf8').replace('b receives', 'b forgets'))

  const { code, stdout } = await explore('--artefact', replayFile)

  // The replay ends before it reaches the violation, so the exit code is 0.
  expect(code).toBe(0)
  expect(stdout).toContain('This event is no longer possible: b forgets')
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

describe("`synod simulate` with the model checker's replay file", () => {
  test('replays it with the same output, as JSON, or quietly', async () => {
    const replayFile = temporaryPath('simulated.json')
    await explore(...brokenRegister, '--artefact', replayFile)

    const explored = await explore('--artefact', replayFile)
    const simulated = await synod('simulate', '--artefact', replayFile)
    expect(simulated).toEqual(explored)
    expect(simulated.code).toBe(1)

    // `stopsAt` would name an event that is no longer possible.
    const json = await synod('simulate', '--artefact', replayFile, '--json')
    expect(json.code).toBe(1)
    expect(JSON.parse(json.stdout)).toMatchObject({
      model: 'single-copy-register',
      property: 'linearizable',
      stopsAt: null,
    })

    // `--quiet` prints the violation without the events.
    const quiet = await synod('simulate', 'single-copy-register', '--artefact', replayFile, '--quiet')
    expect(quiet.stdout).not.toContain('c receives getOk')
    expect(quiet.stdout).toContain('Violated: linearizable')
  })

  test('refuses to replay it for another protocol, or to overwrite it', async () => {
    const replayFile = temporaryPath('of-single.json')
    await explore(...brokenRegister, '--artefact', replayFile)

    const asRaft = await synod('simulate', 'raft', '--artefact', replayFile)
    expect(asRaft).toMatchObject({ code: 2, stderr: expect.stringContaining('for single-copy-register, not for raft') })

    // `--seeds` asks for new runs, so the file would be written instead of replayed.
    const newRuns = await synod('simulate', 'raft', '--seeds', '1', '--artefact', replayFile)
    expect(newRuns).toMatchObject({ code: 2, stderr: expect.stringContaining('already exists') })
  })
})

test('a search overwrites an old replay file, but no other file', async () => {
  const unrelatedFile = temporaryPath('other.json')
  const oldReplayFile = temporaryPath('older.json')
  // This is a file of `synod simulate`, not of the model checker.
  writeFileSync(unrelatedFile, '{"synod":"artefact"}')
  writeFileSync(oldReplayFile, '{\n "format": "synod exploration 1"\n}')
  const searchInto = (path: string): Promise<Output> => explore(...brokenRegister, '--artefact', path)
  const replay = (path: string): Promise<Output> => explore('--artefact', path)

  expect(await searchInto(unrelatedFile)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('is not overwritten'),
  })

  // The old replay file has an outdated format, so it cannot be replayed.
  expect(await replay(oldReplayFile)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('it has format version 1, but this release uses version 2'),
  })

  // A search replaces it with a new counterexample, which can be replayed.
  expect(await searchInto(oldReplayFile)).toMatchObject({ code: 1 })
  expect(await replay(oldReplayFile)).toMatchObject({ code: 1 })
})

test('random walks report an incomplete search', async () => {
  const randomWalks = ['raft', '--order', 'random', '--max-states', '500']

  const { code, stdout } = await explore(...randomWalks, '--json', '--artefact', temporaryPath('r.json'))

  expect(code).toBe(0)
  expect(JSON.parse(stdout)).toMatchObject({ model: 'raft', complete: false })
})

test('a search that stops at --max-states is reported as incomplete', async () => {
  const { stdout } = await explore('raft', '--max-states', '500', '--artefact', temporaryPath('r.json'))

  expect(stdout).toMatch(unexploredSuccessors)
  expect(stdout).toMatch(/\nNo violation so far, but the search is incomplete: stopped at --max-states\.\n$/)
})

// If two events are independent, both of their orders lead to the same state. Sleep sets are an optimization that tries
// only one of the orders.
test('sleep sets reach the same states with fewer transitions', async () => {
  const args = ['paxos', '--proposers', '1', '--retries', '0', '--json', '--artefact', temporaryPath('s.json')]
  // `states` counts the distinct states, and `generated` counts the transitions that led to them.
  const countsOf = ({ stdout }: Output) =>
    JSON.parse(stdout) as { states: number; generated: number; complete: boolean }

  const withoutSleepSets = countsOf(await explore(...args))
  const withSleepSets = countsOf(await explore(...args, '--sleep-sets'))

  expect(withSleepSets).toMatchObject({ states: withoutSleepSets.states, complete: true })
  expect(withSleepSets.generated).toBeLessThan(withoutSleepSets.generated)
})

test('a search with sleep sets still finds a violation, and its counterexample can be replayed', async () => {
  const replayFile = temporaryPath('asleep.json')

  const search = await explore(...brokenRegister, '--sleep-sets', '--artefact', replayFile)
  const replay = await explore('--artefact', replayFile)

  expect(search.code).toBe(1)
  expect(replay.code).toBe(1)
})

test('Ctrl-C exits with 130 and reports partial results', async () => {
  // With these bounds, the search is far too large to finish first.
  const search = explore('raft', '--crashes', '2', '--elections', '9', '--artefact', temporaryPath('i.json'))

  // Wait until the search has installed its signal handler.
  await expect.poll(() => process.listenerCount('SIGINT')).toBeGreaterThan(0)
  process.emit('SIGINT')

  const { code, stdout } = await search
  expect(code).toBe(130)
  expect(stdout).toMatch(/Checked [\d,]+ distinct states?/)
  expect(stdout).toMatch(unexploredSuccessors)
  expect(stdout).toMatch(/\nNo violation so far, but the search is incomplete: interrupted\.\n$/)
})

test('running out of memory exits with 3', async () => {
  // A search keeps its states in `Int32Array`s. To imitate a lack of memory, let the allocation of a large one fail.
  const LimitedInt32Array = new Proxy(Int32Array, {
    construct(RealInt32Array, [length]: [number]) {
      if (length > 65_536) throw new RangeError('Array buffer allocation failed')
      return new RealInt32Array(length)
    },
  })
  vi.stubGlobal('Int32Array', LimitedInt32Array)

  try {
    const exhaustive = await explore('raft', '--artefact', temporaryPath('m.json'))
    expect(exhaustive.code).toBe(3)
    expect(exhaustive.stdout).toMatch(unexploredSuccessors)
    expect(exhaustive.stdout).toMatch(/\nNo violation so far, but the search is incomplete: out of memory\.\n$/)

    const randomWalks = await explore('raft', '--order', 'random', '--artefact', temporaryPath('m.json'))
    expect(randomWalks.code).toBe(3)
    expect(randomWalks.stdout).toContain('Not explored:\n  states that the walks did not reach')
  } finally {
    vi.unstubAllGlobals()
  }
})

describe('invalid arguments exit with 2', () => {
  test.each([
    [['paxos-regster'], 'did you mean paxos-register?'],
    [['raft', '--clients', '3'], 'raft has no option --clients. Its bounds are --servers'],
    [['raft', '--servers', '9'], '--servers must be from 1 to 5 for raft, not 9'],
    [['chandra-toueg', '--servers', '1'], '--servers must be from 2 to 5 for chandra-toueg, not 1'],
    [
      ['ben-or', '--participants', '3', '--faults', '2'],
      'invalid combination of bounds for ben-or: crash faults: n > 2f',
    ],
    [
      ['paxos', '--acceptors', '3', '--accept-quorum', '5'],
      'invalid combination of bounds for paxos: quorum sizes must be between',
    ],
    [['paxos', '--proposers', '3', '--acceptors', '2'], 'paxos: there cannot be more proposers than acceptors'],
    [['dolev-strong', '--rounds', '9'], '--rounds must be from 0 to 5 for dolev-strong, not 9'],
    [
      ['byzantine-generals', '--participants', '4', '--rules', '7'],
      'byzantine-generals: --rules is for three generals',
    ],
    [['raft', '--servers', 'many'], 'from 0 to 9999'],
    [['raft', '--servrs', '3'], '--servers'],
    [['raft', '--walks', '5'], '--walks requires --order random'],
    [['raft', '--order', 'random', '--all'], '--all cannot be combined with --order random'],
    [['raft', '--sleep-sets', '--order', 'breadth'], 'cannot be combined with --order breadth'],
    [['raft', '--sleep-sets', '--symmetry', '1'], 'it is unknown which events of raft commute'],
    [['two-phase-commit', '--sleep-sets'], 'it is unknown which events of two-phase-commit commute'],
    [['ping-pong', '--sleep-sets', '--duplicating', '1'], 'it is unknown which events of ping-pong commute'],
    [['flp', '--sleep-sets'], 'not supported for flp'],
    [['--artefact', '/dev/null'], 'cannot be replayed: it does not begin with'],
  ])('%j', async (args, expectedMessage) => {
    const { code, stderr } = await explore(...args)

    expect(code).toBe(2)
    expect(stderr).toContain(expectedMessage)
  })
})

/** Returns the bounds, of any model, that a help text lists as options. */
function boundsListedIn(help: string): string[] {
  return [...boundNames].filter((bound) => help.includes(`\n  --${bound} <`))
}

test.each([
  ['explore', '--help'],
  ['help', 'explore'],
])('`synod %s %s` lists no bounds, and refers to the help of each model instead', async (...args) => {
  const { stdout } = await synod(...args)

  expect(boundsListedIn(stdout)).toEqual([])
  expect(stdout).toContain('`synod explore MODEL --help`')
})

test.each(models)("synod explore $name --help lists only that model's bounds", async ({ name, parameters }) => {
  const { code, stdout } = await explore(name, '--help')

  const ownBounds = parameters.map((parameter) => parameter.name)
  expect(boundsListedIn(stdout).toSorted()).toEqual(ownBounds.toSorted())
  expect(code).toBe(0)
})

test('without arguments, the command lists the models, one per line', async () => {
  const { code, stdout } = await explore()

  const firstWords = stdout.split('\n').map((line) => line.split(' ')[0])
  expect(firstWords.slice(0, models.length)).toEqual(models.map(({ name }) => name))
  expect(code).toBe(0)
})

test('the shell completion script contains all bounds', async () => {
  const { stdout } = await synod('completion', 'bash')

  for (const bound of boundNames) expect(stdout).toContain(`--${bound}`)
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
