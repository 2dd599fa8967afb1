import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { createAuthority } from '../../packages/server/src/tls/certificates/certificate.ts'
import { root } from '../../scripts/release/artifacts.ts'
import { newestRelease, whyUnavailable } from '../released/builds.ts'
import { Cluster } from './cluster/cluster.ts'
import { chartImages } from './cluster/images.ts'
import { Installation } from './installation.ts'
import { eventually } from './site.ts'
import { SqliteSite } from './sqlite-site.ts'
import { Writer } from './writer.ts'

// Goal: no routine operation on the chart loses the quorum or an acknowledged write, and the manual's recoveries work.
// Method: Helm and kubectl operate the release artifacts in the cluster that README.md describes. The tests mostly
// wait, so an idle machine can run them side by side, with --maxConcurrency=5.

const cluster = await Cluster.start(await chartImages())

async function namespace(name: string, nodes: number): Promise<Installation> {
  const site = new Installation(cluster, name)
  await site.prepare(nodes)
  return site
}

async function install(site: Installation, chart = 'CHART', image = 'synod:current'): Promise<Writer> {
  await site.run(`helm install synod ${chart} ${site.values},image=${image}`)
  await site.settled(3)
  const writer = new Writer(site.client('app'))
  await writer.verify()
  return writer
}

/** The gap depends on the machine's load, so it is only reported. */
async function finish(site: Installation, writer: Writer): Promise<void> {
  await writer.verify()
  await writer.pause()
  console.log(`${site.namespace}: the longest gap between two writes was ${Math.round(writer.longestGapMs)} ms`)
  await site.run('helm uninstall synod')
  await eventually(() => expect(site.pods()).toEqual([]))
}

/** The steps in the manual. */
async function restore(site: Installation, args: string, file?: Uint8Array): Promise<void> {
  await site.run(`kubectl exec -i synod-0 -- synod kubernetes restore ${args}`, file)
  await site.run('kubectl delete pod -l app.kubernetes.io/name=synod,app.kubernetes.io/instance=synod')
}

async function expectPermissions(site: Installation): Promise<void> {
  await site.client('app').put('app/key', 'value')
  await expect(site.client('app').put('other', 'value')).rejects.toThrow(/permission denied/)
}

test.concurrent('an upgrade with a pod down keeps the quorum, even with a wrong image', async () => {
  const site = await namespace('upgrade', 3)
  const writer = await install(site)
  const members = await site.settled(3)
  await expectPermissions(site)

  const repair = await site.failNode(0)
  await site.upgrade('image=synod:wrong --no-hooks')
  await site.logs('synod-2', /keeps running, because the quorum depends on it \(not healthy: synod-0\)/)
  await site.logs('synod-1', /certificates reloaded/)
  await writer.verify()

  await repair()
  await eventually(async () => expect(await site.run('kubectl get pod synod-2')).toContain('ErrImagePull'))
  await writer.verify()

  await site.upgrade('image=synod:current,podAnnotations.round=second')
  expect(await site.settled(3)).toEqual(members)
  await finish(site, writer)
})

test.concurrent('scaling, a lost volume and a reinstallation keep all data', async () => {
  const site = await namespace('scale', 5)
  const writer = await install(site)
  const first = await site.settled(3)
  await site.upgrade('replicas=5')
  expect((await site.settled(5)).slice(0, 3)).toEqual(first)
  await writer.verify()

  const repair = await site.failNode(0)
  await site.upgrade('replicas=3')
  await eventually(() => expect(site.pods()).toHaveLength(3))
  await writer.verify()
  await repair()
  expect(await site.settled(3)).toEqual(first)

  await site.loseVolumes(0)
  const members = await site.settled(3)
  expect(members.map((id) => first.includes(id))).toEqual([false, true, true])
  await finish(site, writer)

  // The writer still has the certificate from the first installation.
  await site.run(`helm install synod CHART ${site.values}`)
  expect(await site.settled(3)).toEqual(members)
  writer.resume()
  await writer.verify()
  await writer.pause()
  await site.run('kubectl delete namespace scale --wait=false')
  await eventually(() => expect(site.pods()).toEqual([]))
})

test.concurrent('a restore checks its file first, keeps authentication on, and replaces old volumes', async () => {
  const site = await namespace('restore', 3)
  const writer = await install(site)
  await writer.pause()
  await site.run('kubectl exec synod-0 -- synod snapshot save /backups/saved.db')
  const file = Buffer.from(await site.run('kubectl exec synod-0 -- base64 /backups/saved.db'), 'base64')
  const { revision } = await site.client('app').put('app/later', 'value')

  const refusal = async (args: string, input?: Uint8Array): Promise<string> =>
    (await site.attempt(`kubectl exec -i synod-0 -- synod kubernetes restore ${args}`, input)).stderr
  expect(await refusal('--replace -', file.subarray(0, -5000))).toContain('nothing was changed')
  expect(await refusal('/backups/saved.db')).toMatch(/nothing was changed: .* Add --replace/)

  // All three pods terminate at once here, and two of them leave their claims behind.
  await site.upgrade('replicas=1,podAnnotations.round=second')
  await site.settled(1)
  expect(await site.client('app').get('app/later')).toBeDefined()
  await restore(site, '--replace /backups/saved.db')
  await site.upgrade('replicas=3')
  await site.settled(3)
  expect(await site.client('app').get('app/later')).toBeUndefined()
  const second = await site.client('app').put('app/later', 'value')
  expect(second.revision).toBeGreaterThan(revision)

  // The survivor notices the restore by itself.
  await site.loseVolumes(0, 1)
  await site.logs('synod-0', /waiting to join/)
  await site.run('kubectl exec -i synod-0 -- synod kubernetes restore -', file)
  await site.logs('synod-2', /Its data is kept in[^]*was replaced, so this pod restarts/)
  await site.settled(3)
  expect((await site.client('app').put('app/later', 'value')).revision).toBeGreaterThan(second.revision)
  await expectPermissions(site)
  writer.resume()
  await finish(site, writer)
})

test.concurrent("with helm template on one node, users change and etcd's snapshot is imported", async () => {
  const site = await namespace('template', 1)
  const { certificate, key } = createAuthority('own', new Date(0), new Date('2049-01-01'))
  const ca = `--set-file=tls.caCert=${cluster.plane.write('own.crt', certificate)},tls.caKey=${cluster.plane.write('own.key', key)}`
  const apply = async (values: string): Promise<unknown> =>
    site.run('kubectl apply --filename=-', await site.run(`helm template synod CHART ${ca} ${site.values},${values}`))

  await apply('replicas=3')
  await site.logs('synod-0', /needs 2 of its 3 pods/)

  await apply('replicas=1')
  await site.settled(1)
  await apply('replicas=1,users.prototype.constructor=write')
  await site.run('kubectl wait job --all --for=condition=complete --timeout=200s')
  await site.client('prototype').put('constructor/key', 'value')

  const file = gunzipSync(readFileSync(join(root, 'packages/server/testdata/snapshots/etcd-3.7-saved.db.gz')))
  await restore(site, '--replace --bump-revision=0 -', file)
  await site.settled(1)
  const { entries, revision } = await site.client('root').list({ prefix: '' })
  expect([entries.length, revision]).toEqual([5, 12])
  await expectPermissions(site)
})

test.concurrent('the released chart is upgraded, and rolled back', async ({ skip }) => {
  skip(!cluster.host.images.has('synod:released'), whyUnavailable(newestRelease))
  const site = await namespace('released', 3)
  const chart = join(tmpdir(), 'released-chart.tgz')
  execFileSync('git', ['archive', `--output=${chart}`, `${newestRelease.commit}:packaging`, 'chart'], { cwd: root })
  const writer = await install(site, chart, 'synod:released')
  const members = await site.settled(3)

  await site.upgrade('image=synod:current')
  expect(await site.settled(3)).toEqual(members)
  await expectPermissions(site)
  await writer.verify()

  await site.run('helm rollback synod')
  expect(await site.settled(3)).toEqual(members)
  await finish(site, writer)
})

async function installSqlite(name: string): Promise<SqliteSite> {
  const site = new SqliteSite(cluster, name)
  await site.prepare(4)
  await site.install()
  expect(await site.execute('CREATE TABLE notes (id TEXT PRIMARY KEY)')).toMatch(/^200 (?!.*"error")/)
  return site
}

/** Runs a planned operation under load. No request may fail, and every pod must have every acknowledged write. */
async function expectNoFailure(site: SqliteSite, replicas: number, script: string): Promise<void> {
  const failures = await site.load.during(async () => {
    await site.shell(script)
    await site.settled(replicas)
  })

  expect({ lost: await site.lostNotes(), ...failures }).toEqual({ lost: [], errors: [], disconnects: [] })
}

const upgradeShop = 'helm upgrade shop packaging/chart --reuse-values'

test.concurrent('a SQLite server keeps its writes through a rolling upgrade, a lost volume and scaling', async () => {
  const site = await installSqlite('sqlite')
  const token = site.token('token')
  const uids = (): string[] => site.pods().map(({ metadata }) => metadata.uid)
  expect(await site.execute('SELECT 1', 'wrong')).toMatch(/^401 /)

  const beforeUpgrade = uids()
  await expectNoFailure(site, 3, `${upgradeShop} --set podAnnotations.round=second`)
  expect(uids().filter((uid) => beforeUpgrade.includes(uid))).toEqual([])
  expect(site.token('token')).toBe(token)

  // A request to the killed pod is disconnected, and one that its peers had passed on has an unknown outcome.
  const beforeLoss = uids()
  const { errors } = await site.load.during(async () => {
    await site.loseVolumes(await site.leader())
    await eventually(() => expect(beforeLoss).not.toEqual(expect.arrayContaining(uids())))
    await site.settled(3)
  })
  expect(await site.lostNotes()).toEqual([])
  expect(errors.filter((error) => !error.includes('SYNOD_OUTCOME_UNKNOWN'))).toEqual([])

  await expectNoFailure(site, 4, `${upgradeShop} --set replicas=4`)
  const removal = [
    'kubectl scale statefulset/shop --replicas=3',
    'kubectl wait pod/shop-3 --for=delete --timeout=200s',
    'kubectl exec shop-0 -- synod replicate remove shop-3',
    `${upgradeShop} --set replicas=3`,
  ]
  await expectNoFailure(site, 3, removal.join('\n'))

  expect(await site.run('kubectl exec shop-1 -- synod replicate archive verify file:///archive')).toContain('Verified')
  console.log(`sqlite: ${site.load.acknowledged.length} writes were acknowledged, and ${errors.length} got an error`)
  await site.run('helm uninstall shop')
})

test.concurrent('a SQLite server recovers from one volume, and from its archive', async () => {
  const site = await installSqlite('sqlite-recovery')
  await site.load.during(async () => undefined)
  // A linearizable read makes each pod apply all writes.
  expect(await site.lostNotes()).toEqual([])

  await site.loseVolumes(1, 2)
  for (const step of ['maintenance=true', 'backup survivor', 'replicate import', 'maintenance=false'])
    await site.follow(step)
  await site.settled(3)
  expect(await site.lostNotes()).toEqual([])

  await site.load.during(async () => undefined)
  await site.run('kubectl exec shop-1 -- synod replicate archive snapshot')
  const listed = await site.run('kubectl exec shop-1 -- synod replicate archive list file:///archive')
  const lineage = listed
    .match(/\d{8}T\d{6}Z-\w+/g)
    ?.toSorted()
    .at(-1)

  await site.loseVolumes(0, 1, 2)
  await site.follow('maintenance=true')
  await site.follow('maintenance=false', (script) =>
    script.replace('\n', ` --set extraArgs={--restore-lineage=${lineage}}\n`),
  )
  await site.settled(3)
  expect(await site.lostNotes()).toEqual([])
  await site.run('helm uninstall shop')
})
