import { expect, test } from 'vitest'
import { collections, versioned } from '../../../src/api/index.ts'
import { sqlite } from '../../../src/api/sqlite.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import {
  withoutFaults,
  createIdPool,
  createSales,
  deployUnderLoad,
  salesInDatabase,
  salesInTables,
  salesSchema,
  sqliteHandlers,
} from '../../fixtures/replicate/sales-deployment.ts'

// With `execution: 'leader'`, the members' code may differ, so a rolling deployment fails no call.
//
// The machines have one command, `sell`, which stores a receipt such as "fixed 9f3a". Its first word shows which code
// ran the command. It ends with a random ID, which members that ran the command themselves would not agree on.
//
// `replicas.deploy(member, code)` restarts a member with that code, by default the simulation's `machine`.
// `deployUnderLoad` deploys each given code on one member after another, while callers keep the others busy. It fails
// unless every call succeeds and is stored once. It returns the receipts' first words, with each run of equal words
// reduced to one.

/** A `collections` machine with `execution: 'leader'`, whose receipts have this word and a random ID. */
function salesInTablesOnLeader(word: string) {
  const pooledId = createIdPool()
  return salesInTables('leader', () => `${word} ${pooledId()}`)
}

test.each([
  { kind: 'collections', engine: 'raft', machineWith: salesInTablesOnLeader },
  { kind: 'a database', engine: 'multi-paxos', machineWith: salesInDatabase },
] as const)('a fix and its rollback fail no call, with $kind and $engine', async ({ engine, machineWith }) => {
  const machine = machineWith('wrong') as ReturnType<typeof salesInDatabase>

  await simulateReplicas({ ...withoutFaults, engine, machine }, async (replicas) => {
    // Deploy the fix, and then roll it back.
    const words = await deployUnderLoad(replicas, [machineWith('fixed'), machine])

    // The leader's code decides the word. While the members' code differs, a change of leader can bring a word back.
    expect(words.join()).toMatch(/^wrong,fixed,.*wrong$/)
  })
})

const migrations = [createSales, 'ALTER TABLE sales ADD note TEXT']
/** Lets `sell` run in the new code while the cluster still has version 1. It would otherwise wait for version 2. */
const rollout = { from: 1, to: 2, commands: { sell: true } }

// The new code declares `rollout` in both cases. In the second, it also brings the old code along as `previous`, which
// runs until all voters support the new version.
test.each([
  { option: 'rollout', extraOptions: {} },
  { option: 'previous', extraOptions: { previous: salesInDatabase('v1') } },
])('a migration with $option fails no call', async ({ extraOptions }) => {
  // A receipt begins with the version of the schema, which is its number of migrations.
  const next = sqlite({ migrations, ...sqliteHandlers((db) => `v${db.version}`), rollout, ...extraOptions })

  await simulateReplicas({ ...withoutFaults, machine: salesInDatabase('v1') }, async (replicas) => {
    const versionsInReceipts = await deployUnderLoad(replicas, [next])

    expect(versionsInReceipts).toEqual(['v1', 'v2'])
  })
})

test('a machine with an immutable state is converted to collections that run on the leader', async () => {
  const pooledId = createIdPool()
  const previous = versioned({
    initial: (): string[] => [],
    commands: { sell: (sales, item: string) => [...sales, item] },
  })
  const machine = collections(salesSchema, {
    execution: 'leader',
    version: 2,
    previous,
    rollout: { from: 1, to: 2, commands: { sell: true } },
    migrate({ sales }, old) {
      for (const [index, item] of old.entries()) sales.set(index, item)
    },
    commands: { sell: ({ sales }, item: string) => sales.set(sales.size, `${item} ${pooledId()}`) },
    queries: { sales: ({ sales }) => Array.from(sales, ([, text]) => text) },
  })

  // The members begin with the code in `upgradeFrom`. Then only a gets the new code, and after `upgrade` all have it.
  await simulateReplicas({ ...withoutFaults, machine, upgradeFrom: previous }, async (replicas) => {
    await replicas.replica('a').commands.sell('before')
    replicas.deploy('a')
    await replicas.replica('a').commands.sell('during')
    await replicas.upgrade()
    await replicas.replica('a').commands.sell('after')

    // Only version 2 appends an ID to the item.
    expect(await replicas.replica('b').queries.sales()).toEqual(['before', 'during', expect.stringMatching(/^after ./)])
  })
})

// With `execution: 'all'`, every member runs the command, so the fixed member c stores a different receipt.
test('a member that diverges after a fix suggests running commands on the leader', async () => {
  const run = simulateReplicas({ ...withoutFaults, machine: salesInTables('all', () => 'wrong') }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    const fixed = salesInTables('all', () => 'fixed')
    replicas.deploy('c', fixed)
    await replicas.replica('a').commands.sell({ item: 'tea' })
    await replicas.sleep(5000)
  })

  await expect(run).rejects.toThrow("remove `execution: 'all'`")
})
