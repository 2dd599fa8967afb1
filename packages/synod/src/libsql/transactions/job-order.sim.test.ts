import { describe, expect, test } from 'vitest'
import { insert, namesOn, slowOne, taking, withClients } from '../../../test/fixtures/libsql/simulated-clients.ts'
import type { ClientCluster } from '../../../test/fixtures/libsql/simulated-clients.ts'
import type { LibsqlClient } from '../client/client.ts'
import { replicaOf } from '../../replicate/replicated.ts'

// Goal: a single write waits for one transaction, and not for all that wait. Neither kind starves.
// Method: in a simulated cluster that member a leads, the order of the rows shows the order of the commits.

/** The fixture's limit for a transaction. */
const timeLimit = 5000

/** Runs a transaction whose client needs this long before it commits. */
async function transact({ replicas }: ClientCluster, client: LibsqlClient, name: string, ms: number): Promise<void> {
  const transaction = await client.transaction('write')
  await transaction.execute(insert(name))
  await replicas.sleep(ms)
  await transaction.commit()
}

/** Starts transactions of 2 seconds each, and resolves once the first one has its turn. */
async function startTransactions(cluster: ClientCluster, member: string, names: string[]): Promise<Promise<void>[]> {
  const transactions = names.map(async (name) => transact(cluster, cluster.remoteAt(member), name, 2000))
  await cluster.until(() => cluster.holderSeenBy(member) === member)
  return transactions
}

/** Begins four transactions at each of these members, and never ends them. Counts those that have got the lock. */
async function loseClient({ remoteAt, until }: ClientCluster, members: string[]): Promise<{ begun: number }> {
  const lost = { begun: 0 }
  const begin = async (member: string): Promise<void> => {
    await remoteAt(member).transaction('write')
    lost.begun++
  }

  // The scenario ends before most of them have their turn.
  for (let round = 0; round < 4; round++) void Promise.allSettled(members.map(begin))
  await until(() => lost.begun > 0)
  return lost
}

/** Keeps calling until `wanted` has settled. */
async function repeatUntil(wanted: Promise<unknown>, call: () => Promise<unknown>): Promise<void> {
  const progress = { isDone: false }
  const waiting = wanted.finally(() => (progress.isDone = true))

  for (let calls = 0; !progress.isDone; calls++) {
    if (calls === 20) throw new Error('the call starves')
    await call()
  }
  await waiting
}

describe.each([{ members: ['b'] }, { members: ['a', 'b', 'c'] }])(
  'a lost client with connections to $members',
  ({ members }) => {
    test.each(['a', 'b'])('delays each write on member %s by one of its transactions', async (member) => {
      await withClients({}, async (cluster) => {
        const lost = await loseClient(cluster, members)

        const remote = cluster.remoteAt(member)
        const embedded = cluster.on(member)
        const writes = [
          { client: remote, delay: 0.1 * timeLimit },
          { client: remote, delay: 0.9 * timeLimit },
          { client: embedded, delay: 0.1 * timeLimit },
          { client: embedded, delay: 0.9 * timeLimit },
        ]

        // Each write arrives during another of the lost transactions, either early or late.
        const limitsWaited: number[] = []
        for (const [index, { client, delay }] of writes.entries()) {
          await cluster.until(() => lost.begun > index)
          await cluster.replicas.sleep(delay)

          const began = cluster.replicas.now
          await client.execute(insert('live'))
          limitsWaited.push(Math.ceil((cluster.replicas.now - began) / timeLimit))
        }

        expect(limitsWaited).toEqual([1, 1, 1, 1])
      })
    })

    test("delays another client's transaction by fewer than two for each of those members", async () => {
      await withClients({}, async (cluster) => {
        const lost = await loseClient(cluster, members)

        const transaction = await cluster.remoteAt('b').transaction('write')

        expect(lost.begun).toBeLessThan(2 * members.length)
        await transaction.commit()
      })
    })
  },
)

describe.each(['a', 'b'])('on member %s', (member) => {
  test('the single writes that arrive during a transaction share one commit before the next', async () => {
    await withClients({}, async (cluster) => {
      const { replicas, remoteAt } = cluster
      let runs = 0
      replicaOf(replicas.replica(member)).signals.concluded.on(() => runs++)

      const calls: Promise<unknown>[] = await startTransactions(cluster, member, ['T1', 'T2'])
      for (const name of ['w1', 'w2', 'w3']) {
        await replicas.sleep(100)
        calls.push(remoteAt(member).execute(insert(name)))
      }
      await Promise.all(calls)

      expect(await namesOn(remoteAt(member))).toEqual(['T1', 'w1', 'w2', 'w3', 'T2'])
      expect(runs).toBe(3)
    })
  })

  test("an embedded write passes remote transactions, but not its own client's earlier one", async () => {
    await withClients({}, async (cluster) => {
      const { on } = cluster
      const remote = await startTransactions(cluster, member, ['R1', 'R2'])

      await Promise.all([
        on(member).execute(insert('before')),
        transact(cluster, on(member), 'embedded', 10),
        on(member).execute(insert('after')),
        ...remote,
      ])

      expect(await namesOn(on(member))).toEqual(['R1', 'before', 'R2', 'embedded', 'after'])
    })
  })

  test('a transaction does not starve among single writes that never cease', async () => {
    await withClients({}, async (cluster) => {
      const { on, remoteAt } = cluster
      const slowWrite = taking(300, `INSERT INTO items (name) VALUES (${slowOne})`)

      // Once the write is known to be slow, it joins no group. So one of them waits whenever another one ends.
      await remoteAt(member).execute(slowWrite)
      const transactions = Promise.all(['T1', 'T2'].map(async (name) => transact(cluster, remoteAt(member), name, 10)))

      const writers = [remoteAt(member), remoteAt(member), remoteAt('c')]
      await Promise.all([
        ...writers.map(async (writer) => repeatUntil(transactions, async () => writer.execute(slowWrite))),
        repeatUntil(transactions, async () => on(member).execute(insert('embedded'))),
      ])

      expect(await namesOn(on(member))).toEqual(expect.arrayContaining(['T1', 'T2']))
    })
  })
})

test('a transaction does not starve among clients that keep passing the time limit', async () => {
  await withClients({}, async (cluster) => {
    const { replicas, remoteAt } = cluster
    const transactions = await startTransactions(cluster, 'a', ['first'])

    const wanted = { isDone: false, tooSlow: 0 }
    const keepTrying = async (): Promise<void> => {
      while (!wanted.isDone && wanted.tooSlow < 10)
        await transact(cluster, remoteAt('a'), 'slow', 1.2 * timeLimit).catch(() => wanted.tooSlow++)
    }

    const slowClients = [keepTrying()]
    await replicas.sleep(100)
    const quick = transact(cluster, remoteAt('a'), 'quick', 0).finally(() => (wanted.isDone = true))
    await replicas.sleep(100)
    await Promise.all([...transactions, ...slowClients, keepTrying(), quick])

    expect(wanted.tooSlow).toBeLessThan(10)
  })
})

test('a write does not wait for all the transactions of another member', async () => {
  await withClients({}, async (cluster) => {
    const transactions = await startTransactions(cluster, 'b', ['T1', 'T2', 'T3'])

    await Promise.all([cluster.remoteAt('a').execute(insert('write')), ...transactions])

    expect(await namesOn(cluster.on('a'))).toEqual(['T1', 'write', 'T2', 'T3'])
  })
})

test('quick transactions share a turn with the lock, although another member waits', async () => {
  await withClients({}, async (cluster) => {
    const first = await startTransactions(cluster, 'a', ['a'])
    const calls = ['b', 'c'].flatMap((member) =>
      [1, 2, 3].map(async () => transact(cluster, cluster.remoteAt(member), member, 0)),
    )
    await Promise.all([...first, ...calls])

    expect((await namesOn(cluster.on('a'))).join('')).toMatch(/^a(bbbccc|cccbbb)$/)
  })
})

test("a transaction does not starve behind another member's long turns", async () => {
  await withClients({}, async (cluster) => {
    const slowWrite = taking(timeLimit, `INSERT INTO items (name) VALUES (${slowOne})`)
    const first = cluster.remoteAt('a').execute(slowWrite)
    await cluster.until(() => cluster.threadStatements.includes(slowWrite))

    const transaction = transact(cluster, cluster.remoteAt('b'), 'T', 0)
    const keepWriting = async (): Promise<void> =>
      repeatUntil(transaction, async () => cluster.remoteAt('a').execute(slowWrite))
    await Promise.all([first, keepWriting(), keepWriting()])

    expect(await namesOn(cluster.on('a'))).toContain('T')
  })
})
