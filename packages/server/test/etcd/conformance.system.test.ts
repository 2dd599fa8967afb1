import { describe, expect, test } from 'vitest'
import { deviationOf, deviations } from '../conformance/deviations.ts'
import { OneNode } from '../fixtures/one-node.ts'
import { RealNode } from '../fixtures/real-node.ts'
import { NodeHome, settingsOf } from '../conformance/replay-home.ts'
import type { ReplayHome } from '../conformance/replay-home.ts'
import { Replay } from '../conformance/replay.ts'
import { scenarios, transcripts } from '../conformance/transcript.ts'
import type { Scenario } from '../conformance/transcript.ts'
import { canUse } from '../../../../scripts/programs.ts'

// Goal: a client cannot distinguish this server from etcd. Method: requests and responses recorded from a real etcd,
// replayed over a real connection with third-party clients. `npm run conformance` runs all of them on real clusters.
// This test runs those that need no waiting.
//
// A transcript file has several scenarios, and each _line_ of a scenario is one recorded step. A _deviation_ is a line
// at which Synod differs from etcd on purpose.

/** The transcripts to replay. With `names`, only those scenarios of the file are replayed. */
const replayed: { file: string; names?: string[] }[] = [
  { file: 'kv' },
  { file: 'txn' },
  { file: 'compaction' },
  { file: 'watch' },
  { file: 'lease', names: ['grant', 'list', 'keys', 'restart'] },
  { file: 'cluster', names: ['one-member'] },
  { file: 'limits' },
  { file: 'lock-election' },
  { file: 'clients' },
  { file: 'auth', names: ['users-and-roles', 'enforcement', 'leases-and-watches'] },
]

/**
 * Two kinds of server: the API alone, over a store that applies at once, and a durable member, for the scenarios with a
 * restart.
 */
const nodes = [
  { what: 'the API alone', Node: OneNode, files: replayed.map(({ file }) => file) },
  { what: 'a durable member', Node: RealNode, files: ['compaction'] },
]

for (const { what, Node, files } of nodes) {
  for (const { file, names } of replayed.filter((candidate) => files.includes(candidate.file))) {
    describe(`${what}, ${file}`, () => {
      for (const scenario of scenarios(file).filter((candidate) => names?.includes(candidate.scenario) ?? true)) {
        test(`${scenario.scenario}: responds as etcd does`, async () => {
          const node = await new Node(settingsOf(scenario)).start()
          await expectConformance(scenario, new NodeHome(node))
        })
      }
    })
  }
}

describe.runIf(canUse('etcdctl'))('etcdctl', () => {
  test('prints the same as with etcd', async () => {
    const [scenario] = scenarios('cli')
    if (scenario === undefined) throw new Error('there are no commands')

    // Each line is a process; `npm run conformance` has the others.
    const lines = scenario.lines.slice(0, 24)
    await expectConformance({ ...scenario, lines }, new NodeHome(await new OneNode().start()))
  })
})

test('each accepted deviation matches exactly one line', () => {
  const all = transcripts.flatMap((file) => scenarios(file))

  for (const deviation of deviations) {
    const matching = all.flatMap((scenario) =>
      scenario.lines.filter((line) => deviationOf(scenario, line) === deviation),
    )
    expect(matching, deviation.why).toHaveLength(1)
  }
})

async function expectConformance(scenario: Scenario, home: ReplayHome): Promise<void> {
  try {
    const verdicts = await new Replay(scenario, home).run()
    expect(verdicts).toHaveLength(scenario.lines.length)
    expect(verdicts.filter(({ outcome }) => outcome === 'failed')).toEqual([])

    // This scenario causes an alarm, which the log reports.
    const warnings = scenario.scenario === 'quota' ? [expect.stringMatching(/^NOSPACE: /)] : []
    expect(home.complaints).toEqual(warnings)
  } finally {
    await home.close()
  }
}
