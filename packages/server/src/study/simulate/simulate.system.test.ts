import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { artefactVersion, readArtefact, writeArtefact, type Artefact } from 'synod/internal/simulator'
import { faultySimulate } from '../../../test/fixtures/bundled-command.ts'
import {
  run,
  runHere,
  Running,
  synod,
  temporaryFolder,
  type Ended,
  type RunOptions,
} from '../../../test/fixtures/processes.ts'
import { protocolNamed } from './protocols.ts'
import { planOf, type Scenario } from './scenario.ts'
import type { SimulateOptions } from './settings.ts'

// Goal: a campaign of `synod simulate`, which runs a range of seeds, counts its coverage correctly, and prints, saves
// and replays failures, even if it is interrupted. An artefact is a replay file, which holds the plan of one run.
// Method: run the command on small scenarios, and on the deliberately broken protocols in
// test/fixtures/faulty-protocols.ts. `starts-once` has an invariant that any restart violates, `varies` is not
// deterministic, `dies` ends its thread in seed 2, and `hangs` never returns.
//
// `run` runs a `synod` command in a process of its own, and `runHere` in this process. `synod` only starts the process.
// To _shrink_ a failing run is to remove events from its plan while it still fails. In a plan, `errands` are the admin
// operations, and `deviations` are the messages that the network loses, duplicates or corrupts.

/** A short scenario with one restart. */
const small: Scenario = {
  nodes: 3,
  duration: 4000,
  load: 5,
  faults: [
    { type: 'crash', at: 1500, for: 300, node: 'b' },
    { type: 'jump', at: 2000, node: 'a', by: 50 },
  ],
}

function folder(): string {
  const made = temporaryFolder()
  onTestFinished(() => made[Symbol.dispose]())
  return made.path
}

/** Writes a file in a new temporary folder. */
function file(name: string, text: string | Uint8Array): string {
  const path = join(folder(), name)
  writeFileSync(path, text)
  return path
}

/** Writes a scenario file, and returns its path. */
function scenario(content: unknown): string {
  return file('scenario.json', JSON.stringify(content))
}

/** Starts the command with the deliberately broken protocol of this name. */
function startFaulty(name: string, options: SimulateOptions, how?: RunOptions): Running {
  const args = [faultySimulate, name, JSON.stringify(options)]
  const running = new Running(process.execPath, args, how)
  onTestFinished(() => running.kill())
  return running
}

/** The replay file of a Raft run whose liveness timeout (`patience`) of 1 ms is too short for any cluster. */
function timedOutRun(): Artefact {
  const plan = { ...planOf(protocolNamed('raft'), 1, { ...small, faults: [] }), operations: [], patience: 1 }
  const violation = { invariant: 'progress', message: 'nodes a, b made no progress' }
  return { synod: 'artefact', version: artefactVersion, plan, violation, trace: '0'.repeat(16) }
}

describe('a campaign', () => {
  test('ends by saying that it found no violation', async () => {
    const { code, stdout } = await run(['simulate', 'raft', '--seeds', '2', '--scenario', scenario(small)])

    expect(stdout.trimEnd().split('\n').at(-1)).toBe('No violation in 2 runs.')
    expect(code).toBe(0)
  })

  test('without flags prints the overview that the manual shows', async () => {
    const page = readFileSync(join(import.meta.dirname, '../../../../../docs/learn/simulator.md'), 'utf8')
    const [, sample = ''] = /^```text\n(Simulated .+?)^```$/ms.exec(page) ?? []

    const { code, stdout } = await run(['simulate'])

    // The numbers and the kinds of faults change with the simulator.
    const outline = (text: string): string =>
      text.replaceAll(/\d[\d,.]*|…/g, 'N').replaceAll(/^( {2}[A-Z]\w+) .*/gm, '$1')
    expect(outline(stdout)).toBe(outline(sample))
    expect(code).toBe(0)
  })

  test('reports the same coverage with one thread and with two', async () => {
    const args = ['simulate', 'raft', '--seeds', '3', '--scenario', scenario(small), '--json']

    const [oneThread, twoThreads] = await Promise.all([run([...args, '--jobs', '1']), run([...args, '--jobs', '2'])])

    const withoutSpeed = ({ stdout }: Ended) => {
      const { seconds: _, hoursPerSecond: __, threads: ___, ...rest } = JSON.parse(stdout)
      return rest
    }
    expect([oneThread.code, twoThreads.code]).toEqual([0, 0])
    const coverage = withoutSpeed(oneThread)
    expect(coverage).toEqual(withoutSpeed(twoThreads))
    expect(coverage).toMatchObject({
      seeds: { run: 3, first: 1, last: 3 },
      interrupted: false,
      violation: null,
      // `silentRuns` counts the runs in which a planned fault had no effect.
      faults: { crash: { runs: 3, fired: 3, silentRuns: 0 }, jump: { runs: 3, fired: 3, silentRuns: 0 } },
      withoutEffect: [],
      situations: { 'a restart found a log': 3, 'a hole was found in a log': 0 },
      liveness: { runs: 3 },
    })
    expect(coverage.unreached).toContain('a hole was found in a log')
    expect(coverage.operations.ok).toBeGreaterThan(10)
  })

  test('with --verbose prints the seeds, the faults, and the coverage goals that were never reached', async () => {
    const lossWithoutEffect = { type: 'loss', at: 1500, for: 300, links: ['a>b'], share: 0 }
    const path = scenario({ ...small, faults: [...(small.faults ?? []), lossWithoutEffect] })

    const { code, stdout, stderr } = await run([
      'simulate',
      '--seeds',
      '2',
      '--seed',
      '7',
      '--verbose',
      '--scenario',
      path,
    ])

    expect(stderr).toMatch(/^raft: seeds 7 to 8, on \d+ threads?\n/)
    expect(stdout).toMatch(/^raft, seeds 7 to 8: 2 runs in /)
    expect(stdout).toMatch(/^Liveness: checked in 2 runs; progress took [\d,]+ ms \(median\)/m)
    expect(stdout).toMatch(/^loss +2 +0 +2 +messages are lost$/m)
    expect(stdout).toContain('Planned, but never took effect: loss\n')
    expect(stdout).toMatch(/^never +a member found that its log had lost entries$/m)
    expect(stdout).toMatch(/^2 +election safety: no term has two leaders$/m)
    expect(code).toBe(0)
  })

  test('runs until the requested hours have been simulated', async () => {
    const path = scenario({ ...small, duration: 1000, faults: [] })

    const { stdout } = await run(['simulate', '--hours', '0.003', '--scenario', path, '--json'])

    const { seeds, simulatedHours } = JSON.parse(stdout)
    expect(simulatedHours).toBeGreaterThanOrEqual(0.003)
    expect(seeds.run).toBeGreaterThan(1)
    expect(seeds.run).toBeLessThan(20)
  })

  test('is divided among machines by index', async () => {
    const args = ['simulate', '--scenario', scenario({ ...small, duration: 500, faults: [] }), '--json', '--jobs', '1']

    const { stdout } = await runHere([...args, '--seed-index', '3', '--seed-count', '1', '--seed', '101'])

    // Machine 3, counted from 0, with one seed for each machine from 101 on.
    expect(JSON.parse(stdout).seeds).toMatchObject({ run: 1, first: 104 })
  })

  test.each([
    [['--seed-index', '3'], 'must be used together'],
    [['--seed-index', '3', '--seed-count', '2', '--seeds', '5'], 'omit --seeds'],
    [['--seed-index', '3000', '--seed-count', '1000000'], 'beyond the last seed, 2147483647'],
  ])('rejects an invalid share: %s', async (args, cause) => {
    const { code, stderr } = await runHere(['simulate', ...args])

    expect(stderr).toContain(cause)
    expect(code).toBe(2)
  })

  test('of one seed prints a timeline of faults, requests, responses and logs', async () => {
    const args = ['simulate', '--seed', '2', '--scenario', scenario(small)]

    const [timeline, quiet] = await Promise.all([run(args), run([...args, '--quiet'])])

    expect(timeline.stdout).toMatch(/^ {2}3 nodes a, b, c, 4,000 ms, seed 2$/m)
    expect(timeline.stdout).toMatch(/^ {2}at 1,500\.0 ms +fault +crash of b, for 300 ms$/m)
    expect(timeline.stdout).toMatch(/^ {2}at +[\d.,]+ ms +client1 +asks [abc]: (put|get|delete|txn) /m)
    expect(timeline.stdout).toMatch(/^ {2}at +[\d.,]+ ms +client1 +response: ok$/m)
    expect(timeline.stdout).toMatch(/^ {2}at +[\d.,]+ ms +a +formatted an empty directory/m)
    expect(timeline.stdout).toMatch(
      /^No violation in [\d,]+ ms; the healed core \(., .\) made progress within \d+ ms\.$/m,
    )

    expect(quiet.stdout).toMatch(/^ {2}at 1,500 ms {2}crash of b, for 300 ms$/m)
    expect(quiet.stdout).not.toMatch(/response: |formatted/)
    expect([timeline.code, quiet.code]).toEqual([0, 0])
  })

  test('prints its coverage so far when it is interrupted', async () => {
    const running = synod(['simulate', '--hours', '100000'])
    onTestFinished(() => running.kill())
    await running.said(/on \d+ thread/)

    running.signal('SIGINT')
    const { code, stdout } = await running.ended()

    expect(stdout).toMatch(/^Interrupted\. Still running: seed \d+ for [\d.]+ s/)
    expect(stdout).toMatch(/^(No run of raft has finished\.\n$|Simulated \d+ runs? of raft )/m)
    expect(code).toBe(130)
  })
})

describe('a violation', () => {
  /** Options that run the command in an empty working directory, where it saves its replay file. */
  const inNewFolder = (): { readonly directory: string } => ({ directory: folder() })

  test('is reported, shrunk, saved, and replayed by the printed command', async () => {
    const inFolder = inNewFolder()

    const { code, stdout, stderr } = await startFaulty(
      'starts-once',
      { seeds: 3, scenario: scenario(small) },
      inFolder,
    ).ended()

    expect(code).toBe(1)
    expect(stderr).toContain('seed 1 fails: a node starts once')
    expect(stdout).toMatch(
      /^seed 1: Violated at [\d.,]+ ms \(event [\d,]+\): a node starts once\n {2}b started again$/m,
    )
    expect(stdout).toMatch(/^Shrunk from \d+ events to 1, in \d+ runs and [\d.]+ s\.$/m)
    expect(stdout).toMatch(/^ {2}at [\d,]+ ms {2}crash of b, for \d+ ms$/m)
    expect(stdout).toMatch(/Replay it:\n {2}npx synod simulate --artefact \.\/synod-starts-once-1\.json\n$/)

    const artefact = 'synod-starts-once-1.json'
    const [again, json] = await Promise.all([
      startFaulty('starts-once', { artefact }, inFolder).ended(),
      startFaulty('starts-once', { artefact, json: true }, inFolder).ended(),
    ])

    expect(again.stdout).toMatch(/^ {2}at [\d.,]+ ms {2}fault {2}crash of b/m)
    expect(again.stdout).toMatch(/recorded one \(\d+ events\)\.\nThe violation was reproduced: a node starts once\.\n$/)
    expect(JSON.parse(json.stdout)).toMatchObject({ outcome: 'same', sameRun: true })
    expect([again.code, json.code]).toEqual([1, 1])
  })

  test('that no longer occurs is reported as not reproduced', async () => {
    const inFolder = inNewFolder()
    const path = join(inFolder.directory, 'kept.json')
    const options = { seed: 1, quiet: true, scenario: scenario(small), artefact: path }
    await startFaulty('starts-once', options, inFolder).ended()
    // Real Raft stands in for the fixed protocol.
    writeFileSync(path, readFileSync(path, 'utf8').replace('"protocol":"starts-once"', '"protocol":"raft"'))

    const { code, stdout } = await run(['simulate', '--artefact', path, '--quiet'])

    expect(stdout).toMatch(
      /crash of b[\s\S]*No violation occurred\. The replay file recorded a violation of "a node starts once"/,
    )
    expect(stdout).toContain('Either the bug is fixed')
    expect(code).toBe(0)
  })

  test('in real Raft is replayed, and distinguished from a different recorded violation', async () => {
    const same = timedOutRun()
    const other = { ...same, violation: { invariant: 'election safety', message: 'two leaders' } }
    const replay = async (artefact: Artefact): Promise<Ended> =>
      run(['simulate', 'raft', '--artefact', file('a.json', writeArtefact(artefact))])

    const [reproduced, different] = await Promise.all([replay(same), replay(other)])

    expect(reproduced.stdout).toMatch(/made no progress within 1 ms[\s\S]*The violation was reproduced: progress\.$/m)
    // The file has a made-up hash of the run's events (`trace`), which no real run matches.
    expect(reproduced.stdout).toMatch(/The run differs from the recorded one.* hash is now [0-9a-f]{16}\./)
    expect(different.stdout).toContain(
      'A different violation occurred: progress. The replay file recorded a violation of "election safety"',
    )
    expect([reproduced.code, different.code]).toEqual([1, 1])
  })

  test('of a protocol that is not deterministic is not blamed on changed code', async () => {
    const recorded = timedOutRun()
    const artefact = file('a.json', writeArtefact({ ...recorded, plan: { ...recorded.plan, protocol: 'varies' } }))

    const { stdout } = await startFaulty('varies', { artefact, quiet: true }).ended()

    expect(stdout).toContain('and from a second replay, so the protocol is not deterministic')
  })

  test('shows admin operations, their new machines and their responses', async () => {
    const adminOperation = {
      at: 500,
      nodes: ['a'],
      type: 'addVoter',
      newcomers: [{ id: 'n1', after: 10 }],
      operation: { type: 'addVoter', id: 'n1' },
    }
    const crash = { type: 'crash', at: 900, for: 10, node: 'n1' } as const
    const artefact = timedOutRun()
    const plan = { ...artefact.plan, errands: [adminOperation], faults: [crash] }
    const path = file('a.json', writeArtefact({ ...artefact, plan }))

    const { stdout } = await run(['simulate', '--artefact', path])

    expect(stdout).toMatch(/administrator +asks a: add n1 as a voter; n1 is a new machine, started 10 ms later$/m)
    expect(stdout).toMatch(/administrator +response from a: (ok|rejected|unknown)$/m)
    expect(stdout).toMatch(/fault +crash of n1, for 10 ms$/m)
  })

  test('is printed as one JSON object with the replay file and command', async () => {
    const inFolder = inNewFolder()
    const options = { seeds: 2, json: true, scenario: scenario(small), artefact: 'kept.json' }

    const { code, stdout } = await startFaulty('starts-once', options, inFolder).ended()

    expect(JSON.parse(stdout).violation).toMatchObject({
      seed: 1,
      invariant: 'a node starts once',
      shrunk: { to: 1 },
      smallest: { events: 1 },
      artefact: 'kept.json',
      replay: 'npx synod simulate --artefact kept.json',
    })
    expect(readArtefact(readFileSync(join(inFolder.directory, 'kept.json'), 'utf8')).plan.faults).toHaveLength(1)
    expect(code).toBe(1)
  })

  test('is saved as far as it was shrunk when Ctrl-C is pressed', async () => {
    const inFolder = inNewFolder()
    const running = startFaulty('starts-once', { seeds: 1 }, inFolder)
    await running.said(/seed 1 fails/)

    running.signal('SIGINT')
    const { code, stdout } = await running.ended()

    expect(stdout).toMatch(/^Shrunk from [\d,]+ events to [\d,]+, in /m)
    expect(stdout).toContain('Written to ./synod-starts-once-1.json')
    const { violation } = readArtefact(readFileSync(join(inFolder.directory, 'synod-starts-once-1.json'), 'utf8'))
    expect(violation?.invariant).toBe('a node starts once')
    expect(code).toBe(1)
  })

  test('is replayed by its seed if the default file name is taken', async () => {
    const inFolder = inNewFolder()
    const taken = join(inFolder.directory, 'synod-starts-once-1.json')
    writeFileSync(taken, 'mine')
    const options = { seeds: 1, scenario: scenario(small) }

    const { code, stdout } = await startFaulty('starts-once', options, inFolder).ended()

    expect(stdout).toContain(
      'Not written: ./synod-starts-once-1.json is not overwritten, because it is not a replay file',
    )
    expect(stdout).toMatch(/synod simulate starts-once --seed 1 --scenario \S+\n$/)
    expect(readFileSync(taken, 'utf8')).toBe('mine')
    expect(code).toBe(1)
  })

  test('is reported if a thread dies', async () => {
    const inFolder = inNewFolder()
    const options = { seeds: 3, jobs: 1, verbose: true, scenario: scenario(small) }

    const { code, stdout } = await startFaulty('dies', options, inFolder).ended()

    expect(stdout).toMatch(/^seed 2: the worker thread died\n {2}it exited with code 7$/m)
    expect(stdout).toMatch(/^dies, seed 1: 1 run /m)
    expect(stdout).toMatch(/synod simulate dies --seed 2 --scenario \S+\n$/)
    expect(existsSync(join(inFolder.directory, 'synod-dies-2.json'))).toBe(false)
    expect(code).toBe(1)
  })
})

test('a run that hangs is stopped and reported', async () => {
  const { code, stdout } = await startFaulty('hangs', { seeds: 1, scenario: scenario(small) }).ended()

  expect(stdout).toMatch(/^seed 1: the worker thread died\n {2}it hung, with no event for 2 s$/m)
  expect(stdout).toMatch(/synod simulate hangs --seed 1 --scenario \S+\n$/)
  expect(code).toBe(1)
})

/** Makes the file look as if its protocol had no settings. */
function withoutSettings(artefact: string): string {
  const { plan, ...others } = JSON.parse(artefact) as { plan: object }
  return JSON.stringify({ ...others, plan: { ...plan, settings: null } })
}

test('a protocol that imports another copy of the library is run with a warning', async () => {
  const directory = folder()
  const copy = join(directory, 'node_modules/synod')
  mkdirSync(copy, { recursive: true })
  writeFileSync(join(copy, 'index.js'), '')
  writeFileSync(join(directory, 'x.mjs'), '')

  const { stderr } = await run(['simulate', 'x.mjs'], { directory })

  expect(stderr).toMatch(/^warning: x\.mjs imports another copy of synod \(.*node_modules\/synod\/index\.js\)/)
  expect(stderr).toContain('x.mjs exports no protocol')
})

describe('invalid input is reported before anything is simulated', () => {
  const raftArtefact = (): string => file('raft.json', writeArtefact(timedOutRun()))
  /** Writes a valid replay file after editing its text, and returns its path. */
  const editedArtefact = (change: (text: string) => string): string =>
    file('x.json', change(writeArtefact(timedOutRun())))

  // The arguments are functions, because the files that they write belong to one test.
  const invalidInputs: { name: string; args: () => string[]; message: RegExp }[] = [
    { name: 'an unknown protocol', args: () => ['rafft'], message: /unknown protocol "rafft": did you mean raft\?/ },
    {
      name: 'a missing module',
      args: () => ['./zab.ts'],
      message: /zab\.ts does not exist: expected a module/,
    },
    {
      name: 'a module without a protocol',
      args: () => [file('x.mjs', 'export const subject = {}')],
      message: /x\.mjs exports no protocol: expected `export const subject = describeProtocol/,
    },
    {
      name: 'a module that throws',
      args: () => [file('x.mjs', 'throw new Error("oh")')],
      message: /cannot be loaded: oh/,
    },
    {
      name: 'a protocol name that is not a valid file name',
      args: () => [
        file(
          'x.mjs',
          `export const subject = { name: '../x', play, operation: play, settings: play, sizes: [] }\nfunction play() {}`,
        ),
      ],
      message: /the protocol name "\.\.\/x" must consist of/,
    },
    { name: 'a non-numeric seed count', args: () => ['--seeds', 'many'], message: /--seeds.* from 1 to/ },
    { name: 'zero hours', args: () => ['--hours', '0'], message: /--hours.*a number above 0/ },
    { name: 'an unknown flag', args: () => ['--sede', '1'], message: /unknown option '--sede'[\s\S]*--seed/ },
    {
      name: 'a missing replay file',
      args: () => ['--artefact', '/nowhere/x'],
      message: /\/nowhere\/x cannot be read/,
    },
    {
      name: 'JSON that is not a replay file',
      args: () => ['--artefact', file('x.json', '{}')],
      message: /x\.json cannot be replayed: not a replay file/,
    },
    {
      name: 'a replay file with invalid UTF-8',
      args: () => ['--artefact', file('x.json', Buffer.from('{"synod":"ä"}', 'latin1'))],
      message: /x\.json: line 1: expected UTF-8, found the byte 0xe4 at offset 10 of the file/,
    },
    {
      name: 'a scenario with invalid UTF-8',
      args: () => ['--scenario', file('x.json', Buffer.from('\n\n{"nodes":"ä"}', 'latin1'))],
      message: /x\.json: line 3: expected UTF-8, found the byte 0xe4 at offset 12 of the file/,
    },
    {
      name: 'a replay file for an unknown protocol',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"raft"', '"zab"'))],
      message: /is a run of "zab", which is not a built-in protocol\. Pass the protocol's file/,
    },
    {
      name: "a replay file for a user's protocol that has a built-in name",
      args: () => ['--artefact', editedArtefact(withoutSettings)],
      message:
        /plan\.settings: expected an object, not null\nIf it comes from your own protocol that is also called raft, pass/,
    },
    {
      name: 'a replay file with an unknown fault type',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"faults":[]', '"faults":[{"type":"quake"}]'))],
      message: /plan\.faults\[0\]\.type: expected one of partition, .*not "quake"/,
    },
    {
      name: 'a replay file with an incomplete admin operation',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"errands":[]', '"errands":[{"at":1}]'))],
      message: /plan\.errands\[0\]\.nodes is missing/,
    },
    {
      name: 'a replay file with an excessive duration',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"duration":4000', '"duration":1e300'))],
      message: /plan\.duration: expected a number from 1 to/,
    },
    {
      name: 'a replay file with a zero retry interval',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"retry":300', '"retry":0'))],
      message: /plan\.settings\.member\.retry: expected a number above 0/,
    },
    {
      name: 'a replay file with journal segments that would exhaust memory',
      args: () => [
        '--artefact',
        editedArtefact((text) => text.replace(/"segmentBytes":\d+/, '"segmentBytes":4294967296')),
      ],
      message: /plan\.settings\.member\.segmentBytes: expected .* from 1 to 16777216/,
    },
    {
      name: 'a replay file with an unknown field',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"latency":{', '"latency":null,"x":{'))],
      message: /plan\.x is unknown/,
    },
    {
      name: 'a replay file with no nodes',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"nodes":["a","b","c"]', '"nodes":[]'))],
      message: /plan\.nodes: expected a non-empty list of distinct nodes/,
    },
    {
      name: 'a replay file with a null operation',
      args: () => [
        '--artefact',
        editedArtefact((text) =>
          text.replace('"operations":[]', '"operations":[{"at":1,"client":"c","node":"a","operation":null}]'),
        ),
      ],
      message: /operations\[0\]\.operation: expected an operation of raft/,
    },
    {
      name: 'a replay file with an operation on an unknown node',
      args: () => [
        '--artefact',
        editedArtefact((text) =>
          text.replace(
            '"operations":[]',
            '"operations":[{"at":1,"client":"c","node":"x","operation":{"type":"get","key":"a"}}]',
          ),
        ),
      ],
      message: /operations\[0\]\.node: expected one of a, b, c/,
    },
    {
      name: 'a replay file with an unknown message fate',
      args: () => [
        '--artefact',
        editedArtefact((text) =>
          text.replace('"deviations":[]', '"deviations":[{"link":"a>b","frame":1,"fate":"late"}]'),
        ),
      ],
      message: /deviations\[0\]\.fate: expected one of lost, doubled, damaged/,
    },
    {
      name: 'a replay file with a null violation',
      args: () => ['--artefact', editedArtefact((text) => text.replace('"violation":{', '"violation":null,"x":{'))],
      message: /violation should have an invariant and a message/,
    },
    {
      name: 'a replay file with a null admin operation',
      args: () => [
        '--artefact',
        editedArtefact((text) =>
          text.replace(
            '"errands":[]',
            '"errands":[{"at":1,"nodes":["a"],"type":"add","newcomers":[],"operation":null}]',
          ),
        ),
      ],
      message: /errands\[0\]\.operation: expected an admin operation of raft/,
    },
    {
      name: 'a replay file with an unknown type of admin operation',
      args: () => [
        '--artefact',
        editedArtefact((text) =>
          text.replace(
            '"errands":[]',
            '"errands":[{"at":1,"nodes":["a"],"type":"add","newcomers":[],"operation":{"type":"frobnicate"}}]',
          ),
        ),
      ],
      message: /errands\[0\]\.operation: expected an admin operation of raft/,
    },
    {
      name: 'a replay file with an invalid name for a joining member',
      args: () => [
        '--artefact',
        editedArtefact((text) =>
          text.replace(
            '"errands":[]',
            '"errands":[{"at":1,"nodes":["a"],"type":"add","newcomers":[{"id":"constructor","after":1}],"operation":{"type":"addVoter","id":"constructor"}}]',
          ),
        ),
      ],
      message: /newcomers\[0\]\.id: expected a node name/,
    },
    {
      name: 'a scenario with settings that the protocol refuses',
      args: () => ['--scenario', scenario({ settings: { raft: { electionTimeoutMin: 1, heartbeatInterval: 500 } } })],
      message: /settings: expected settings that raft accepts \(/,
    },
    {
      name: 'an output path that holds a binary file',
      args: () => ['--seeds', '1', '--artefact', file('photo.png', Uint8Array.of(0x89, 0x50))],
      message: /photo\.png already exists\. With --seeds, --artefact names a new file/,
    },
    {
      name: 'an output path that holds a text file',
      args: () => ['--seeds', '1', '--artefact', file('notes.txt', 'mine')],
      message: /notes\.txt already exists\. With --seeds, --artefact names a new file/,
    },
    {
      name: 'an output path in a missing directory',
      args: () => ['--seeds', '1', '--artefact', '/nowhere/x.json'],
      message: /\/nowhere\/x\.json cannot be written/,
    },
    { name: 'a scenario that is not JSON', args: () => ['--scenario', file('s', '{')], message: /is not JSON/ },
  ]

  for (const { name, args, message } of invalidInputs) {
    test(name, async () => expectUsage(await runHere(['simulate', ...args()]), message))
  }

  test('no campaign flag lets --artefact overwrite a replay file', async () => {
    const path = raftArtefact()
    const before = readFileSync(path, 'utf8')
    const campaigns = [
      ['--seeds', '1'],
      ['--seed', '1'],
      ['--hours', '1'],
      ['--scenario', scenario(small)],
    ]

    for (const [flag = '', value = ''] of campaigns) {
      const ended = await runHere(['simulate', 'raft', flag, value, '--artefact', path])
      expectUsage(ended, new RegExp(`raft\\.json already exists\\. With ${flag}, .* To replay the file, omit ${flag};`))
    }

    expect(readFileSync(path, 'utf8')).toBe(before)
  })
})

function expectUsage({ code, stderr }: Ended, message: RegExp): void {
  expect(stderr).toMatch(message)
  expect(code).toBe(2)
}
