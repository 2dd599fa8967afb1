import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { run } from '../../cli/program.ts'
import { boundNames, models } from './models.ts'

// Goal: `synod explore` reports the number of states, what was not explored, and for a violation a file that replays
// it. Method: the command as `bin` runs it, its output and exit codes. `--artefact` names the replay file: with a model
// it is written, and without one it is replayed. `single-copy-register --servers 2` is a model with a known violation.

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-explore-'))
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

interface Output {
  readonly code: number
  readonly out: string
  readonly error: string
}

/** Runs `synod explore`. */
function explore(...words: readonly string[]): Promise<Output> {
  return command('explore', ...words)
}

/** Runs any command in this process, and captures its output. */
async function command(...words: readonly string[]): Promise<Output> {
  const output = { out: '', error: '' }
  const listen = (stream: NodeJS.WriteStream, to: 'out' | 'error'): { mockRestore(): void } =>
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      output[to] += String(text)
      return true
    })
  const spies = [listen(process.stdout, 'out'), listen(process.stderr, 'error')]

  try {
    return { code: await run(['node', 'synod', ...words], {}), ...output }
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
}

/** A path in the temporary folder. */
function file(name: string): string {
  return join(folder, name)
}

test('reports the published number of states, and what was not explored', async () => {
  const { code, out } = await explore('paxos-register', '--clients', '2', '--artefact', file('paxos.json'))

  expect(code).toBe(0)
  expect(out).toContain('16,668 distinct states')
  expect(out).toMatch(/^Not explored:\n( {2}.*\n)* {2}crashes$/m)
  expect(out).toMatch(/\nNo violation within these bounds\.\n$/)
})

test('a violation exits with 1, prints the shortest counterexample, and saves a replay file', async () => {
  const artefact = file('single.json')

  const { code, out } = await explore('single-copy-register', '--servers', '2', '--artefact', artefact)

  expect(code).toBe(1)
  expect(out).toContain('Violated: linearizable')
  expect(out).toContain('Counterexample (4 events)')
  expect(out).toContain(`\nView it in a browser:\n  npx synod play ${artefact}\n`)

  const again = await explore('--artefact', artefact)
  expect(again.code).toBe(1)
  expect(again.out).toContain('c receives getOk request=4 value="-" from b')
  expect(again.out).toContain('Violated: linearizable')
})

test('Dolev-Strong with f rounds gives a counterexample to agreement', async () => {
  const { code, out } = await explore('dolev-strong', '--rounds', '1', '--artefact', file('dolev-strong.json'))

  expect(code).toBe(1)
  expect(out).toContain('Violated: IC1: all honest nodes decide the same\n  b decides the default, and d decides 1')
  expect(out).toContain('4  round 1: d hears 1 (signed a)')
})

test('a replay reports an event that is no longer possible', async () => {
  const artefact = file('gone.json')
  await explore('single-copy-register', '--servers', '2', '--artefact', artefact)
  writeFileSync(artefact, readFileSync(artefact, 'utf8').replace('b receives', 'b forgets'))

  const { code, out } = await explore('--artefact', artefact)

  expect(code).toBe(0)
  expect(out).toContain('This event is no longer possible: b forgets')
})

test('flp finds, saves and replays a run that never decides', async () => {
  const artefact = file('flp.json')

  const { code, out } = await explore('flp', '--steps', '30', '--artefact', artefact)

  expect(code).toBe(0)
  expect(out).toContain('001 is bivalent')
  expect(out).toContain('no process crashed, and none decided')

  const again = await explore('--artefact', artefact)
  expect(again.code).toBe(1)
  expect(again.out).toContain('Violated: somebody has decided\n  no process has decided')
})

describe('`synod simulate` also replays a counterexample', () => {
  test('with the same output, or as JSON', async () => {
    const artefact = file('simulated.json')
    await explore('single-copy-register', '--servers', '2', '--artefact', artefact)

    const explored = await explore('--artefact', artefact)
    const simulated = await command('simulate', '--artefact', artefact)
    expect(simulated).toEqual(explored)
    expect(simulated.code).toBe(1)

    const { code, out } = await command('simulate', '--artefact', artefact, '--json')
    expect(code).toBe(1)
    expect(JSON.parse(out)).toMatchObject({ model: 'single-copy-register', property: 'linearizable', stopsAt: null })

    const quiet = await command('simulate', 'single-copy-register', '--artefact', artefact, '--quiet')
    expect(quiet.out).not.toContain('c receives getOk')
    expect(quiet.out).toContain('Violated: linearizable')
  })

  test('but not for another protocol, or with campaign flags', async () => {
    const artefact = file('of-single.json')
    await explore('single-copy-register', '--servers', '2', '--artefact', artefact)

    const ofRaft = await command('simulate', 'raft', '--artefact', artefact)
    expect(ofRaft).toMatchObject({ code: 2, error: expect.stringContaining('for single-copy-register, not for raft') })

    const campaign = await command('simulate', 'raft', '--seeds', '1', '--artefact', artefact)
    expect(campaign).toMatchObject({ code: 2, error: expect.stringContaining('already exists') })
  })
})

test('overwrites an old replay file, but no other file', async () => {
  const foreignFile = file('other.json')
  const oldReplayFile = file('older.json')
  writeFileSync(foreignFile, '{"synod":"artefact"}')
  writeFileSync(oldReplayFile, '{\n "format": "synod exploration 1"\n}')
  const findViolation = ['single-copy-register', '--servers', '2', '--artefact']

  const refused = await explore(...findViolation, foreignFile)
  expect(refused).toMatchObject({ code: 2, error: expect.stringContaining('is not overwritten') })

  // The old file cannot be replayed until a search has replaced it.
  expect(await explore('--artefact', oldReplayFile)).toMatchObject({
    code: 2,
    error: expect.stringContaining('it has format version 1, but this release uses version 2'),
  })
  expect(await explore(...findViolation, oldReplayFile)).toMatchObject({ code: 1 })
  expect(await explore('--artefact', oldReplayFile)).toMatchObject({ code: 1 })
})

test('random walks report an incomplete search', async () => {
  const walked = await explore(
    'raft',
    '--order',
    'random',
    '--max-states',
    '500',
    '--json',
    '--artefact',
    file('r.json'),
  )

  expect(walked.code).toBe(0)
  expect(JSON.parse(walked.out)).toMatchObject({ model: 'raft', complete: false })
})

test('a search that stops at --max-states is reported as incomplete', async () => {
  const { out } = await explore('raft', '--max-states', '500', '--artefact', file('r.json'))

  expect(out).toMatch(/Not explored:\n {2}the successors of [\d,]+ states?/)
  expect(out).toMatch(/\nNo violation so far, but the search is incomplete: stopped at --max-states\.\n$/)
})

// Sleep sets let a search skip orders of independent events that lead to the same state.
test('sleep sets reach the same states with fewer transitions', async () => {
  const words = ['paxos', '--proposers', '1', '--retries', '0', '--json', '--artefact', file('s.json')]
  const countsOf = ({ out }: Output) => JSON.parse(out) as { states: number; generated: number; complete: boolean }

  const plain = countsOf(await explore(...words))
  const reduced = countsOf(await explore(...words, '--sleep-sets'))

  expect(reduced).toMatchObject({ states: plain.states, complete: true })
  expect(reduced.generated).toBeLessThan(plain.generated)
})

test('sleep sets still find a violation, which replays', async () => {
  const artefact = file('asleep.json')

  const found = await explore('single-copy-register', '--servers', '2', '--sleep-sets', '--artefact', artefact)
  const replayed = await explore('--artefact', artefact)

  expect(found.code).toBe(1)
  expect(replayed.code).toBe(1)
})

test('Ctrl-C exits with 130 and reports partial results', async () => {
  const search = explore('raft', '--crashes', '2', '--elections', '9', '--artefact', file('i.json'))

  // Wait until the search listens for the signal.
  await expect.poll(() => process.listenerCount('SIGINT')).toBeGreaterThan(0)
  process.emit('SIGINT')

  const { code, out } = await search
  expect(code).toBe(130)
  expect(out).toMatch(/Checked [\d,]+ distinct states?/)
  expect(out).toMatch(/Not explored:\n {2}the successors of [\d,]+ states?/)
  expect(out).toMatch(/\nNo violation so far, but the search is incomplete: interrupted\.\n$/)
})

test('running out of memory exits with 3', async () => {
  // The search keeps its states in typed arrays. Make the allocation of a large one fail.
  const LimitedArray = new Proxy(Int32Array, {
    construct(array, [length]: [number]) {
      if (length > 65_536) throw new RangeError('Array buffer allocation failed')
      return new array(length)
    },
  })
  vi.stubGlobal('Int32Array', LimitedArray)

  try {
    const { code, out } = await explore('raft', '--artefact', file('m.json'))
    expect(code).toBe(3)
    expect(out).toMatch(/Not explored:\n {2}the successors of [\d,]+ states?/)
    expect(out).toMatch(/\nNo violation so far, but the search is incomplete: out of memory\.\n$/)

    const walked = await explore('raft', '--order', 'random', '--artefact', file('m.json'))
    expect(walked.code).toBe(3)
    expect(walked.out).toContain('Not explored:\n  states that the walks did not reach')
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
  ])('%j', async (words, text) => {
    const { code, error } = await explore(...words)

    expect(code).toBe(2)
    expect(error).toContain(text)
  })
})

test.each([
  ['explore', '--help'],
  ['help', 'explore'],
])('synod %s %s leaves the bounds to the help of each model', async (...words) => {
  const { out } = await command(...words)

  expect([...boundNames].filter((bound) => out.includes(`\n  --${bound} <`))).toEqual([])
  expect(out).toContain('`synod explore MODEL --help`')
})

test.each(models)("synod explore $name --help lists only that model's bounds", async ({ name, parameters }) => {
  const { code, out } = await explore(name, '--help')

  const listed = [...boundNames].filter((bound) => out.includes(`\n  --${bound} <`))
  expect(listed.toSorted()).toEqual(parameters.map((parameter) => parameter.name).toSorted())
  expect(code).toBe(0)
})

test('the list has one line for each model', async () => {
  const { code, out } = await explore()

  const names = out.split('\n').map((line) => line.split(' ')[0])
  expect(names.slice(0, models.length)).toEqual(models.map(({ name }) => name))
  expect(code).toBe(0)
})

test('the shell completes the bounds', async () => {
  const { out } = await command('completion', 'bash')

  for (const bound of boundNames) expect(out).toContain(`--${bound}`)
})

test('a search leaves its statistics and the text of its prepared events to --json', async () => {
  // `--begin 1` starts the search after a prepared sequence of events.
  const words = ['raft', '--begin', '1', '--max-states', '100']
  const { out } = await explore(...words, '--artefact', file('prepared.json'))
  const json = await explore(...words, '--artefact', file('prepared.json'), '--json')

  expect(out).not.toMatch(/fingerprint|handler|"type"|--reads 0/)
  expect(out).toContain('runs that do not start with the events of --begin')
  expect(JSON.parse(json.out)).toMatchObject({
    statistics: { 'handler runs': expect.any(Number) },
    collisionBound: expect.any(Number),
    notExplored: expect.arrayContaining([expect.stringContaining('"type":"')]),
  })
})
