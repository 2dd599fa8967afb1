import { putOf } from 'synod/internal/store'
import { expect, test } from 'vitest'
import { applyProposals, startClockedNode } from '../../fixtures/leases/clocked-node.ts'
import { noLeader } from '../../fixtures/one-node.ts'

// Goal: the lessor, which tracks the leases' time on the leader, expires each lease on time and never early. Method:
// one member, whose lessor runs its periodic work only at `tickAt(milliseconds)`. The first tick of a test makes it
// take charge of the leases. While `replica.failure` is set, proposals fail.

test('a lease expires with its keys after its TTL, and not before', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5, key: 'a' })
  await node.grant(2n, { ttlSeconds: 60, key: 'b' })

  await node.tickAt(4999)
  expect(node.activeLeases()).toEqual([1n, 2n])

  await node.tickAt(5000)
  expect(node.activeLeases()).toEqual([2n])
  const keysLeft = [...node.etcd.member.store.keys.values()].filter((key) => key.exists)
  expect(keysLeft.map((key) => key.text)).toEqual(['b'])
})

test('leases are listed in order of expiry', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(30n, { ttlSeconds: 100 })
  await node.grant(10n, { ttlSeconds: 300 })
  await node.grant(20n, { ttlSeconds: 200 })

  expect(node.lessor.leases().map(({ id }) => id)).toEqual([30n, 20n, 10n])
})

test('only the leader expires leases', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.replica.leader = 'another'
  await node.tickAt(60_000)

  expect(node.activeLeases()).toEqual([1n])
})

test('a lease granted again under the same ID has its own timer', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.propose({ type: 'leaseRevoke', id: 1n })
  node.now = 4000
  await node.grant(1n, { ttlSeconds: 5 })

  await node.tickAt(8999)
  expect(node.activeLeases()).toEqual([1n])

  await node.tickAt(9000)
  expect(node.activeLeases()).toEqual([])
})

test('a failed expiry is proposed again', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.replica.failure = noLeader
  await node.tickAt(5000)
  node.replica.failure = undefined

  expect(node.activeLeases()).toEqual([1n])

  await node.tickAt(5500)
  expect(node.activeLeases()).toEqual([])
})

test('many leases expire in batches, with writes in between, and without waiting for further ticks', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  for (let id = 1n; id <= 2400n; id++) await node.grant(id, { ttlSeconds: 5 })

  node.now = 5000
  node.lessor.tick()
  const leasesAtWrite = await new Promise((resolve) => {
    const applied = (): void => resolve(node.activeLeases().length)
    node.etcd.member.submit(putOf(Uint8Array.of(1), new Uint8Array(0)), { applied, readable: applied, failed: applied })
  })
  for (let batch = 0; batch < 3; batch++) await applyProposals()

  // The write has waited for only one batch, which is 1,000 leases.
  expect(leasesAtWrite).toBe(1400)
  expect(node.activeLeases()).toHaveLength(0)
})
