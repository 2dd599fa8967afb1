import { expect, test } from 'vitest'
import { collections, versioned } from '../../../src/api/index.ts'
import type { Replica } from '../../../src/replicate/replica.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { createIdPool, salesInTables, salesSchema, withoutFaults } from '../../fixtures/replicate/sales-deployment.ts'

// The log records whether commands run on every member or on the leader. So code that is written for the leader never
// runs on every member: not in a replay, and not for a command that was in flight when the way of execution changed.

const immutableSales = versioned({
  initial: (): string[] => [],
  commands: { sell: (sales, item: string) => [...sales, item] },
})

/** Version 2 of `immutableSales`. Its command appends an ID on which members would not agree. */
function convertedSales() {
  const pooledId = createIdPool()
  return collections(salesSchema, {
    execution: 'leader',
    version: 2,
    previous: immutableSales,
    rollout: { from: 1, to: 2, commands: { sell: true } },
    migrate({ sales }, old) {
      for (const [index, item] of old.entries()) sales.set(index, item)
    },
    commands: { sell: ({ sales }, item: string) => sales.set(sales.size, `${item} ${pooledId()}`) },
    queries: { sales: ({ sales }) => Array.from(sales, ([, text]) => text) },
  })
}

test.each(['raft', 'multi-paxos'] as const)(
  'calls in flight at a switch to a version for the leader run there, with %s',
  async (engine) => {
    const options = { ...withoutFaults, engine, machine: convertedSales(), upgradeFrom: immutableSales }

    await simulateReplicas(options, async (replicas) => {
      await replicas.replica('a').commands.sell('first')
      for (const member of ['a', 'b']) {
        replicas.deploy(member)
        await replicas.replica(member).read()
      }

      replicas.deploy('c')
      const items = ['first']
      const calls: Promise<unknown>[] = []
      while (replicas.replica('a').version < 2 || replicas.replica('b').version < 2) {
        for (const member of ['a', 'b']) {
          const item = `item${items.length}`
          items.push(item)
          calls.push(replicas.replica(member).commands.sell(item))
        }
        // A call takes at least two messages and a sync, each of up to 10 ms, so some are always in flight.
        await replicas.sleep(4)
      }
      await Promise.all(calls)

      const stored = await replicas.replica('c').queries.sales()
      expect(stored.map((text) => text.replace(/ .*/, '')).toSorted()).toEqual(items.toSorted())
    })
  },
)

test('a version for the leader stays there while the next one, for every member, waits for its switch', async () => {
  const pooledId = createIdPool()
  const previous = salesInTables('leader', pooledId)
  const next = collections(salesSchema, {
    execution: 'all',
    version: 2,
    previous,
    rollout: { from: 1, to: 2, commands: { sell: true } },
    migrate() {
      throw new Error('this migration has a bug')
    },
    commands: { sell: ({ sales }, _sale: { item: string }) => sales.set(sales.size, 'sale') },
    queries: { sales: ({ sales }) => Array.from(sales, ([, text]) => text) },
  })

  await simulateReplicas({ ...withoutFaults, machine: next, upgradeFrom: previous }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    await expect(replicas.upgrade()).rejects.toThrow('this migration has a bug')
    await replicas.sleep(2000)

    await replicas.replica('a').commands.sell({ item: 'tea' })

    expect(await replicas.replica('b').queries.sales()).toHaveLength(2)
  })
})

test('the log records when a deployment turns the option on and off, even if no command follows', async () => {
  await simulateReplicas({ ...withoutFaults, machine: salesInTables('all', () => 'sale') }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })

    for (const execution of ['leader', 'all'] as const) {
      const machine = salesInTables(execution, () => 'sale')
      replicas.deploy('c', machine)
      await replicas.replica('c').read()
      await replicas.sleep(2000)

      const running: ReadonlyMap<string, Replica> = replicas['replicas']
      const recorded = Array.from(running.values(), (replica) => replica.machine.state.execution)
      expect(recorded).toEqual([execution, execution, execution])
    }
  })
})
