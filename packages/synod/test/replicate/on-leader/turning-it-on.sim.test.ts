import { expect, test } from 'vitest'
import { overlay } from '../../../src/core/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import {
  createIdPool,
  withoutFaults,
  deployUnderLoad,
  salesInTables,
  type SalesReplicas,
} from '../../fixtures/replicate/sales-deployment.ts'

// The titles call `execution: 'leader'` "the option". These tests count a command's runs to see when the option takes
// effect. `deployUnderLoad` restarts each member in turn with other code, and fails unless all concurrent calls
// succeed.
//
// The default needs the cluster to have raised its "level", which says which of Synod's formats are in force. The members
// in `holding` start with `holdUpgrade`, which postpones that raise until they restart without it, or until
// `finalizeUpgrade()` is called.

/** Counts how often a command runs, for one call on a cluster that has settled. */
async function runsOfOneCall(replicas: SalesReplicas, counter: { runs: number }): Promise<number> {
  await replicas.sleep(1000)
  counter.runs = 0

  await replicas.replica('a').commands.sell({ item: 'tea' })
  await replicas.sleep(1000)
  return counter.runs
}

/** A machine that increments `counter.runs` whenever its command `sell` runs, on any member. */
function countingMachine(execution: 'leader' | 'all' | 'default', counter: { runs: number }) {
  return salesInTables(execution, () => {
    counter.runs++
    return 'sale'
  })
}

/** The simulation runs a command twice on each of the three members, to check that it is deterministic. */
const runsOnAll = 6

test.each([
  { turned: 'on', before: 'all', after: 'leader', runs: 1 },
  { turned: 'off', before: 'leader', after: 'all', runs: runsOnAll },
  { turned: 'on by removing it', before: 'all', after: 'default', runs: 1 },
  { turned: 'off after the default', before: 'default', after: 'all', runs: runsOnAll },
] as const)('a rolling deployment turns the option $turned', async ({ before, after, runs }) => {
  const counter = { runs: 0 }

  await simulateReplicas({ ...withoutFaults, machine: countingMachine(before, counter) }, async (replicas) => {
    await deployUnderLoad(replicas, [countingMachine(after, counter)])

    expect(await runsOfOneCall(replicas, counter)).toBe(runs)
  })
})

test('without the option, a new cluster runs commands on the leader from the start', async () => {
  const machine = salesInTables('default', createIdPool())

  await simulateReplicas({ ...withoutFaults, machine }, async (replicas) => {
    const receipt = await replicas.replica('a').commands.sell({ item: 'tea' })

    for (const member of replicas.members) expect(await replicas.replica(member).queries.sales()).toEqual([receipt])
  })
})

test('without the option, commands move to the leader when the upgrade is finalized', async () => {
  const counter = { runs: 0 }
  const options = { ...withoutFaults, holding: new Set(['c']), machine: countingMachine('default', counter) }

  await simulateReplicas(options, async (replicas) => {
    const runsWhileHeld = await runsOfOneCall(replicas, counter)
    await replicas.replica('a').finalizeUpgrade()

    expect(runsWhileHeld).toBe(runsOnAll)
    expect(await runsOfOneCall(replicas, counter)).toBe(1)
  })
})

test('without the option, a storage that cannot record its writes runs commands on every member', async () => {
  const counter = { runs: 0 }
  const unwrapped = countingMachine('default', counter)
  const open: typeof unwrapped.open = (options) => {
    return new Proxy(unwrapped.open(options), { has: (storage, key) => key !== 'writeRecorder' && key in storage })
  }

  await simulateReplicas({ ...withoutFaults, machine: overlay(unwrapped, { open }) }, async (replicas) => {
    expect(await runsOfOneCall(replicas, counter)).toBe(runsOnAll)
  })
})

test('one member with the option is enough', async () => {
  const counter = { runs: 0 }

  await simulateReplicas({ ...withoutFaults, machine: countingMachine('all', counter) }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    replicas.deploy('c', countingMachine('leader', counter))
    await elect(replicas, 'b')

    expect(await runsOfOneCall(replicas, counter)).toBe(1)
  })
})

test('a deployment that also raises the cluster level fails no call', async () => {
  const counter = { runs: 0 }
  const holding = new Set(['a', 'b', 'c'])

  await simulateReplicas({ ...withoutFaults, holding, machine: countingMachine('all', counter) }, async (replicas) => {
    await replicas.replica('a').read()
    // The simulation reads this set whenever a member starts, so each member stops holding when it is deployed.
    holding.clear()
    await deployUnderLoad(replicas, [countingMachine('leader', counter)])

    expect(await runsOfOneCall(replicas, counter)).toBe(1)
  })
})
