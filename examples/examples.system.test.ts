import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, test } from 'vitest'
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
import { resolveConfig, startServer } from 'synod/server'
import { Paxos, type Durable, type Message } from './paxos.ts'

// Runs each example as its header comment describes, and checks its output.

const folder = mkdtempSync(join(tmpdir(), 'synod-examples-'))
afterAll(() => rmSync(folder, { recursive: true }))

async function run(example: string, ...args: string[]): Promise<string> {
  const file = join(import.meta.dirname, example)
  const { stdout } = await promisify(execFile)(process.execPath, ['-C', '@synod/source', file, ...args])
  return stdout
}

/** Runs `synod simulate` on a protocol in this folder. */
async function simulate(protocol: string, ...args: string[]): Promise<{ code: number; stdout: string }> {
  const main = join(import.meta.dirname, '../packages/server/src/main.ts')
  const file = join(import.meta.dirname, protocol)
  const nodeArgs = ['-C', '@synod/source', main, 'simulate', file, ...args]

  try {
    const { stdout } = await promisify(execFile)(process.execPath, nodeArgs)
    return { code: 0, stdout }
  } catch (error) {
    return error as { code: number; stdout: string }
  }
}

test('double-spend: one of two payments is made', async () => {
  const lines = (await run('double-spend.ts')).trimEnd().split('\n')

  expect(lines.filter((line) => line.endsWith(': paid'))).toHaveLength(1)
  expect(lines.filter((line) => line.endsWith(': refused, wrong-sequence'))).toHaveLength(1)
  expect(lines.at(-1)).toMatch(/^alice has 0, (bob has 10, carol has 0|bob has 0, carol has 10)$/)
})

test('power-cut: acknowledged writes survive under the next leader', async () => {
  const output = await run('power-cut.ts')
  expect(output).toContain('add 3: the sum is 6')
  expect(output).toContain('lost power')
  expect(output).toContain('add 4: the sum is 10')
})

test('power-cut: equal seeds give equal runs', async () => {
  const [first, second] = await Promise.all([run('power-cut.ts', '7'), run('power-cut.ts', '7')])
  expect(first).toBe(second)
})

test('check-a-payment: the first one is in block 170', async () => {
  expect(await run('check-a-payment.ts')).toMatch(/^f4184fc5.* is in block 170, mined 2009-01-12T03:30:25/)
})

test('check-a-history: two concurrent increments with the same result are not linearizable', async () => {
  const output = await run('check-a-history.ts')
  expect(output).toContain('not linearizable: 3 operations')
  expect(output).toMatch(/increment → 2 by client [ab]:/)
})

test('duelling-proposers: the slower proposer adopts the accepted value', async () => {
  const output = await run('duelling-proposers.ts')
  expect(output).toContain('c → a  refused 1.a')
  expect(output).toContain('b → a  promise 2.a, accepted y')
  expect(output).toMatch(/a has learnt y\nb has learnt y\nc has learnt y\n$/)
})

test('hole-in-the-log: the next Multi-Paxos leader fills the gap in the log', async () => {
  const output = await run('hole-in-the-log.ts')
  expect(output).toContain('b → c  accept 2.b: 2 nothing, 3 two, 4 three, 5 nothing')
  for (const id of ['b', 'c']) expect(output).toContain(`${id}: 1 nothing, 2 nothing, 3 two, 4 three, 5 nothing`)
})

test('coins-against-a-scheduler: private coins take exponential time, a common coin never decides, a confirmed one takes three rounds', async () => {
  const output = await run('coins-against-a-scheduler.ts')
  expect(output).toMatch(/5 participants, 2 may crash: 1\d\.\d rounds, 16 by the closed form/)
  expect(output).toContain('a common coin: no process has decided after 1000 rounds')
  expect(output).toMatch(/a confirmed common coin: (2\.|3\.)\d rounds/)
})

test('paxos: the bug is found, shrunk and replayed', async () => {
  const artefact = join(folder, 'paxos.json')

  // The simulator finds a violation, shrinks it, and saves it.
  const found = await simulate('paxos.ts', '--seeds', '200', '--jobs', '1', '--artefact', artefact)
  expect(found).toMatchObject({ code: 1 })

  const [, invariant = 'none'] = /^seed \d+: Violated at .*: (agreement|integrity)$/m.exec(found.stdout) ?? []
  const [, events = 'none'] = /^Shrunk from [\d,]+ events to (\d+), /m.exec(found.stdout) ?? []
  expect(Number(events)).toBeLessThanOrEqual(25)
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

test('paxos: with the fix, 80 seeds pass', async () => {
  const { code, stdout } = await simulate('mended-paxos.ts', '--seeds', '80', '--jobs', '1', '--json')
  expect(code).toBe(0)
  expect(JSON.parse(stdout)).toMatchObject({
    seeds: { run: 80 },
    violation: null,
    situations: { 'two proposed at once': expect.any(Number), 'one decided again after a restart': expect.any(Number) },
  })
})

// The custom invariant from the guide, which detects the bug at its source.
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

  const shrunk = shrink(strict, drawPlan(strict, 1), votesAreDurable.name)
  const { plan } = present(shrunk, 'the first seed breaks it')

  expect(sizeOf(plan)).toBe(1)
  expect(storyOf(strict, plan)).toHaveLength(9)
})

test('chandra-toueg: the coordinator crashes, and the others decide what it had locked', async () => {
  const output = await run('chandra-toueg.ts')
  const decisions = [...output.matchAll(/\w decides (\w+)/g)].map(([, color]) => color)

  expect(output).toContain('receives proposal of round 2')
  expect([...new Set(decisions)]).toEqual(['red'])
  expect(output).toContain('no violation')
})

test('lowest-leader: after the faults end, all processes follow one leader', async () => {
  const { code, stdout } = await simulate('lowest-leader.ts', '--seeds', '8', '--jobs', '1', '--json')
  expect(code).toBe(0)
  expect(JSON.parse(stdout)).toMatchObject({
    violation: null,
    situations: { 'two leaders at once': expect.any(Number) },
  })
})

test("clients: compare-and-set and locks admit one holder at a time, with etcd's client and Synod's", async () => {
  const silent = (): void => undefined
  const config = resolveConfig({
    name: 'example',
    dataDir: join(folder, 'data'),
    listenClientUrls: 'http://127.0.0.1:0',
    listenPeerUrls: 'http://127.0.0.1:0',
    initialClusterToken: 'examples',
    initialClusterState: 'new',
    engine: 'raft',
    heartbeatInterval: 100,
    electionTimeout: 1000,
    quotaBackendBytes: 0,
    snapshotCount: 100_000,
    maxRequestBytes: 1024 * 1024,
    logLevel: 'error',
    logFormat: 'json',
  })
  const server = await startServer(config, { debug: silent, info: silent, warn: silent, error: silent })

  try {
    const url = server.clientUrls[0] ?? ''
    expect(await run('etcd-client.ts', url)).toContain('1 of 2 took the seat; it is taken')

    // Two processes take the lock in turn, each with a token of its own.
    const reports = await Promise.all([run('one-at-a-time.ts', url), run('one-at-a-time.ts', url)])
    const tokens = reports.map((text) => Number(/^the report is written, with token (\d+)\n$/.exec(text)?.[1]))
    expect(Math.min(...tokens)).toBeGreaterThan(0)
    expect(tokens[0]).not.toBe(tokens[1])
  } finally {
    await server.stop(1000)
  }
})
