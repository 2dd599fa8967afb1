import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { choose, present, type Invariant, type NodeId } from 'synod'
import {
  consensusInvariants,
  describeProtocol,
  drawPlan,
  shrink,
  sizeOf,
  storyOf,
  type ParticipantEnvironment,
  type ParticipantNode,
} from 'synod/simulator'
// oxlint-disable-next-line no-restricted-imports -- a fixture has no package name
import { runCommandInProcess, type Ended } from '../packages/server/test/fixtures/processes.ts'
import { Paxos, type Durable, type Message } from './paxos.ts'
import { temporaryFolder } from './run-example.ts'

// @module-tag slow
// Its quicker twin is study/simulate/run-seed.sim.test.ts.

// paxos.ts and lowest-leader.ts are protocols for the simulator. paxos.ts has a deliberate bug, which mended-paxos.ts
// fixes. The simulator must find that bug, shrink the failing run, and save it as a replay file (`--artefact`).

/** Runs `synod simulate` on a protocol in this folder. */
async function simulate(protocol: string, ...args: string[]): Promise<Ended> {
  return runCommandInProcess(['simulate', join(import.meta.dirname, protocol), ...args])
}

test('paxos: the bug is found, shrunk and replayed', async () => {
  const artefact = join(temporaryFolder(), 'paxos.json')

  // The simulator finds a violation, shrinks it, and saves it.
  const found = await simulate('paxos.ts', '--seeds', '200', '--jobs', '1', '--artefact', artefact)
  expect(found).toMatchObject({ code: 1 })

  const [, invariant = 'none'] = /^seed \d+: Violated at .*: (agreement|integrity)$/m.exec(found.stdout) ?? []
  const [, eventsLeft] = /^Shrunk from [\d,]+ events to (\d+), /m.exec(found.stdout) ?? []
  expect(Number(eventsLeft)).toBeLessThanOrEqual(25)
  // It prints the commands that replay the saved run, in the terminal and in the browser.
  expect(found.stdout).toMatch(/synod simulate \S*paxos\.ts --artefact \S*paxos\.json\n$/)
  expect(found.stdout).toMatch(/synod play \S*paxos\.json\n/)
  expect(JSON.parse(readFileSync(artefact, 'utf8'))).toMatchObject({ recording: { violation: { invariant } } })

  // The saved run reproduces it.
  const replayed = await simulate('paxos.ts', '--artefact', artefact)
  expect(replayed).toMatchObject({ code: 1 })
  expect(replayed.stdout).toMatch(/ms {2}(\w) +decides index=1 term=\d+ value=\w+\n/)
  expect(replayed.stdout).toContain(`The violation was reproduced: ${invariant}.`)
  expect(replayed.stdout).toContain('The run is identical')

  // With the fix, the same run passes.
  const fixed = await simulate('mended-paxos.ts', '--artefact', artefact)
  expect(fixed).toMatchObject({ code: 0 })
  expect(fixed.stdout).toContain('No violation occurred')
})

test('paxos: with the fix, 20 seeds pass', async () => {
  const { code, stdout } = await simulate('mended-paxos.ts', '--seeds', '20', '--jobs', '1', '--json')
  expect(code).toBe(0)
  expect(JSON.parse(stdout)).toMatchObject({
    seeds: { run: 20 },
    violation: null,
    situations: { 'two proposed at once': expect.any(Number), 'one decided again after a restart': expect.any(Number) },
  })
})

test('paxos: a proposer that is far behind catches up in time', async () => {
  // In this seed, the acceptors have promised a ballot that is many rounds above the proposer's.
  const { code } = await simulate('mended-paxos.ts', '--seed', '7310024')

  expect(code).toBe(0)
})

// The custom invariant from docs/learn/simulator.md, which detects the bug at its source. `watch` returns the check for
// one run, which returns a message if the invariant is violated.
const votesAreDurable: Invariant<ParticipantNode<Paxos['state']>> = {
  name: 'a vote is on its disk',
  watch: () => (node, nodes) => {
    for (const [ballot, voters] of Object.entries(node.state.votes)) {
      for (const voter of voters) {
        const accepted = nodes.find(({ id }) => id === voter)?.durable.accepted
        if (accepted === undefined || accepted.ballot < Number(ballot))
          return `${node.id} counts ${voter}'s vote in ballot ${ballot}, which is not on ${voter}'s disk`
      }
    }
    return undefined
  },
}

test('paxos: with a custom invariant, the first run shrinks to one event and a nine-line timeline', () => {
  const strict = describeProtocol({
    name: 'paxos',
    make: (env: ParticipantEnvironment<Message, Durable>, nodes: readonly NodeId[]) => new Paxos(env, nodes),
    pace: 400,
    inputs: { propose: (stream) => ['red', 'green', 'blue'][choose(stream, 3)] ?? 'red' },
    invariants: [...consensusInvariants, votesAreDurable],
  })

  const seed = 1
  const shrunk = shrink(strict, drawPlan(strict, seed), votesAreDurable.name)
  const { plan } = present(shrunk, 'the first seed breaks it')

  expect(sizeOf(plan)).toBe(1)
  expect(storyOf(strict, plan)).toHaveLength(9)
})

test('lowest-leader: after the faults end, all processes follow one leader', async () => {
  const { code, stdout } = await simulate('lowest-leader.ts', '--seeds', '3', '--jobs', '1', '--json')
  expect(code).toBe(0)
  expect(JSON.parse(stdout)).toMatchObject({
    violation: null,
    situations: { 'two leaders at once': expect.any(Number) },
  })
})

test('dolev-strong: the default seeds pass', async () => {
  const { code, stdout } = await simulate('dolev-strong.ts', '--jobs', '1')

  expect(stdout).toContain('No violation in 100 runs.')
  expect(code).toBe(0)
})

test.each([
  { mistake: "does not check a chain's length", method: 'isValid(chain) { return super.isValid(chain, 1) }' },
  {
    mistake: 'forwards only one value',
    method: 'send(state) { return super.send({ ...state, relay: state.relay.slice(0, 1) }) }',
  },
])('dolev-strong: the default seeds find a version that $mistake', async ({ method }) => {
  const folder = temporaryFolder()
  const file = join(folder, 'mistaken.mjs')
  writeFileSync(
    file,
    `import { describeDolevStrong, DolevStrong } from '${import.meta.resolve('./dolev-strong.ts')}'
    export const subject = describeDolevStrong(class extends DolevStrong { ${method} })`,
  )

  const flags = ['--seeds', '100', '--jobs', '1', '--artefact', join(folder, 'run.json')]
  const { code, stdout } = await runCommandInProcess(['simulate', file, ...flags])

  expect(code).toBe(1)
  expect(stdout).toMatch(/a: ?late|a=late/)
  expect(stdout).toMatch(/decided "(red|green|blue)"/)
})
