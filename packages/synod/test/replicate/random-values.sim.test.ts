import { expect, test } from 'vitest'
import { sqlite } from '../../src/api/sqlite.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import { createSales, sqliteHandlers, withoutFaults } from '../fixtures/replicate/sales-deployment.ts'

// Goal: the members of a cluster agree on SQL's random values, although those come from a secret seed.

test('the members repeat the random values of SQL that the leader has drawn', async () => {
  const machine = sqlite({
    migrations: [createSales],
    commands: { draw: (db) => db.prepare('INSERT INTO sales VALUES (hex(randomblob(16))) RETURNING receipt').all() },
    queries: { drawn: (db) => db.prepare('SELECT receipt FROM sales').all() },
  })

  await simulateReplicas({ ...withoutFaults, machine }, async (replicas) => {
    const drawn = await replicas.replica('a').commands.draw()

    for (const member of replicas.members) expect(await replicas.replica(member).queries.drawn()).toEqual(drawn)
  })
})

test('a cluster that has had a command runs a migration with random values', async () => {
  const handlers = sqliteHandlers(() => 'sale')
  const previous = sqlite({ migrations: [createSales], ...handlers })
  const migrations = [createSales, 'INSERT INTO sales VALUES (hex(randomblob(16)))']
  const machine = sqlite({ migrations, previous, ...handlers })

  await simulateReplicas({ ...withoutFaults, machine, upgradeFrom: previous }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })

    await replicas.upgrade()

    expect(await replicas.replica('b').queries.sales()).toHaveLength(2)
  })
})
