import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  expectStoredKeyAt,
  longWait,
  startCluster,
  waitingToJoin,
  waitUntilSettled,
} from '../fixtures/packaging/pod-cluster.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'
import { StatefulSet } from '../fixtures/stateful-set.ts'

// @module-tag slow
// Its quicker twin is disaster-recovery/survivor.system.test.ts.

// Goal: pods that have lost their data or their quorum form a new cluster only when an operator asks for it. Method:
// `synod kubernetes start` in local processes. `StatefulSet` stands in for Kubernetes, and numbers its pods from 0.
// `startCluster` starts pods and stores one key, and `waitUntilSettled` returns their member IDs once all are voters.
// `said(pattern)` waits until a pod has logged that.
//
// `set.record` is the ConfigMap in which the pods note that their cluster exists: first a claim to start it, and later
// its ID, under `cluster`. A test that replaces the record gives it a new `resourceVersion`, as Kubernetes would.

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

test('kubernetes restore changes nothing if the file is not a snapshot', async () => {
  await using set = await new StatefulSet().listen()

  const notASnapshot = import.meta.filename
  // The arguments of pod 0 begin with the two words `kubernetes start`.
  const podFlags = set.args(0).slice(2)
  const { code, stderr } = await runCommandInProcess(['kubernetes', 'restore', notASnapshot, ...podFlags])

  expect(code).toBe(1)
  expect(stderr).toMatch(/nothing was changed: .*pods-recovery\.system\.test\.ts/)
  expect(set.record.data).toEqual({})
})

test('a backup is restored into a waiting pod, and its cluster is recorded', async () => {
  await using set = await startCluster(1)
  // The file must be outside the volume that is lost.
  const backup = join(set.directory(0), '../../backup.db')
  expect(await set.ask(0, 'snapshot', 'save', backup)).toMatchObject({ code: 0 })

  await set.loseVolume(0)
  await set.start(0).said(waitingToJoin)

  const member = ['--name=synod-0', `--initial-advertise-peer-urls=${set.url('peer', 0)}`]
  const restored = await runCommandInProcess(['snapshot', 'restore', backup, ...member, '--data-dir', set.directory(0)])
  expect(restored).toMatchObject({ code: 0 })
  await expectStoredKeyAt(set, 0)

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
  const after = await waitUntilSettled(set)
  expect(after.filter((id) => before.includes(id))).toEqual([])
  await expectStoredKeyAt(set, 2)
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
