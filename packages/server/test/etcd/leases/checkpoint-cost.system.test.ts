import { expect, test, vi } from 'vitest'
import {
  startBeforeUpgrade,
  startCheckpointingNode,
  type CheckpointingNode,
} from '../../fixtures/leases/checkpointing-node.ts'

// Goal: lease checkpoints cost few log entries, and delay few renewals.
//
// Only the leader's `lessor` counts leases down. A checkpoint is a log entry that tells later leaders how much time has
// passed, and lists the leases that were renewed. For the next minute, a listed lease can be renewed without a write.
//
// Method: `wait` advances a fake clock by milliseconds, and ticks the lessor after every `step`. `replica.index` counts
// the log entries. `grant` and `renew` act on the leases 1 to `count`, and `renew` returns how many were acknowledged.
// A renewal first tries `lessor.renewHere`, which returns the TTL if no write is needed. Otherwise it goes to
// `lessor.ask`, which waits for the log.

/**
 * Lets a minute of the term pass. The interval between checkpoints is at most a third of the term's age, so a new
 * leader would write one at almost every tick.
 */
async function ageTerm(node: CheckpointingNode): Promise<void> {
  await node.wait(60_000, { step: 60_000 })
}

test('the first renewals of new leases do not wait for the log', async () => {
  const node = await startCheckpointingNode()
  await ageTerm(node)
  await node.grant({ ttlSeconds: 600, count: 5 })

  for (let id = 1n; id <= 5n; id++) {
    expect(node.lessor.renewHere(id)).toBe(600)
    await node.wait(1000)
  }
})

test('an idle cluster writes nothing without leases, and little for a long one', async () => {
  const node = await startCheckpointingNode()

  const before = node.replica.index
  await node.wait(600_000, { step: 10_000 })
  expect(node.replica.index).toBe(before)

  await node.grant({ ttlSeconds: 3600 })
  await node.wait(600_000, { step: 10_000 })
  // The grant, and at most one checkpoint in each of the 10 minutes.
  expect(node.replica.index - before).toBeLessThanOrEqual(1 + 10)
})

test('leases that are renewed all the time cost two entries a minute, and no renewal waits', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 30, count: 200 })
  const before = node.replica.index
  const ask = vi.spyOn(node.lessor, 'ask')

  expect(await node.renew({ count: 200 })).toBe(200)
  while (node.now < 180_000) {
    await node.wait(10_000, { step: 5000 })
    expect(await node.renew({ count: 200 })).toBe(200)
  }

  expect(ask).not.toHaveBeenCalled()
  // A checkpoint lists the leases again once half of their minute is over. That makes two entries in each of the three
  // minutes, and one is to spare.
  expect(node.replica.index - before).toBeLessThanOrEqual(1 + 2 * 3)
})

test('no checkpoint is written below cluster level 2', async () => {
  const node = await startBeforeUpgrade()
  const submit = vi.spyOn(node.replica, 'submit')
  await node.grant({ ttlSeconds: 10 })
  await node.wait(5000)

  // The grant is the only write.
  expect(await node.renew()).toBe(1)
  expect(submit).toHaveBeenCalledTimes(1)
})
