import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@synod/client'
import { expect, test } from 'vitest'
import { simulateCluster } from '../../src/simulation/simulate-cluster.ts'

// A new member must catch up by itself, without waiting for its first client. Otherwise it has nothing to serve if the
// quorum is lost first. The cluster has the simulated members m1, m2 and m3, and no random faults.

test('a new member that has had no client serves serializable reads after the quorum is lost', async () => {
  await simulateCluster({ members: 3, seeds: 1, faults: [] }, async (world) => {
    // Write through m1 only, and give the write time to reach m3.
    const writer = connect(world.endpoints.slice(0, 1))
    await writer.put('key', 'value')
    await sleep(2000)

    // Cut off the other two, and wait until m3 has noticed that it has no leader.
    for (const name of ['m1', 'm2']) world.inject('partition', name)
    await sleep(5000)

    // The reader connects only to m3, the member that is left.
    const reader = connect(world.endpoints.slice(2))
    expect(await reader.get('key', { serializable: true })).toMatchObject({ value: 'value' })
  })
})
