import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { drawPlan, simulate } from 'synod/internal/simulator'
import { afterAll, expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { stepTapeIn } from '../play/tape-format.ts'
import { subjectOfFile } from '../simulate/protocol-file.ts'

// @module-tag slow
// Its quicker twin is explore.sim.test.ts.

// Goal: the simulator and the model checker (`synod explore`) find the same bugs in a user's protocol.
// Method: copies of examples/sequencer.ts, a small replicated log, with bugs planted by replacing text.

const root = join(import.meta.dirname, '../../../../..')
const example = join(root, 'examples/sequencer.ts')
// The copies must be inside the repository, where `synod` resolves.
mkdirSync(join(root, '.cache'), { recursive: true })
const folder = mkdtempSync(join(root, '.cache/own-protocol-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
/** Where the model checker saves a counterexample. */
const artefact = join(folder, 'found.json')

let copies = 0
/** Writes a copy of the example with one replacement. Each copy has a new path, because modules are cached. */
function exampleWithReplacement(old: string, replacement: string, original = example): string {
  const text = readFileSync(original, 'utf8')
  expect(text).toContain(old)
  const file = join(folder, `${copies++}.ts`)
  writeFileSync(file, text.replace(old, replacement))
  return file
}

/** Runs the model checker with small bounds. */
function explore(file: string, ...flags: string[]): ReturnType<typeof runCommandInProcess> {
  const smallBounds = ['--nodes', '2', '--timeouts', '1', '--crashes', '0']
  return runCommandInProcess(['explore', file, '--artefact', artefact, ...smallBounds, ...flags])
}

/** Runs the simulator for a few short runs. Returns the name of the first violation, or undefined if there is none. */
async function firstSimulatedViolation(file: string): Promise<string | undefined> {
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
 * Writes a copy of the example that runs this statement first in its handler for client requests:
 *
 *     request(request: Request): void {
 *       STATEMENT
 *       // Reads go through the log too, because this node's own values may be stale.
 *       this.env.send(this.leader, { type: 'forward', request })
 *     }
 */
function withStatementInRequest(statement: string): string {
  const commentInHandler = '// Reads go through'
  return exampleWithReplacement(commentInHandler, `${statement} ${commentInHandler}`)
}

test('a correct log passes both, and the model checker states its bounds', async () => {
  expect(await firstSimulatedViolation(example)).toBeUndefined()

  const { code, stdout } = await explore(example, '--crashes', '1')
  expect(stdout).toMatch(/^sequencer --nodes 2 --inputs 2 --timeouts 1 .*more timeouts than 1.*within these bounds/s)
  expect(code).toBe(0)
})

test.each([
  {
    // A node responds to a read from its own values, instead of forwarding it to the leader.
    bug: 'a stale read',
    plant: () =>
      withStatementInRequest(
        "if (request.operation.type === 'get') return this.env.respond(request.id, this.state.values[request.operation.key] ?? '')",
      ),
  },
  {
    // The leader no longer checks whether its log already has a forwarded request.
    bug: 'a command that is applied twice',
    plant: () => exampleWithReplacement('log.some(({ id }) => id === request.id)', 'false'),
  },
])('both find $bug, and the counterexample replays and has a recording', async ({ plant }) => {
  const file = plant()

  expect(await firstSimulatedViolation(file)).toBe('linearizability')
  expect((await explore(file, '--duplicates', '1')).stdout).toContain('Violated: linearizability')

  // The recording shows the violation at its last step.
  const tape = stepTapeIn(artefact, readFileSync(artefact, 'utf8'))
  expect(tape?.violation).toMatchObject({ invariant: 'linearizability', at: tape?.steps?.length })

  // The counterexample fails with the bug, passes without it, and needs one of the two modules.
  const replay = ['explore', '--artefact', artefact]
  expect((await runCommandInProcess([...replay, '--protocol', file])).code).toBe(1)
  expect((await runCommandInProcess([...replay, '--protocol', example])).code).toBe(0)
  expect((await runCommandInProcess(replay)).stderr).toContain('--protocol')
})

test('a log that never responds makes no progress', async () => {
  // In the example's `apply`, this text begins the part that computes the result and responds to the client.
  const returnsBeforeResponding = exampleWithReplacement('const value =', 'return; const value =')

  expect(await firstSimulatedViolation(returnsBeforeResponding)).toBe('progress')
})

test('a log that responds, but stops deciding, makes no progress', async () => {
  const decidesOnlyOnce = exampleWithReplacement('env.decide(', 'if (state.commitIndex === 1) env.decide(')

  expect(await firstSimulatedViolation(decidesOnlyOnce)).toBe('progress')
})

const register = join(root, 'packages/server/test/fixtures/study/quorum-register.ts')
const put = { request: { type: 'put', key: 'x', value: '1' } }
const get = { request: { type: 'get', key: 'x' } }

test('a correct register passes, although it keeps no log', async () => {
  expect(await firstSimulatedViolation(register)).toBeUndefined()
})

test('one put and two gets show that a read must write back, and the replay file keeps these inputs', async () => {
  const isDone = "const isDone = phase === 'store'"
  const file = exampleWithReplacement(isDone, `${isDone} || call.operation.type === 'get'`, register)
  // These seeded walks find the bug much sooner than a complete search.
  const search = ['--nodes', '3', '--timeouts', '0', '--order', 'random', '--walks', '10000']

  const found = await explore(file, ...search, '--input-list', JSON.stringify([put, get, get]))
  const replayed = await runCommandInProcess(['explore', '--artefact', artefact, '--protocol', file])

  expect(found.stdout).toMatch(/Violated: linearizability\n.*\(get "x" → ""\) after .*\(get "x" → "1"\)/)
  expect(replayed).toMatchObject({ code: 1, stdout: expect.stringContaining('Violated: linearizability') })
})

test.each([
  { list: 'put', error: '--input-list must be a JSON array' },
  { list: JSON.stringify(put), error: '--input-list must be a JSON array' },
  { list: JSON.stringify([put.request]), error: 'must name one method: request. A valid one is {"request":' },
  { list: '[{"request":{"type":"pot","key":"x"}}]', error: 'is not an operation of key-value' },
  { list: '[{"request":null}]', error: 'the input {"request":null} is not an operation of key-value' },
  { list: JSON.stringify(Array.from({ length: 9 }, () => get)), error: '9 inputs are listed: the limit is 8' },
  { list: '[]', flags: ['--inputs', '3'], error: 'omit --inputs' },
  { list: '[]', model: 'raft', error: '--input-list is for a search of your own protocol' },
])('an input list is refused: $error', async ({ list, flags = [], model = register, error }) => {
  const { code, stderr } = await explore(model, '--input-list', list, ...flags)

  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(error) })
})

const exit = { passes: 0, violation: 1, cannotExplore: 2 }

test.each([
  { statement: 'this.state.seen = new Set()', exitCode: exit.cannotExplore, message: 'state.seen is a Set' },
  { statement: 'this.env.persist({ seen: new Set() })', exitCode: exit.cannotExplore, message: 'record.seen is a Set' },
  {
    statement: 'this.state.self = this.state',
    exitCode: exit.cannotExplore,
    message: 'state.self is a circular reference',
  },
  {
    statement: "request.self = request; this.env.send('a', request)",
    exitCode: exit.cannotExplore,
    message: 'message.self is a circular reference',
  },
  { statement: 'this.count = request.id', exitCode: exit.cannotExplore, message: 'changes the field `count`' },
  { statement: 'Math.random()', exitCode: exit.cannotExplore, message: 'it called Math.random' },
  { statement: 'Date.now()', exitCode: exit.cannotExplore, message: 'it called Date.now' },
  { statement: 'setTimeout(() => {})', exitCode: exit.cannotExplore, message: 'use env.setTimer' },
  { statement: 'this.env.now()', exitCode: exit.cannotExplore, message: 'has no clock' },
  // There are too many results to try them all, so they are listed among the things that were not explored.
  { statement: 'this.env.choose(1000)', exitCode: exit.passes, message: '\n  results of choose(n)' },
  { statement: 'this.env.respond(request, 1)', exitCode: exit.violation, message: 'needs the id of a request' },
  { statement: 'request.missing.field', exitCode: exit.violation, message: 'Violated: assertions' },
])('the model checker explains $statement in a handler', async ({ statement, exitCode, message }) => {
  const { code, stdout, stderr } = await explore(withStatementInRequest(statement), '--inputs', '1')

  expect(stdout + stderr).toContain(message)
  expect(code).toBe(exitCode)
})

test('the model checker refuses a random value that is drawn only at startup', async () => {
  const { code, stderr } = await explore(exampleWithReplacement('start(): void {', 'start(): void { Math.random();'))

  expect(stderr).toContain('it called Math.random')
  expect(code).toBe(exit.cannotExplore)
})

test('an invariant that must see every event is skipped, instead of raising a false alarm', async () => {
  // This invariant requires each node's log to be empty when it first sees the node. The model checker creates
  // invariants anew for each state, so this one would fail in any state with a log entry.
  const watch = `() => {
    const seen = new Set()
    return ({ id, state }) => {
      if (!seen.has(id) && state.log.length > 0) return 'no'
      seen.add(id)
    }
  }`
  // The invariant goes into the options of `describeProtocol`, in place of `pace`.
  const file = exampleWithReplacement('pace: 100,', `invariants: [{ name: 'starts empty', watch: ${watch} }],`)

  const { code, stdout } = await explore(file)

  expect(stdout).toContain('\n  the invariant "starts empty"')
  expect(code).toBe(0)
})

test('random walks find the bug in the Paxos example, which is too deep for the default search', async () => {
  const { code, stdout } = await runCommandInProcess([
    'explore',
    join(root, 'examples/paxos.ts'),
    '--artefact',
    artefact,
  ])

  expect(stdout).toMatch(/Random walks then.*Violated: (agreement|integrity)/s)
  expect(code).toBe(1)
})
