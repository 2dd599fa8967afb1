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
// at which Synod differs from etcd on purpose. A _home_ is the server that a replay runs against, together with the
// means to restart it. Its `complaints` are the warnings and errors that the server has logged.

/** The scenarios of a transcript that have these names. */
function scenariosNamed(file: string, names: readonly string[]): Scenario[] {
  return scenarios(file).filter(({ scenario }) => names.includes(scenario))
}

/** The scenarios to replay, by transcript. */
const replayed = {
  kv: scenarios('kv'),
  txn: scenarios('txn'),
  compaction: scenarios('compaction'),
  watch: scenarios('watch'),
  lease: scenariosNamed('lease', ['grant', 'list', 'keys', 'restart']),
  cluster: scenariosNamed('cluster', ['one-member']),
  limits: scenarios('limits'),
  'lock-election': scenarios('lock-election'),
  clients: scenarios('clients'),
  auth: scenariosNamed('auth', ['users-and-roles', 'enforcement', 'leases-and-watches']),
}

// `OneNode` is the server's API over a store that applies each write at once.
for (const [file, selected] of Object.entries(replayed)) {
  describe(`the API alone, ${file}`, () => {
    for (const scenario of selected) {
      test(`${scenario.scenario}: responds as etcd does`, async () => {
        const node = await new OneNode(settingsOf(scenario)).start()
        await expectConformance(scenario, new NodeHome(node))
      })
    }
  })
}

// This transcript restarts the server, so it also runs on a member with a disk.
describe('a durable member, compaction', () => {
  for (const scenario of scenarios('compaction')) {
    test(`${scenario.scenario}: responds as etcd does`, async () => {
      const node = await new RealNode(settingsOf(scenario)).start()
      await expectConformance(scenario, new NodeHome(node))
    })
  }
})

describe.runIf(canUse('etcdctl'))('etcdctl', () => {
  test('prints the same as with etcd', async () => {
    const [scenario] = scenarios('cli')
    if (scenario === undefined) throw new Error('there are no commands')

    // Each line starts a process, so replay only the first ones here.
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

/** Replays the scenario against the server in `home`, which it then closes. No line may fail. */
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
