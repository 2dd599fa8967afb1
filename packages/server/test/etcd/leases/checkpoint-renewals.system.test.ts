import { expect, test, vi } from 'vitest'
import {
  applyProposals,
  startCheckpointingNode,
  type CheckpointingNode,
} from '../../fixtures/leases/checkpointing-node.ts'
import { noLeader } from '../../fixtures/one-node.ts'

// Goal: the next leader honors every renewal that was acknowledged.
//
// The leader logs _checkpoints_, each with a reading of its clock and a list of renewed leases. Its successor takes the
// time for which a lease seems idle off the TTL. Suppose that checkpoints with the readings 0 s and 9 s do not list a
// lease. It then seems idle for 9 s, even if the leader has renewed it just now. So there are two rules:
//
// 1. If the checkpoints so far make a lease seem idle, its renewal waits until a checkpoint lists it.
// 2. Otherwise the renewal is acknowledged at once, and no checkpoint may advance the clock without listing it.
//
// Method: one node plays a succession of leaders. Its _lessor_ is the part that renews and expires leases.
//
// - `changeLeader` replaces the lessor by one that has only the replicated store.
// - `grant` creates leases with the IDs from 1 to `count`, so a single lease has the ID `1n`.
// - `wait` advances the clock by milliseconds, and ticks the lessor after each `step`.
// - `renew` returns the number of acknowledged renewals, and `remaining` the seconds that a lease has left.
// - `renewHere` returns the TTL, or undefined if the renewal must wait.
// - While `replica.failure` is set, proposals fail.

/** Lets a minute of the term pass. Early in a term, the leader would write a checkpoint at almost every tick. */
async function ageTerm(node: CheckpointingNode): Promise<void> {
  await node.wait(60_000, { step: 60_000 })
}

test('the next leader honors a renewal that was acknowledged after a checkpoint', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 10 })
  await node.wait(9000)

  expect(await node.renew()).toBe(1)
  await node.changeLeader()

  expect(node.lessor.remaining(1n)).toBe(10)
})

test("a renewal is recorded once in each leader's term, also if it comes through another member", async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 10 })
  await node.renew()
  await node.changeLeader()
  await node.wait(9000)

  // A follower passes a renewal on through the log, as a numbered question. `told` receives the leader's response.
  const question = 77n
  const told = vi.spyOn(node.lessor, 'told')
  node.propose({ type: 'leaseRenew', id: 1n, question })
  // The question, a checkpoint and the response follow one another in the log.
  await applyProposals()
  await applyProposals()
  expect(told.mock.calls).toEqual([[question, 10]])

  await node.changeLeader()
  expect(node.lessor.remaining(1n)).toBe(10)
})

test('a renewal that cannot be recorded is not acknowledged', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 10 })
  await node.wait(5000)

  node.replica.failure = noLeader
  expect(await node.renew()).toBe(0)

  node.replica.failure = undefined
  expect(await node.renew()).toBe(1)
})

/**
 * Grants leases with a TTL of 100, and renews them 8 seconds after the first checkpoint. The renewals are acknowledged,
 * but no checkpoint lists them yet. The next checkpoint is due 2 seconds later, after a tenth of the TTL.
 */
async function renewBetweenCheckpoints({ count = 1 } = {}): Promise<CheckpointingNode> {
  const node = await startCheckpointingNode()
  await ageTerm(node)
  await node.grant({ ttlSeconds: 100, count })
  await node.wait(500) // This tick writes the first checkpoint.
  await node.wait(8000, { step: 8000 })
  for (let id = 1n; id <= count; id++) expect(node.lessor.renewHere(id)).toBe(100)
  return node
}

test('a renewal that is acknowledged before its record is listed in the next checkpoint', async () => {
  const node = await renewBetweenCheckpoints()

  await node.wait(2000, { step: 2000 })
  await node.changeLeader()

  expect(node.lessor.remaining(1n)).toBe(100)
})

test('an acknowledged renewal outlasts a checkpoint that fails', async () => {
  const node = await renewBetweenCheckpoints()

  node.replica.failure = noLeader
  await node.wait(500)
  node.replica.failure = undefined
  await node.wait(2000, { step: 2000 })
  await node.changeLeader()

  expect(node.lessor.remaining(1n)).toBe(100)
})

test('a checkpoint that cannot list every renewal does not advance the clock', async () => {
  // One renewal more than a checkpoint can list.
  const node = await renewBetweenCheckpoints({ count: 10_001 })

  // The leader needs two checkpoints, and is lost after the first. Had that one advanced the lease clock, the lease
  // that it does not list would seem to have been idle for 10 seconds.
  node.now += 2000
  node.lessor.tick()
  // The tick has proposed the first checkpoint. Drop all later proposals.
  vi.spyOn(node.etcd.member, 'submit').mockImplementation(() => {})
  await applyProposals()
  await node.changeLeader()

  expect(node.lessor.remaining(10_001n)).toBe(100)
})

test('the renewal of a new lease waits after two checkpoints that may still be applied', async () => {
  const node = await startCheckpointingNode()
  await node.grant({ ttlSeconds: 100 })

  // Two checkpoints fail, but the leader cannot rule out that they are applied later. The lease would then seem idle
  // from the first reading to the second, so a renewal must be listed in a checkpoint before it is acknowledged.
  node.replica.failure = noLeader
  await node.wait(20_000, { step: 10_000 })

  expect(node.lessor.renewHere(1n)).toBeUndefined()
})
