import { expect, test } from 'vitest'
import { collections, table } from '../../../src/api/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { withoutFaults } from '../../fixtures/replicate/observed-counter.ts'

// A call that times out says why. `cluster.options('a', 'abc')` gives the options of a, in a cluster of a, b and c.

test('a new cluster says that it waits for an initial member', async () => {
  const cluster = await LocalCluster.create()
  const machine = collections({ seen: table<string, number>() }, () => undefined)
  const a = await cluster.start({ ...cluster.options('a', 'abc'), machine, timeout: 50 })

  await expect(a.propose(null)).rejects.toThrow('once all of its initial members (a, b, c) have connected')
})

test('a read without a quorum says why it has timed out', async () => {
  await simulateReplicas(withoutFaults, async (replicas) => {
    await replicas.replica('a').read()
    for (const name of ['b', 'c']) replicas.crash(name)

    await expect(replicas.replica('a').read()).rejects.toThrow('timed out: this member reaches no quorum')
  })
})
