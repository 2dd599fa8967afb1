import { expect, test } from 'vitest'
import { startCheckpointingNode } from '../../fixtures/leases/checkpointing-node.ts'

// Goal: leases expire despite leader changes, and never early.
//
// Only the leader counts leases down, in a component called the lessor. So that its successor can continue the count,
// it writes _checkpoints_ to the log: readings of its clock. A new leader subtracts the time for which a lease has been
// idle, and adds a grace period of 2 seconds, but never goes above the TTL. For example, if the checkpoints show that a
// lease of 10 seconds has been idle for 5, the new leader gives it 10 - 5 + 2 = 7 seconds.
//
// Method: `changeLeader` replaces the lessor by one that has only the replicated store. `wait` advances the clock by
// milliseconds and ticks the lessor. `lessor.remaining(1n)` returns the seconds left to the lease that `grant` creates.

test.each([1000, 4000])('a lease expires although the leader changes every %i ms', async (termMs) => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 8 })
  await node.renew()

  while (node.etcd.member.store.leases.count > 0 && node.now < 30_000) {
    await node.wait(termMs)
    await node.changeLeader()
  }

  expect(node.etcd.member.store.leases.count).toBe(0)
  // It has not expired before its TTL.
  expect(node.now).toBeGreaterThanOrEqual(8000)
})

test('a new leader continues from the checkpoint, and adds the grace period only once', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 10 })
  await node.wait(5500)

  // The first checkpoint after the grant was at 500 ms. From there on, the checkpoints show five idle seconds.
  const secondsLeftAtCheckpoint = 5
  const graceSeconds = 2
  for (let changes = 0; changes < 3; changes++) {
    await node.changeLeader()
    expect(node.lessor.remaining(1n)).toBe(secondsLeftAtCheckpoint + graceSeconds)
  }
})

test('the time without a leader does not count', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 10 })
  await node.wait(500)

  node.now += 3_600_000
  await node.changeLeader()

  expect(node.lessor.remaining(1n)).toBe(10)
})

test('a checkpoint says nothing about a lease that was granted after the leader read its clock', async () => {
  const node = await startCheckpointingNode()
  node.now = 9000
  await node.grant({ ttlSeconds: 10 })

  // A checkpoint arrives late. Its clock was read at time 0, and `grantedThrough: 0` says that no lease existed then.
  // If it counted for the new lease, the next checkpoint would make that lease seem idle for more than 9 seconds.
  const { term } = node.replica
  node.etcd.member.store.apply({
    type: 'leaseCheckpoint',
    term,
    time: 0,
    grantedThrough: 0,
    renewed: [],
    renewableUntil: 0,
  })
  await node.wait(500)
  await node.changeLeader()

  expect(node.lessor.remaining(1n)).toBe(10)
})

test('a leader change adds at most a minute to a long lease', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 3600 })
  await node.renew()
  await node.wait(500) // This tick writes the first checkpoint.
  await node.wait(1_800_000, { step: 60_000 })

  await node.changeLeader()

  // Half the TTL is really left. But after logging a renewal, a leader may renew the lease for another minute without
  // logging that. The new leader must assume that this has happened, so it adds that minute, and the grace period.
  expect(node.lessor.remaining(1n)).toBe(1800 + 60 + 2)
})

test('after a leader of an earlier release, every lease has its full TTL', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 10 })
  await node.wait(9000)

  // Such a leader takes over the leases with `leaseLead`, but writes no checkpoints. It may have renewed the lease.
  node.replica.term++
  node.etcd.member.store.apply({ type: 'leaseLead', term: node.replica.term })
  await node.changeLeader()

  expect(node.lessor.remaining(1n)).toBe(10)
})
