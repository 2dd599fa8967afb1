import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Running, synod } from '../../packages/server/test/fixtures/processes.ts'
import { Cluster } from './cluster/cluster.ts'
import { installed } from './programs.ts'
import { eventually } from './site.ts'
import { exampleFolder, serviceImages } from './web-service/images.ts'
import { ServiceSite } from './web-service/service-site.ts'

// Goal: examples/web-service can be deployed, grown and healed without a membership command, and loses no acknowledged
// write. Method: kubectl operates its image and its manifest in the cluster that README.md describes, under load.

const cluster = await Cluster.start(serviceImages())
// A pod that stopped serving at SIGTERM would fail the requests of this period.
cluster.host.network.routeLagMs = 3000

const newSecret = (): string => randomBytes(32).toString('hex')

async function namespace(name: string, secret = newSecret()): Promise<ServiceSite> {
  const site = new ServiceSite(cluster, name)
  await site.prepare(5)
  await site.setSecret(secret)
  return site
}

/** Runs a planned operation under load. No request may fail, and every pod must have every acknowledged write. */
async function expectNoFailure(site: ServiceSite, replicas: number, operation: () => Promise<unknown>): Promise<void> {
  const failures = await site.load.during(async () => {
    await operation()
    await site.settled(replicas)
  })

  expect({ lost: await site.lostNotes(), ...failures }).toEqual({ lost: [], errors: [], disconnects: [] })
}

/** Like `expectNoFailure`, but the requests to the pod that `fault` kills may be disconnected. */
async function expectRecovery(site: ServiceSite, fault: () => Promise<unknown>): Promise<void> {
  const uids = (): string[] => site.pods().map(({ metadata }) => metadata.uid)
  const before = uids()

  const { errors } = await site.load.during(async () => {
    await fault()
    await eventually(() => expect(before).not.toEqual(expect.arrayContaining(uids())))
    await site.settled(3)
  })

  expect({ lost: await site.lostNotes(), errors }).toEqual({ lost: [], errors: [] })
}

test('three pods start, migrate in a rolling deployment, and survive a killed pod and a deleted volume', async () => {
  await using site = await namespace('life')
  await site.apply()
  await site.settled(3)

  await expectNoFailure(site, 3, async () => site.apply({ image: 'notes:2' }))
  for (const pod of site.pods()) expect((await site.notesOf(pod))[0]).toHaveProperty('pinned', 0)
  expect(
    site
      .allLogs()
      .match(/^applied .*/gm)
      ?.toSorted(),
  ).toEqual(['applied 001-notes.sql', 'applied 999-pinned.sql'])

  await expectRecovery(site, async () => site.run(`kubectl delete pod --force notes-${await site.leader()}`))
  await expectRecovery(site, async () => site.loseVolumes(await site.leader()))

  // No container has crashed: each has either shut down, or been killed by one of the two faults.
  expect(site.allLogs().match(/(?<=exited with )[1-9]\d*/g)).toEqual(['137', '137'])
})

test('one pod grows to three and to five, and shrinks again', async () => {
  const secret = newSecret()
  await using site = await namespace('growth', secret)
  await site.apply({ replicas: 1 })
  await site.settled(1)

  await expectNoFailure(site, 3, async () => site.apply({ replicas: 3 }))
  await expectNoFailure(site, 5, async () => site.apply({ replicas: 5 }))

  // Only shrinking needs a membership command. The other voters have a quorum, so the pod may stop first.
  await expectNoFailure(site, 3, async () => {
    for (const ordinal of [4, 3]) {
      await site.run(`kubectl scale statefulset/notes --replicas=${ordinal}`)
      await site.run(`kubectl wait pod/notes-${ordinal} --for=delete --timeout=200s`)
      const removal = ['replicate', 'remove', `notes-${ordinal}`, `--endpoints=notes-0.notes-peers.growth.svc:7100`]
      await synod(removal, { env: { SYNOD_SECRET: secret } }).succeeded()
    }
    await site.apply({ replicas: 3 })
  })

  expect(site.allLogs()).not.toMatch(/exited with [1-9]/)
})

test('pods are live while they wait for a member, and the secret can be rotated', async () => {
  const old = newSecret()
  const next = newSecret()
  await using site = await namespace('rotation', old)

  await site.apply({ replicas: 2, members: 3 })
  await site.logs('notes-0', /waits to join: .*notes-2 has not answered/)
  await site.logs('notes-1', /waits to join: .*notes-2 has not answered/)
  for (const pod of site.pods()) {
    expect(await site.probe(pod, 'livenessProbe')).toBe(200)
    expect(await site.probe(pod, 'readinessProbe')).toBe(503)
  }

  await site.apply()
  await site.settled(3)

  for (const secrets of [`${next},${old}`, next]) {
    await site.setSecret(secrets)
    await expectNoFailure(site, 3, async () => site.run('kubectl rollout restart statefulset/notes'))
  }
})

// There is no Docker engine here, so Compose only reads the file.
test('Compose accepts its file, whose replicas differ only in their name, volume and published port', async () => {
  const args = [`--file=${join(exampleFolder, 'compose.yaml')}`, '--env-file=/dev/null', 'config', '--format=json']
  const withSecret = new Running(installed('docker-compose'), args, { env: { SYNOD_SECRET: newSecret() } })
  const withoutSecret = new Running(installed('docker-compose'), args)

  const { services } = JSON.parse(await withSecret.succeeded()) as { services: Record<string, object> }
  const common = { ...services['a'], volumes: expect.anything(), ports: expect.anything() }

  expect(services).toEqual(Object.fromEntries(['a', 'b', 'c'].map((hostname) => [hostname, { ...common, hostname }])))
  expect(await withoutSecret.ended()).toMatchObject({ code: 1, stderr: expect.stringContaining('openssl rand') })
})
