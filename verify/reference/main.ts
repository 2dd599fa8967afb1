import { spawnSync } from 'node:child_process'
import { statSync, existsSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** Published data with which Synod's results are compared. The project does not contain it: the user names a folder. */
interface PublishedData {
  /** `NAME.reference.test.ts` compares Synod with it. */
  readonly name: string
  readonly what: string
  /** Paths in the folder. If one is missing, there is nothing to compare with. */
  readonly files: readonly string[]
}

const publishedData: readonly PublishedData[] = [
  {
    name: 'interfaces',
    what: "etcd's and gRPC's interface files",
    files: ['etcd/api/etcdserverpb/rpc.proto', 'grpc/health/v1/health.proto'],
  },
  { name: 'quorum', what: "etcd's quorum test cases", files: ['etcd-raft/quorum'] },
  {
    name: 'histories',
    what: "Porcupine's and Jepsen's histories",
    files: ['jepsen-etcd/expected.tsv', 'linearizability', 'porcupine-cases/cases.json'],
  },
  {
    name: 'bitcoin',
    what: "Bitcoin's first blocks, a fork, a proof, and 436 checkpoints",
    files: ['bitcoin/facts.json', 'bitcoin/btcd', 'bitcoin/bcoin', 'bitcoin/bitcoinj'],
  },
  { name: 'state-counts', what: 'state counts of known models', files: ['state-counts/counts.json'] },
  { name: 'fork-choice', what: "Lighthouse's fork choice test cases", files: ['fork-choice/votes.json'] },
  { name: 'ed25519', what: 'Ed25519 edge cases', files: ['ed25519-speccheck/cases.json'] },
  { name: 'slashing', what: "Lighthouse's slashing test cases", files: ['slashing/evidence.json'] },
]

/** Finds for each data set the first folder that has all of its files. */
function findPublished(folders: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    publishedData.flatMap(({ name, files }) => {
      const folder = folders.find((candidate) => files.every((file) => existsSync(join(candidate, file))))
      return folder === undefined ? [] : [[name, folder]]
    }),
  )
}

const usage = `Usage: npm run reference -- FOLDER [FOLDER ...]

Compares Synod with the published data sets that it finds in the folders:
${publishedData.map(({ what, files }) => `  ${files.join(', ')}\n      ${what}`).join('\n')}

Exit codes: 0 all results agree, 1 a result differs, 2 wrong usage or no data set found.`

function refuse(message: string): never {
  console.error(`${message}\n\n${usage}`)
  process.exit(2)
}

const folders = process.argv.slice(2)
if (folders.includes('--help') || folders.includes('-h')) {
  console.log(usage)
  process.exit(0)
}
if (folders.length === 0) refuse('reference: name the folder that has the published data')
for (const folder of folders) {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    refuse(`reference: ${folder} is not a folder`)
}

const found = findPublished(folders.map((folder) => resolve(folder)))
if (Object.keys(found).length === 0) refuse(`reference: ${folders.join(', ')} has no published data that Synod knows`)
const missing = publishedData.filter(({ name }) => !(name in found))
for (const { what } of missing) console.log(`skipped, not found in any folder: ${what}`)

const vitest = join(import.meta.dirname, '../../node_modules/vitest/vitest.mjs')
const env = { ...process.env, SYNOD_PUBLISHED: JSON.stringify(found), SYNOD_SKIPPED: String(missing.length) }
const { status } = spawnSync(process.execPath, [vitest, 'run', '--config', 'verify/reference/vitest.config.ts'], {
  cwd: join(import.meta.dirname, '../..'),
  env,
  stdio: 'inherit',
})
process.exitCode = status ?? 1
