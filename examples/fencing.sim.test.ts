import { setTimeout as sleep } from 'node:timers/promises'
import { simulateCluster, type World } from 'synod/server/testing'
import { expect, test } from 'vitest'
import { Account, runWorker } from './fencing.ts'

// Two workers take a lock before they add to one account. A worker that is paused may lose the lock without noticing,
// so only a fencing token keeps its late write from overwriting a deposit.

/**
 * With this seed, a pause loses a deposit. After a change to Synod, the search may need a later seed, which it prints.
 */
const firstSeed = 9

/** Runs two workers for 10 simulated seconds, and checks that each deposit has added 1 to the balance. */
async function deposit(world: World, { usesToken }: { usesToken: boolean }): Promise<void> {
  const account = new Account()
  for (const name of ['worker-1', 'worker-2'])
    void world.process(name, async () => runWorker(world.connect(), account, usesToken))

  await sleep(10_000)
  await world.heal()
  await sleep(5000)

  expect(account.balance, 'a deposit was lost').toBe(account.deposits)
  expect(account.deposits).toBeGreaterThan(0)
}

test('without faults, workers that ignore the fencing token seem correct', async () => {
  const run = simulateCluster({ members: 1, seeds: 1, faults: [] }, async (world) =>
    deposit(world, { usesToken: false }),
  )
  await expect(run).resolves.toMatchObject({ faults: 0 })
})

test('with pauses, workers that ignore the fencing token lose a deposit', async () => {
  const run = simulateCluster({ members: 1, seed: firstSeed, seeds: 200, faults: ['pause'] }, async (world) =>
    deposit(world, { usesToken: false }),
  )
  // The error has the failed check, followed by the faults that led to it.
  await expect(run).rejects.toThrow(/a deposit was lost[^]*pause at worker/)
})

test('workers that send the fencing token lose nothing', async () => {
  const run = simulateCluster({ members: 1, seed: firstSeed, seeds: 2, faults: ['pause'] }, async (world) =>
    deposit(world, { usesToken: true }),
  )
  await expect(run).resolves.toMatchObject({ seeds: 2 })
})
