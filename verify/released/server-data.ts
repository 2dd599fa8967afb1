import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { freePorts } from '../free-ports.ts'
import { Project } from '../installation/project.ts'
import { until } from '../upgrade/caller.ts'
import { newestRelease, type Build, type Release } from './builds.ts'

/** A route of the JSON gateway, and a request. */
type Call = readonly [route: string, request: object]

const everything = { key: btoa('\0'), range_end: btoa('\0') }

/** The writes that a release makes, and the reads that must return the same afterwards, by feature. */
const workload: Readonly<Record<string, { readonly writes: readonly Call[]; readonly reads: readonly Call[] }>> = {
  leases: {
    writes: [
      ['lease/grant', { ID: 5, TTL: 3600 }],
      ['kv/put', { key: btoa('leased'), lease: 5 }],
    ],
    reads: [['lease/leases', {}]],
  },
  users: {
    writes: [
      ['auth/role/add', { name: 'reader' }],
      ['auth/role/grant', { name: 'reader', perm: everything }],
      ['auth/user/add', { name: 'ada', password: 'example' }],
      ['auth/user/grant', { user: 'ada', role: 'reader' }],
    ],
    reads: [
      ['auth/user/get', { name: 'ada' }],
      ['auth/role/get', { role: 'reader' }],
    ],
  },
  keys: {
    writes: [
      ...Array.from({ length: 140 }, (_, i): Call => [
        'kv/put',
        { key: btoa(`key/${i % 60}`), value: btoa(`\u00FF${i}`.repeat(i)) },
      ]),
      ['kv/deleterange', { key: btoa('key/2'), range_end: btoa('key/3') }],
      ['kv/txn', { success: [{ request_put: { key: btoa('key/25'), value: btoa('again') } }] }],
      ['kv/compaction', { revision: 70 }],
    ],
    reads: [0, 70, 120].map((revision) => ['kv/range', { ...everything, revision }]),
  },
}

/** Returns the response without its header. Retries while the cluster is unavailable. */
async function call(port: number, [route, request]: Call): Promise<unknown> {
  let text = ''
  let attempts = 0
  await until(`port ${port} responds to ${route}`, async () => {
    const response = await fetch(`http://127.0.0.1:${port}/v3/${route}`, {
      method: 'POST',
      body: JSON.stringify(request),
    })
    text = await response.text()
    attempts++
    // A new cluster refuses roles until every member has published that it supports them.
    if (response.status === 503 || text.includes('was not started yet')) return false
    assert.ok(response.ok || (attempts > 1 && text.includes('already exists')), `${route} failed: ${text}`)
    return true
  })
  return { ...(JSON.parse(text) as object), header: undefined }
}

async function metricNames(port: number): Promise<string[]> {
  const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  return page.match(/(?<=^# TYPE )\S+/gm) ?? []
}

/**
 * A released cluster writes a snapshot, later log entries and a backup. On the current build, each member and the
 * restored backup must return the same data, and accept a write. The newest release's metrics must keep their names.
 */
export async function assertServerDataOpens(
  release: Release,
  old: Build,
  current: Build,
  engine: string,
): Promise<void> {
  const { lacks } = release
  using project = new Project()
  const nodes = engine === 'pbft' ? 4 : 3
  const port = await freePorts(2 * nodes)

  const features = Object.entries(workload).flatMap(([name, calls]) => (lacks.includes(name) ? [] : [calls]))
  const read = async (memberPort: number): Promise<unknown> =>
    Promise.all(features.flatMap(({ reads }) => reads).map(async (request) => call(memberPort, request)))
  const synod = ({ command }: Build, line: string): string[] => [process.execPath, command, ...line.split(' ')]
  const cluster = `cluster dev --engine ${engine} --nodes ${nodes} --base-port ${port} --snapshot-count 50`

  let expected: unknown
  let metrics: string[] = []
  const assertServes = async (members: number): Promise<void> => {
    for (let i = 0; i < members; i++) assert.deepEqual(await read(port + 2 * i), expected)
    await call(port, ['kv/put', { key: btoa('upgraded') }])
  }

  await project.whileRunning(synod(old, cluster), 'Ctrl-C', async () => {
    for (const write of features.flatMap(({ writes }) => writes)) await call(port, write)
    await until('there is a snapshot', () => globSync('synod-data/*/snapshot-*', { cwd: project.folder }).length > 0)
    expected = await read(port)
    metrics = await metricNames(port)
    if (!lacks.includes('backups')) project.run(...synod(old, `snapshot save backup.db --endpoints 127.0.0.1:${port}`))
  })

  await project.whileRunning(synod(current, cluster), 'Ctrl-C', async () => {
    await assertServes(nodes)
    if (release === newestRelease) assertMetricsKept(metrics, await metricNames(port))
  })

  if (lacks.includes('backups')) return
  const member = `--name a --data-dir restored --initial-cluster a=http://127.0.0.1:${port + 1}`
  // The reads include old revisions, so the restore must keep them.
  project.run(...synod(current, `snapshot restore backup.db --bump-revision 0 ${member}`))
  const start = synod(current, `start ${member} --listen-client-urls http://127.0.0.1:${port}`)
  await project.whileRunning(start, 'serves clients', async () => assertServes(1))
}

function assertMetricsKept(released: readonly string[], current: readonly string[]): void {
  assert.ok(released.length > 0, 'the release has no metrics to compare')
  const gone = released.filter((name) => !current.includes(name))
  assert.ok(gone.length === 0, `these released metrics are gone:\n  ${gone.join('\n  ')}`)
}
