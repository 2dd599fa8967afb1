import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { askHttp } from '../fixtures/ask-http.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { freePorts } from '../fixtures/ports.ts'
import { run, runHere, synod, temporaryFolder } from '../fixtures/processes.ts'
import { StatefulSet } from '../fixtures/stateful-set.ts'

// Goal: pods join and leave without member commands, never form a second cluster, and never return without their data
// under an old ID. Method: `synod kubernetes start` in local processes, which are stopped, killed and wiped.
// `StatefulSet` stands in for Kubernetes, and numbers its pods from 0. Its `record` is the ConfigMap in which the pods
// note that their cluster exists: first a claim to start it, and later its ID, under `cluster`. A test that replaces
// the record gives it a new `resourceVersion`, as Kubernetes would. `said(pattern)` waits until a pod has logged that.

type Fields = Readonly<Record<string, unknown>>

const longWait = { timeout: 80_000, interval: 100 }

/** Calls the JSON gateway. A pod that does not listen yet gives an empty response. */
async function call(set: StatefulSet, ordinal: number, path: string, request: object): Promise<Fields> {
  const port = Number(new URL(set.url('client', ordinal)).port)
  const { text } = await askHttp(port, 'POST', `/v3/${path}`, JSON.stringify(request)).catch(() => ({ text: '{}' }))
  return JSON.parse(text) as Fields
}

/** Waits until each pod serves and the members are exactly the pods, all voters. Returns their IDs by ordinal. */
async function waitUntilSettled(set: StatefulSet): Promise<string[]> {
  const ordinals = Array.from({ length: set.replicas }, (_, ordinal) => ordinal)
  let members: { ID: string; name?: string; isLearner?: boolean }[] = []
  for (const ordinal of ordinals) {
    const voters = async (): Promise<unknown> => {
      const response = await call(set, ordinal, 'cluster/member/list', { linearizable: true })
      const listed = (response['members'] ?? []) as typeof members
      members = listed.toSorted((a, b) => String(a.name).localeCompare(String(b.name)))
      return members.map(({ name, isLearner = false }) => (isLearner ? 'learner' : name))
    }
    await expect.poll(voters, longWait).toEqual(ordinals.map((pod) => `synod-${pod}`))
  }

  return members.map(({ ID }) => ID)
}

const storedEntry = { key: btoa('key'), value: btoa('kept') }

/** Starts this many pods, and stores one key. */
async function startCluster(replicas: number): Promise<StatefulSet> {
  const set = await new StatefulSet().listen()
  try {
    await set.scale(replicas)
    await waitUntilSettled(set)
    await expect.poll(async () => call(set, 0, 'kv/put', storedEntry), longWait).toHaveProperty('header')
    return set
  } catch (error) {
    await set[Symbol.asyncDispose]()
    throw error
  }
}

async function expectData(set: StatefulSet, ordinal: number): Promise<void> {
  await expect
    .poll(async () => call(set, ordinal, 'kv/range', { key: storedEntry.key }), longWait)
    .toMatchObject({ kvs: [storedEntry] })
}

const waitingToJoin = /waiting to join: no other pod has confirmed a quorum/

test('the only pod does not form a second cluster after it has lost its volume', async () => {
  await using set = await startCluster(1)
  await set.loseVolume(0)
  // The pod may be lost before it has recorded the cluster's ID, so leave only its earlier claim to start the cluster.
  const { cluster: _, ...claims } = set.record.data
  set.record = { metadata: { resourceVersion: 100 }, data: claims }

  await set.start(0).said(waitingToJoin)
  expect(existsSync(join(set.directory(0), 'identity'))).toBe(false)
  expect(await set.stop(0)).toMatchObject({ code: 0 })
})

test('a first installation with pending pods starts when the replicas are reduced', async () => {
  await using set = await new StatefulSet().listen()
  set.replicas = 3
  await set.start(0).said(/needs 2 of its 3 pods/)

  set.replicas = 1
  expect(await waitUntilSettled(set)).toHaveLength(1)
})

test('kubernetes restore changes nothing if the file is not a snapshot', async () => {
  await using set = await new StatefulSet().listen()

  const notASnapshot = import.meta.filename
  // The arguments of pod 0 begin with the two words `kubernetes start`.
  const podFlags = set.args(0).slice(2)
  const { code, stderr } = await runHere(['kubernetes', 'restore', notASnapshot, ...podFlags])

  expect([code, stderr, set.record.data]).toEqual([
    1,
    expect.stringMatching(/nothing was changed: .*pods\.system\.test\.ts/),
    {},
  ])
})

test('a pod that has lost its volume joins under a new ID, but not without a quorum', async () => {
  await using set = await startCluster(3)
  const [first, second, third] = await waitUntilSettled(set)

  await set.loseVolume(0)
  await set.stop(1, 'SIGKILL')
  await set.start(0).said(waitingToJoin)

  // A pod with data needs no API server.
  set.isApiDown = true
  await set.start(1).said(/serves clients/)
  set.isApiDown = false

  const [replaced, ...others] = await waitUntilSettled(set)
  expect(replaced).not.toBe(first)
  expect(others).toEqual([second, third])
  await expectData(set, 0)
})

test('scaling from 3 to 1 keeps the quorum, and scaling up replaces the old volumes', async () => {
  await using set = await startCluster(3)
  const before = await waitUntilSettled(set)

  await set.scale(1)
  await waitUntilSettled(set)
  await set.scale(3)
  const after = await waitUntilSettled(set)

  expect(after.filter((id) => before.includes(id))).toEqual([before[0]])
  await expectData(set, 2)
})

test('scaling to 0 keeps all members, and a pod that was killed is removed after a scale-down', async () => {
  await using set = await startCluster(3)
  const before = await waitUntilSettled(set)

  await set.scale(0)
  await set.scale(3)
  expect(await waitUntilSettled(set)).toEqual(before)

  await set.stop(2, 'SIGKILL')
  await set.scale(2)
  expect(await waitUntilSettled(set)).toEqual(before.slice(0, 2))
})

test('a backup is restored into a waiting pod, and its cluster is recorded', async () => {
  await using set = await startCluster(1)
  const backup = join(set.directory(0), '../../backup.db')
  expect(await set.ask(0, 'snapshot', 'save', backup)).toMatchObject({ code: 0 })

  await set.loseVolume(0)
  await set.start(0).said(waitingToJoin)

  const member = ['--name=synod-0', `--initial-advertise-peer-urls=${set.url('peer', 0)}`]
  const restored = await run(['snapshot', 'restore', backup, ...member, '--data-dir', set.directory(0)])
  expect(restored).toMatchObject({ code: 0 })
  await expectData(set, 0)

  // The pod writes the record again if it is lost.
  set.record = { metadata: { resourceVersion: 100 }, data: {} }
  await expect.poll(() => Object.keys(set.record.data), longWait).toEqual(['cluster'])
})

test('a new cluster is forced from one pod on request, but not beside a quorum', async () => {
  await using set = await startCluster(3)
  // The operator asks for a new cluster by creating this file in a pod's data directory.
  const request = join(set.directory(1), 'force-new-cluster')
  const before = await waitUntilSettled(set)

  // Beside a quorum, the request is ignored and removed.
  writeFileSync(request, '')
  await set.stop(1)
  await set.start(1).said(/request to force a new cluster is ignored/)
  expect(await waitUntilSettled(set)).toEqual(before)
  expect(existsSync(request)).toBe(false)

  // Now there is no quorum, so pod 1 forces a new cluster. Pod 2 returns with the old data, and must get a new ID too.
  await Promise.all([set.loseVolume(0), set.stop(2, 'SIGKILL')])
  writeFileSync(request, '')
  await set.stop(1, 'SIGKILL')
  for (const ordinal of [0, 1, 2]) set.start(ordinal)
  expect((await waitUntilSettled(set)).filter((id) => before.includes(id))).toEqual([])
  await expectData(set, 2)
  expect(existsSync(request)).toBe(false)

  // A number in the request raises the revision.
  await Promise.all([set.loseVolume(0), set.loseVolume(2)])
  writeFileSync(request, '1000\n')
  await set.stop(1, 'SIGKILL')
  await set.start(1).said(/The revision was raised to 10\d\d/)
})

test('data without an identity file is neither deleted nor used', async () => {
  await using set = await startCluster(1)
  await set.stop(0)
  rmSync(join(set.directory(0), 'identity'))
  const files = readdirSync(set.directory(0))

  await set.start(0).said(/waiting to join: .* no identity file/)
  expect(readdirSync(set.directory(0))).toEqual(files)
})

test.each([
  ['--name=synod', /--name synod: expected the name of a StatefulSet's pod/],
  ['--pod-peer-url=http://127.0.0.1:1', /--pod-peer-url .* with \{n\}/],
  ['--pod-client-url=127.0.0.1:1{n}', /--pod-client-url .* expected http:/],
  ['--engine=pbft', /--engine pbft: pods cannot change its membership/],
  ['--initial-cluster-state=new', /unknown option/],
  ['--force-new-cluster', /unknown option/],
])('a pod refuses %s', async (flag, message) => {
  await using set = await new StatefulSet().listen()
  const { code, stderr } = await runHere([...set.args(0), flag])
  expect([code, stderr]).toEqual([2, expect.stringMatching(message)])
})

test.each([
  [['{"app": {"app/": "all"}}', '--cert=root.crt'], /<json>: .* Expected/],
  [['{"root": {}}', '--cert=root.crt'], /root cannot be limited/],
  [['{}'], /--cert is required/],
])('kubernetes users refuses %j', async (args, message) => {
  const { code, stderr } = await runHere(['kubernetes', 'users', ...args])
  expect([code, stderr]).toEqual([2, expect.stringMatching(message)])
})

test('kubernetes users grants exactly the described permissions, and can be repeated', async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  const ca = join(folder.path, 'ca.crt')
  writeFileSync(ca, authority.pem)
  const pairOf = (name: string): ReturnType<typeof writePair> => writePair(folder.path, name, authority.issue({ name }))
  const url = `https://127.0.0.1:${await freePorts(1)}`
  const server = pairOf('server')
  const member = synod([
    'start',
    `--data-dir=${join(folder.path, 'data')}`,
    `--listen-client-urls=${url}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${await freePorts(1)}`,
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    `--trusted-ca-file=${ca}`,
    '--client-cert-auth',
  ])
  onTestFinished(async () => member.kill())
  await member.said(/serves clients/)

  const runAs = async (user: string, ...args: string[]): Promise<number | null> => {
    const { cert, key } = pairOf(user)
    const connection = [`--endpoints=${url}`, `--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`]
    return (await runHere([...args, ...connection, '--command-timeout=80s'])).code
  }
  /** Returns the exit codes of a put under `a/` and of one under `b/`: 0 if it was allowed, and 1 if it was denied. */
  const tryWrites = async (user: string): Promise<unknown> => [
    await runAs(user, 'put', 'a/key', 'value'),
    await runAs(user, 'put', 'b/key', 'value'),
  ]

  expect(await runAs('root', 'kubernetes', 'users', '{"app": {"a/": "write"}, "all": {"": "readwrite"}}')).toBe(0)
  expect([await tryWrites('app'), await tryWrites('all')]).toEqual([
    [0, 1],
    [0, 0],
  ])

  // A second description replaces the first.
  expect(await runAs('root', 'kubernetes', 'users', '{"app": {"b/": "write"}}')).toBe(0)
  expect([await tryWrites('app'), await tryWrites('all')]).toEqual([
    [1, 0],
    [1, 1],
  ])

  await member.kill()
})
