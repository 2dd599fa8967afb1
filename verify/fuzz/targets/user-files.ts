import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from 'commander'
import { pemOf } from '../../../packages/server/src/tls/certificates/reading.ts'
import { parseTxn } from '../../../packages/server/src/cli/kv/txn-text.ts'
import { applyConfigFile } from '../../../packages/server/src/config/config-file.ts'
import { addEtcdFlags } from '../../../packages/server/src/config/etcd/apply-etcd-flags.ts'
import { UsageError } from '../../../packages/server/src/base/exit.ts'
import { addSettings } from '../../../packages/server/src/config/options.ts'
import { signersIn } from '../../../packages/server/src/config/signers.ts'
import { startSettings } from '../../../packages/server/src/config/start-settings.ts'
import { checkRun } from '../../../packages/server/src/study/play/check-run.ts'
import { withTape } from '../../../packages/server/src/study/play/tape-format.ts'
import { artefactIn } from '../../../packages/server/src/study/simulate/files/artefact-file.ts'
import { checkPlan } from '../../../packages/server/src/study/simulate/files/plan-shape.ts'
import { protocolNamed, protocols } from '../../../packages/server/src/study/simulate/protocols.ts'
import { scenarioOf } from '../../../packages/server/src/study/simulate/files/scenario.ts'
import { readRevocations } from '../../../packages/server/src/tls/revocation-lists.ts'
import { revocationLists, withoutSubject } from '../../../packages/server/test/fixtures/certificates.ts'
import { Malformed } from '../../../packages/synod/src/core/index.ts'
import {
  ExplorationUnreadable,
  readExploration,
  writeExploration,
} from '../../../packages/synod/src/explorer/exploration.ts'
import { writeArtefact } from '../../../packages/synod/src/simulator/index.ts'
import { mutate } from '../draw.ts'
import { withFiles } from '../scratch.ts'
import { accepts, type Target, type Targets } from '../target.ts'
import { mutateText, textTarget } from '../text.ts'

const transactions = [
  String.raw`mod("k") > "0"
value('k\t') != "\x00\u00e9\101"
lease(k) = 1f

put k "v w" --lease=1f --prev-kv
get a z --rev 3 --limit=2 --sort-by KEY --order descend

del "k" --prefix
put -- -k v
`,
  `{"compare":[{"target":"version","result":"LESS","key":"k","operand":3}],
    "success":[{"put":{"key":"k","value":"v"}},{"get":{"key":"a","end":"z"}}],
    "failure":[{"del":{"key":"k","prefix":true}}]}`,
]

const plans = protocols.map((protocol) => protocol.draw(1, { duration: 10_000, load: 0.3 }))
const replays = plans.map((plan) => writeArtefact({ plan, violation: { invariant: 'i', message: 'm' }, trace: '0' }))
const recorded = withTape(
  writeArtefact({ plan: protocolNamed('paxos').draw(1, { duration: 1000 }), violation: undefined, trace: '0' }),
  {
    trace: '0',
    end: 2,
    changes: [{ at: 0, id: 'a', node: { state: { ballot: 1 }, decided: ['red'] } }],
    messages: [{ from: 'a', to: 'a', sent: 0, arrives: 1, content: { type: 'prepare' } }],
  },
)
const scenarios = plans
  .filter(({ protocol }) => protocol === 'raft')
  .flatMap(({ nodes, faults, settings }) => [
    JSON.stringify({ nodes: nodes.length, duration: 10_000, faults, settings }),
    JSON.stringify({ load: 5, without: ['crash', 'errands'] }),
  ])

const settings = `name: m1
data-dir: "data"
listen-client-urls: [http://127.0.0.1:2379]
initial-cluster: m1=http://127.0.0.1:2380
quota-backend-bytes: &size 2147483648
election-timeout: 1000 # milliseconds
max-request-bytes: *size
peer-transport-security:
  client-cert-auth: true
  cert-file: peer.crt
`
const signers = `# name and key\nm1 MCowBQYDK2VwAyEA${'A'.repeat(43)}=\nm2 MCowBQYDK2VwAyEA${'B'.repeat(42)}A=\n`
const certificates = [
  Buffer.from(withoutSubject.replaceAll(/-.*-/g, ''), 'base64'),
  Buffer.from(`\uFEFF${withoutSubject}`, 'utf16le'),
]
const revocations = [Buffer.from(revocationLists), Buffer.from(revocationLists.split('-----')[6] ?? '', 'base64')]

/** A parser that takes the path of a file, and throws `UsageError`. */
function fileTarget(text: string, read: (path: string) => unknown): Target {
  return {
    input: (draw) => mutateText(draw, text, [text]),
    run: (file) => withFiles({ file }, (folder) => accepts(() => read(join(folder, 'file')), UsageError)),
  }
}

function readReplay(text: string): void {
  const { plan } = artefactIn('file', text)
  checkPlan('file', plan, protocolNamed(plan.protocol))
}

/** The texts and files that users give to the `synod` command. */
export const userFileTargets: Targets = {
  txn: textTarget(transactions, (text) => accepts(() => parseTxn(text), UsageError)),
  replay: textTarget(replays, (text) => accepts(() => readReplay(text), UsageError)),
  recording: textTarget([recorded], (text) => accepts(() => checkRun('file', text), UsageError)),
  scenario: textTarget(scenarios, (text) =>
    accepts(() => scenarioOf('file', JSON.parse(text), protocolNamed('raft')), UsageError, SyntaxError),
  ),
  exploration: textTarget([readFileSync('packages/web/testdata/two-registers.json', 'utf8')], (text) =>
    accepts(() => writeExploration(readExploration(text)), ExplorationUnreadable),
  ),
  'settings-file': fileTarget(settings, (path) =>
    applyConfigFile(addEtcdFlags(addSettings(new Command(), startSettings)), path),
  ),
  'signers-file': fileTarget(signers, signersIn),
  crl: {
    input: (draw) => mutate(draw, draw.of(revocations), revocations),
    run: (input) => accepts(() => readRevocations(Buffer.from(input)), Malformed),
  },
  pem: {
    input: (draw) => mutate(draw, draw.of(certificates), certificates),
    run: (input) => pemOf(input).startsWith('-----BEGIN'),
  },
}
