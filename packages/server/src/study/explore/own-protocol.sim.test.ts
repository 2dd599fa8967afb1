import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { drawPlan, simulate } from 'synod/internal/simulator'
import { afterAll, expect, test } from 'vitest'
import { runHere } from '../../../test/fixtures/processes.ts'
import { stepTapeIn } from '../play/tape-format.ts'
import { subjectOfFile } from '../simulate/protocol-file.ts'

// Goal: the simulator and the model checker (`synod explore`) find the same bugs in a user's protocol.
// Method: copies of examples/sequencer.ts, a small replicated log, with bugs planted by replacing text.

const root = join(import.meta.dirname, '../../../../..')
const example = join(root, 'examples/sequencer.ts')
// The copies must be inside the repository, where `synod` resolves.
mkdirSync(join(root, '.cache'), { recursive: true })
const folder = mkdtempSync(join(root, '.cache/own-protocol-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
const artefact = join(folder, 'found.json')

let copies = 0
/** Writes a copy of the example with one replacement. Each copy has a new path, because modules are cached. */
function variant(old: string, replacement: string): string {
  const text = readFileSync(example, 'utf8')
  expect(text).toContain(old)
  const file = join(folder, `${copies++}.ts`)
  writeFileSync(file, text.replace(old, replacement))
  return file
}

/** Runs the model checker with small bounds. */
function explore(file: string, ...flags: string[]): ReturnType<typeof runHere> {
  return runHere([
    'explore',
    file,
    '--artefact',
    artefact,
    ...'--nodes 2 --timeouts 1 --crashes 0'.split(' '),
    ...flags,
  ])
}

/** Runs the simulator for a few short runs. Returns the name of the first violation, or undefined if there is none. */
async function simulated(file: string): Promise<string | undefined> {
  const subject = await subjectOfFile(file)
  for (let seed = 1; seed <= 3; seed++) {
    const plan = drawPlan(subject, seed, { nodes: 2, duration: 1000, load: 100 })
    // Duplicate b's first messages to a, and lose a's first messages to b.
    const frames = Array.from({ length: 20 }, (_, frame) => frame)
    const deviations = frames.flatMap(
      (frame) =>
        [
          { link: 'b>a', frame, fate: 'doubled' },
          { link: 'a>b', frame, fate: 'lost' },
        ] as const,
    )

    const { violation } = simulate(subject, { ...plan, deviations })
    if (violation !== undefined) return violation.invariant
  }
  return undefined
}

/**
 * The first words of a comment in the example's method `request`. Tests insert code by replacing these words. That code
 * must end in `//`, so that the rest of the line remains a comment.
 */
const inRequest = '// Reads go through'

test('a correct log passes both, and the model checker states its bounds', async () => {
  expect(await simulated(example)).toBeUndefined()

  const { code, stdout } = await explore(example, '--crashes', '1')
  expect(stdout).toMatch(/^sequencer --nodes 2 --inputs 2 --timeouts 1 .*more timeouts than 1.*within these bounds/s)
  expect(code).toBe(0)
})

test.each([
  [
    'a stale read',
    inRequest,
    "if (request.operation.type === 'get') return this.env.respond(request.id, this.state.values[request.operation.key] ?? '') //",
  ],
  ['a command that is applied twice', 'log.some(({ id }) => id === request.id)', 'false'],
])('both find %s, and the counterexample replays and has a recording', async (_, old, replacement) => {
  const file = variant(old, replacement)

  expect(await simulated(file)).toBe('linearizability')
  expect((await explore(file, '--duplicates', '1')).stdout).toContain('Violated: linearizability')

  // The recording shows the violation at its last step.
  const tape = stepTapeIn(artefact, readFileSync(artefact, 'utf8'))
  expect(tape?.violation).toMatchObject({ invariant: 'linearizability', at: tape?.steps?.length })

  // The counterexample fails with the bug, passes without it, and needs one of the two modules.
  const replay = ['explore', '--artefact', artefact]
  expect((await runHere([...replay, '--protocol', file])).code).toBe(1)
  expect((await runHere([...replay, '--protocol', example])).code).toBe(0)
  expect((await runHere(replay)).stderr).toContain('--protocol')
})

test('a log that never responds makes no progress', async () => {
  expect(await simulated(variant('const value =', 'return; const value ='))).toBe('progress')
})

// Each row is a statement to insert, the exit code, and a part of the output. 2 means that the protocol cannot be
// explored, 1 that it has a violation, and 0 that the search passes.
test.each([
  ['this.state.seen = new Set()', 2, 'state.seen is a Set'],
  ['this.env.persist({ seen: new Set() })', 2, 'record.seen is a Set'],
  ['this.state.self = this.state', 2, 'state.self is a circular reference'],
  ["request.self = request; this.env.send('a', request)", 2, 'message.self is a circular reference'],
  ['this.count = request.id', 2, 'changes the field `count`'],
  ['Math.random()', 2, 'it called Math.random'],
  ['Date.now()', 2, 'it called Date.now'],
  ['setTimeout(() => {})', 2, 'use env.setTimer'],
  ['this.env.now()', 2, 'has no clock'],
  ['this.env.choose(1000)', 0, '\n  results of choose(n)'],
  ['this.env.respond(request, 1)', 1, 'needs the id of a request'],
  ['request.missing.field', 1, 'Violated: assertions'],
])('the model checker explains `%s` in a handler', async (statement, exitCode, message) => {
  const { code, stdout, stderr } = await explore(variant(inRequest, `${statement} //`), '--inputs', '1')

  expect(stdout + stderr).toContain(message)
  expect(code).toBe(exitCode)
})

test('the model checker refuses a random value that is drawn only at startup', async () => {
  const { code, stderr } = await explore(variant('start(): void {', 'start(): void { Math.random();'))

  expect([code, stderr]).toEqual([2, expect.stringContaining('it called Math.random')])
})

test('an invariant that must see every event is skipped, instead of raising a false alarm', async () => {
  // This invariant fails if it first sees a node whose log is not empty, as it does when it is created for each state.
  const watch =
    "(seen = new Set()) => ({ id, state }) => seen.has(id) || state.log.length === 0 ? void seen.add(id) : 'no'"

  const { code, stdout } = await explore(
    // The invariant goes into the options of `describeProtocol`, in place of `pace`.
    variant('pace: 100,', `invariants: [{ name: 'starts empty', watch: ${watch} }],`),
  )

  expect(stdout).toContain('\n  the invariant "starts empty"')
  expect(code).toBe(0)
})

test('random walks find the bug in the Paxos example, which is too deep for the default search', async () => {
  const { code, stdout } = await runHere(['explore', join(root, 'examples/paxos.ts'), '--artefact', artefact])

  expect(stdout).toMatch(/Random walks then.*Violated: (agreement|integrity)/s)
  expect(code).toBe(1)
})
