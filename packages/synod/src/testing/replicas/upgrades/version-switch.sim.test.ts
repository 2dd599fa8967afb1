import { expect, test } from 'vitest'
import {
  calm,
  definition,
  engines,
  expectAfterHealing,
  onlyV1,
  v0,
  v1,
  type Log,
} from '../../../../test/fixtures/replicate/item-versions.ts'
import { runsWithFaults } from '../../../../test/fixtures/replicate/runs-with-faults.ts'
import { Rejected, Unknown } from '../../../core/index.ts'
import { versioned } from '../../../machine/plain/versioned.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// All members switch versions at one log index, and only once all voters can.
//
// A command is a number, called an item. `v0` keeps a list of items. `v1` migrates that list to the field `migrated`,
// and appends later items to `added`. Each replies with its own name. `onlyV1` is `v1` without the code of `v0`.
//
// `replicas.deploy(member, code)` kills a member and starts it with that code, by default the option `machine`.
// `upgrade()` deploys `machine` on all members, and waits for the switch.

test.each(Object.values(runsWithFaults))(
  'a rolling upgrade under faults applies each command once, by one version: $engine',
  async (setting) => {
    await simulateReplicas({ machine: v1, upgradeFrom: v0, ...setting }, async (replicas) => {
      // For each item: "v0", "v1" or "rejected". An item whose outcome is unknown is left out.
      const results = new Map<number, string>()
      const propose = async (item: number): Promise<void> => {
        try {
          results.set(item, await replicas.replica().propose(item))
        } catch (error) {
          if (error instanceof Rejected) results.set(item, 'rejected')
          else if (!(error instanceof Unknown)) throw error
        }
      }

      // A client keeps proposing during the upgrade, and sends five more items after it.
      let isUpgraded = false
      const client = async (): Promise<void> => {
        let itemsSinceUpgrade = 0
        for (let item = 0; itemsSinceUpgrade <= 5; item++) {
          await propose(item)
          // The first item that is counted is the one during which the upgrade has finished.
          if (isUpgraded) itemsSinceUpgrade++
          await replicas.sleep(replicas.choose(100))
        }
      }

      const upgrade = async (): Promise<void> => {
        await replicas.upgrade()
        isUpgraded = true
      }

      await Promise.all([client(), upgrade()])
      await replicas.heal()

      // Each item is in the state at most once, and was applied by the version that its result names.
      const log = (await replicas.replica().read()) as Log
      const added = log.added.map(({ item }) => item)
      expect(new Set([...log.migrated, ...added]).size).toBe(log.migrated.length + added.length)
      const appliedBy = (item: number): string => {
        if (log.migrated.includes(item)) return 'v0'
        return added.includes(item) ? 'v1' : 'rejected'
      }
      for (const [item, result] of results) expect(appliedBy(item)).toBe(result)

      // `v1` stores the time (`at`) and a random number (`drawn`) with each item. Time never goes back, and no random
      // number repeats.
      const times = log.added.map(({ at }) => at)
      expect(times).toEqual(times.toSorted((a, b) => a - b))
      expect(new Set(log.added.map(({ drawn }) => drawn)).size).toBe(added.length)
      await expectAfterHealing(replicas, { version: 1, state: log })
    })
  },
)

test('the cluster runs the old version while one voter lacks the new one, even if that voter is down', async () => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.sleep(500)

    for (const member of ['a', 'b']) replicas.deploy(member)
    await replicas.sleep(1500)
    replicas.crash('c')
    await replicas.sleep(1500)
    expect(await replicas.replica('a').propose(2)).toBe('v0')

    // Until the switch, the deployment can be rolled back.
    replicas.deploy('a', v0)
    await expectAfterHealing(replicas, { version: 0, state: [1, 2] })
  })
})

test.each([...engines, { members: ['a'] }])('a new cluster starts at the newest version: %j', async (setting) => {
  for (const machine of [v1, onlyV1])
    await simulateReplicas({ machine, ...setting, ...calm }, async (replicas) => {
      expect(await replicas.replica('a').read()).toEqual(definition.initial())
      expect(await replicas.replica('a').propose(1)).toBe('v1')
      await expectAfterHealing(replicas, { version: 1, state: { added: [{ item: 1 }] } })
    })
})

test('versions can be skipped, and each migration runs', async () => {
  const v2 = versioned({
    version: 2,
    previous: v1,
    initial: () => 0,
    migrate: (log) => ('migrated' in log ? log.migrated.length : -1),
    apply: (count, item: number) => count + item,
  })

  await simulateReplicas({ machine: v2, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(7)
    await replicas.upgrade()
    // The two migrations have turned [7] into its number of items, 1.
    expect(await replicas.replica().propose(7)).toBe(8)
  })
})
