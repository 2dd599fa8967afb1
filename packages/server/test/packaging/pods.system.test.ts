import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { exitCodes } from '../../src/base/exit.ts'
import { expectStoredKeyAt, startCluster, waitingToJoin, waitUntilSettled } from '../fixtures/packaging/pod-cluster.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'
import { StatefulSet } from '../fixtures/stateful-set.ts'

// Goal: pods join and leave without member commands, and never return without their data under an old ID. Method:
// `synod kubernetes start` in local processes. `StatefulSet` stands in for Kubernetes, and numbers its pods from 0.
//
// `startCluster` starts pods and stores one key. `waitUntilSettled` waits until the pods are exactly the voters, and
// returns their member IDs. `said(pattern)` waits until a pod has logged that.

test('a first installation with pending pods starts when the replicas are reduced', async () => {
  await using set = await new StatefulSet().listen()
  set.replicas = 3
  await set.start(0).said(/needs 2 of its 3 pods/)

  set.replicas = 1
  expect(await waitUntilSettled(set)).toHaveLength(1)
})

// These tests share one cluster, and each begins by scaling it to three pods.
describe('a cluster of three pods', () => {
  let set: StatefulSet
  beforeAll(async () => {
    set = await startCluster(3)
  })
  afterAll(async () => set[Symbol.asyncDispose]())

  test('a pod that has lost its volume joins under a new ID, but not without a quorum', async () => {
    await set.scale(3)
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
    await expectStoredKeyAt(set, 0)
  })

  test('scaling from 3 to 1 keeps the quorum, and scaling up replaces the old volumes', async () => {
    await set.scale(3)
    const before = await waitUntilSettled(set)

    await set.scale(1)
    await waitUntilSettled(set)
    await set.scale(3)
    const after = await waitUntilSettled(set)

    // Only pod 0 has kept its ID.
    expect(after.filter((id) => before.includes(id))).toEqual([before[0]])
    await expectStoredKeyAt(set, 2)
  })

  test('scaling to 0 keeps all members, and a pod that was killed is removed after a scale-down', async () => {
    await set.scale(3)
    const before = await waitUntilSettled(set)

    await set.scale(0)
    await set.scale(3)
    expect(await waitUntilSettled(set)).toEqual(before)

    await set.stop(2, 'SIGKILL')
    await set.scale(2)
    expect(await waitUntilSettled(set)).toEqual(before.slice(0, 2))
  })
})

test.each([
  { flag: '--name=synod', message: /--name synod: expected the name of a StatefulSet's pod/ },
  { flag: '--pod-peer-url=http://127.0.0.1:1', message: /--pod-peer-url .* with \{n\}/ },
  { flag: '--pod-client-url=127.0.0.1:1{n}', message: /--pod-client-url .* expected http:/ },
  { flag: '--engine=pbft', message: /--engine pbft: pods cannot change its membership/ },
  { flag: '--initial-cluster-state=new', message: /unknown option/ },
  { flag: '--force-new-cluster', message: /unknown option/ },
])('a pod refuses $flag', async ({ flag, message }) => {
  await using set = await new StatefulSet().listen()
  // `args(0)` is the command line with which pod 0 would start.
  const { code, stderr } = await runCommandInProcess([...set.args(0), flag])

  expect(code).toBe(exitCodes.usage)
  expect(stderr).toMatch(message)
})
