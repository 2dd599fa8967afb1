import { expect, test } from 'vitest'
import { serveAtLevel2 } from '../../../../verify/old-level.ts'
import { reservedVersion } from '../../src/machine/index.ts'
import { levelFeatures } from '../../src/replicate/upgrade/level-support.ts'
import { replicaOf } from '../../src/replicate/replicated.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import type { SimulatedReplicas } from '../../src/testing/replicas/simulated-replicas.ts'
import { counter } from '../fixtures/replicate/local-cluster.ts'

// Under PBFT, one member's metadata can make all members skip a raise of the cluster level.
//
// Goal: that member cannot stop a cluster that has level 3, and one that is below it names the member.
// Method: in a simulated cluster, member d publishes such metadata, and crashes. pbft-members.system.test.ts
// replaces such a member.

type Replicas = SimulatedReplicas<number, number, number>

const correct = ['a', 'b', 'c']
const members = [...correct, 'd']
const calm = { machine: counter, seed: 1, disturbances: false, engine: 'pbft', members } as const

async function publishAndCrash(replicas: Replicas, features: string[]): Promise<void> {
  const { local, parts } = replicaOf(replicas.replica('d'))
  local.enter(() => local.publish({ ...parts.description, features }))
  await replicas.sleep(1000)
  replicas.crash('d')
}

function restartCorrectMembers(replicas: Replicas): void {
  for (const member of correct) replicas.crash(member)
  for (const member of correct) replicas.start(member)
}

test.each([
  ['the newest level without its version', [...levelFeatures(4), 'versions:0']],
  ['the newest level only as a held one', ['level:0', 'held-level:4', `versions:0,${reservedVersion}`]],
])('a cluster at level 3 serves although a faulty member publishes %s', async (_, features) => {
  const holding = new Set(members)
  await simulateReplicas({ ...calm, holding }, async (replicas) => {
    await replicas.replica('a').read((total) => total)
    await publishAndCrash(replicas, features)

    holding.clear()
    restartCorrectMembers(replicas)
    await replicas.sleep(2000)

    expect(await replicas.replica('a').propose(1)).toBe(1)
  })
})

test.each([
  ['a lower level', ['level:2', `versions:0,${reservedVersion}`]],
  ['the newest level without its version', [...levelFeatures(4), 'versions:0']],
])('an old cluster names a lost member that has published %s', async (_, features) => {
  const oldRelease = serveAtLevel2()
  await simulateReplicas(calm, async (replicas) => {
    await replicas.replica('a').propose(1)
    await publishAndCrash(replicas, features)

    oldRelease.mockRestore()
    restartCorrectMembers(replicas)
    await expect(replicas.replica('a').propose(1)).rejects.toThrow('which d must support: upgrade or remove')
  })
})
