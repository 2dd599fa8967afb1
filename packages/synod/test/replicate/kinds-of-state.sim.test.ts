import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../src/api/index.ts'
import { simulateReplicas, type SimulatedReplicas } from '../../src/api/simulate-replicas.ts'
import { numbersInDatabase, numbersInTables, type Kind } from '../fixtures/replicate/number-stores.ts'

// Goal: states that change in place keep rejections, and survive migrations that throw, as an immutable state does.
// Method: each kind stores the numbers that it is given, and throws only after it has changed its state. `kind.first`
// makes version 1 of its machine, which rejects numbers above a limit. `kind.second` makes version 2, which adds 1,000
// to every number, including those that it migrates.
//
// In `simulateReplicas`, the members start with the code `upgradeFrom`. `deploy(member)` kills one member, and restarts
// it with the code `machine`, or with the code that is given. `upgrade()` deploys `machine` on all members. `heal()`
// ends all faults, and waits until the members have the same state.

const kinds: readonly Kind<unknown>[] = [numbersInTables, numbersInDatabase]
/** One seed, without random faults. */
const calm = { seeds: 1, disturbances: false }

/** Checks that every member stores exactly these numbers. */
async function expectNumbers(
  kind: Kind<unknown>,
  replicas: SimulatedReplicas<unknown, number, unknown>,
  expected: readonly number[],
): Promise<void> {
  for (const member of replicas.members)
    expect(await replicas.replica(member).read((state) => kind.numbers(state))).toEqual(expected)
}

test.each(kinds)('a rejected command stays rejected after a kill and a fix: $name', async (kind) => {
  const options = { machine: kind.first({ limit: 50 }), upgradeFrom: kind.first({ limit: 10 }), ...calm }
  await simulateReplicas(options, async (replicas) => {
    await replicas.replica().propose(1)
    await expect(replicas.replica().propose(30)).rejects.toBeInstanceOf(Rejected)

    // The new code would accept 30, but the replay must not revive it.
    await replicas.heal()
    for (const member of replicas.members) replicas.deploy(member)
    await replicas.replica().propose(40)

    await expectNumbers(kind, replicas, [1, 40])
  })
})

for (const kind of kinds) {
  test(`a migration that throws changes nothing, and its fix runs once: ${kind.name}`, async () => {
    const options = { machine: kind.second({ isBroken: true }), upgradeFrom: kind.first({ limit: 50 }), ...calm }
    await simulateReplicas(options, async (replicas) => {
      await replicas.replica().propose(1)

      await expect(replicas.upgrade()).rejects.toThrow('the migration to version 2 has failed')
      await replicas.replica().propose(2)
      await expectNumbers(kind, replicas, [1, 2])

      for (const member of replicas.members) replicas.deploy(member, kind.second({ isBroken: false }))
      // Give the cluster time to notice the new code, and to migrate.
      await replicas.sleep(4000)
      await expectNumbers(kind, replicas, [1001, 1002])
    })
  })
}

test('collections are upgraded under faults, and each acknowledged command is migrated once', async () => {
  await simulateReplicas(
    {
      machine: numbersInTables.second({ isBroken: false }),
      upgradeFrom: numbersInTables.first({ limit: 999 }),
      seeds: 1,
    },
    async (replicas) => {
      const acknowledged: number[] = []
      const client = async (): Promise<void> => {
        for (let number = 0; number < 40; number++) {
          try {
            await replicas.replica().propose(number)
            acknowledged.push(number + 1000)
          } catch (error) {
            if (!(error instanceof Rejected || error instanceof Unknown)) throw error
          }
          await replicas.sleep(replicas.choose(150))
        }
      }

      await Promise.all([client(), replicas.upgrade()])
      await replicas.heal()

      const numbers = await replicas.replica().read((state) => numbersInTables.numbers(state))
      expect(numbers).toEqual(expect.arrayContaining(acknowledged))
      await expectNumbers(numbersInTables, replicas, numbers)
    },
  )
})
