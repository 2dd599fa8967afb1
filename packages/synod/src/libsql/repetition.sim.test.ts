import { describe, expect, test } from 'vitest'
import { add, count, get, intrude, withCounter } from '../../test/fixtures/libsql/counter-transactions.ts'
import type { CounterCluster } from '../../test/fixtures/libsql/counter-transactions.ts'
import type { SqlChange } from './sql/contract.ts'
import { LibsqlClient } from './client/client.ts'

// Goal: a run that a failover has lost is proposed again if its basis is unchanged, and otherwise repeated, unless it has
// written temporary objects. That is point 4 of pages/README.md.
// Method: member b of a simulated cluster makes a run that does not reach the leader a.

const cutOffMs = 50

function clientOn({ on }: CounterCluster, member: string): LibsqlClient {
  return new LibsqlClient(on(member), { close: async () => undefined })
}

/** Without a session, member b would make no run while it is cut off. */
async function openSession({ on }: CounterCluster): Promise<void> {
  await on('b').write(get)
}

/** Starts a call on member b while that is cut off. The leader dies, and then b is connected again. */
async function duringFailover<Result>({ replicas }: CounterCluster, call: () => Promise<Result>): Promise<Result> {
  const reconnect = replicas.isolate('b', { canSend: false })
  const result = call()
  await replicas.sleep(cutOffMs)

  replicas.crash('a')
  reconnect()
  return result
}

/** Starts a call on member b while that is cut off. Member c adds 1 to the counter, and then b is connected again. */
async function overtaken<Result>(cluster: CounterCluster, call: () => Promise<Result>): Promise<Result> {
  const { replicas, on } = cluster
  const reconnect = replicas.isolate('b', { canSend: false })
  const result = call()
  result.catch(() => undefined)
  await replicas.sleep(cutOffMs)

  await (cluster.lockQueue().includes('b') ? intrude(cluster) : on('c').write(add))
  reconnect()
  return result
}

describe.each(['raft', 'multi-paxos'] as const)('on %s', (engine) => {
  test('a run that a failover has lost is proposed again, and its SQL runs once', async () => {
    await withCounter({ engine }, async (cluster) => {
      await openSession(cluster)
      const runs: string[] = []
      const failoverAt = cluster.replicas.now + cutOffMs
      const work = (change: SqlChange): number => {
        runs.push(cluster.replicas.now < failoverAt ? 'before the failover' : 'after it')
        return add(change)
      }

      const result = await duringFailover(cluster, async () => cluster.on('b').write(work))

      expect([result, runs]).toEqual([1, ['before the failover']])
      expect(await cluster.on('c').read(count)).toBe(1)
    })
  })
})

test('a write that another has overtaken is repeated, with the same time and random numbers', async () => {
  await withCounter({}, async (cluster) => {
    await openSession(cluster)
    const inputs: unknown[] = []
    const work = (change: SqlChange): number => {
      inputs.push(change.execute('SELECT random(), julianday()', []))
      return add(change)
    }

    const result = await overtaken(cluster, async () => cluster.on('b').write(work))

    expect(result).toBe(2)
    expect(inputs).toEqual([inputs[0], inputs[0]])
  })
})

test('the storage learns which attempt of a write was applied', async () => {
  await withCounter({}, async (cluster) => {
    await openSession(cluster)
    const applied: number[] = []
    const work = (change: SqlChange): void => {
      const counter = add(change)
      Object.defineProperty(change, 'whenApplied', { get: () => () => applied.push(counter), set() {} })
    }

    await overtaken(cluster, async () => cluster.on('b').write(work))

    expect(applied).toEqual([2])
  })
})

describe('a transaction that has written temporary objects', () => {
  /** Opens a transaction on member b that moves a number from a temporary table to the counter. */
  async function beginMove(cluster: CounterCluster) {
    const client = clientOn(cluster, 'b')
    await client.batch(['CREATE TEMP TABLE inbox (n)', 'INSERT INTO inbox VALUES (10)'])

    const transaction = await client.transaction()
    await transaction.execute('UPDATE counter SET n = n + (SELECT total(n) FROM inbox)')
    await transaction.execute('DELETE FROM inbox')
    return { client, transaction }
  }

  test('is committed through a failover that leaves its basis unchanged', async () => {
    await withCounter({}, async (cluster) => {
      const { client, transaction } = await beginMove(cluster)

      await duringFailover(cluster, async () => transaction.commit())

      expect(await cluster.on('c').read(count)).toBe(10)
      expect((await client.execute('SELECT * FROM inbox')).rows).toEqual([])
    })
  })

  test('fails with SQLITE_BUSY if it is overtaken, and is not repeated', async () => {
    await withCounter({}, async (cluster) => {
      const { transaction } = await beginMove(cluster)

      const commit = overtaken(cluster, async () => transaction.commit())

      await expect(commit).rejects.toMatchObject({
        code: 'SQLITE_BUSY',
        message: expect.stringContaining('cannot be repeated'),
      })
      expect(await cluster.on('c').read(count)).toBe(1)
    })
  })

  test('loses them if it is undone, so the calls that need them fail until they are created again', async () => {
    await withCounter({}, async (cluster) => {
      await clientOn(cluster, 'a').execute('CREATE TABLE inbox (n)')
      const { client, transaction } = await beginMove(cluster)
      await Promise.allSettled([overtaken(cluster, async () => transaction.commit())])

      // These would otherwise use the table of the same name.
      await expect(client.execute('SELECT * FROM inbox')).rejects.toThrow('the temporary object inbox is lost')
      await expect(client.execute('INSERT INTO inbox VALUES (1)')).rejects.toThrow('the temporary object inbox is lost')
      await client.execute('UPDATE counter SET n = 5')

      await client.execute('CREATE TEMP TABLE inbox (n)')
      expect((await client.execute('SELECT * FROM inbox')).rows).toEqual([])
    })
  })
})
