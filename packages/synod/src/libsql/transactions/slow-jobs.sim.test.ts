import { describe, expect, test } from 'vitest'
import {
  firstColumn,
  insert,
  namesOn,
  rivalWrites,
  slowOne,
  taking,
  withClients,
} from '../../../test/fixtures/libsql/simulated-clients.ts'
import type { ClientCluster } from '../../../test/fixtures/libsql/simulated-clients.ts'
import { Rejected } from '../../core/index.ts'
import { LibsqlClient } from '../client/client.ts'
import { crashFaultTiming } from '../../testing/replicas/simulated-timing.ts'
import { replicaOf } from '../../replicate/replicated.ts'

// Goal: a slow statement runs once, and delays only the writes that must wait for the lock.
// Method: in a simulated cluster that member a leads, statements on threads take many election timeouts.

const electionTimeout = crashFaultTiming.electionTimeoutMin
const slowMs = 20 * electionTimeout

const slowWrite = taking(slowMs, `INSERT INTO items (name) SELECT 'slow after ' || (count(*) * ${slowOne}) FROM items`)

/** Resolves when the slow write has begun. */
async function untilRunning({ until, threadStatements }: ClientCluster): Promise<void> {
  await until(() => threadStatements.includes(slowWrite))
}

/** Returns how much simulated time the call takes. */
async function durationOf({ replicas }: ClientCluster, call: () => Promise<unknown>): Promise<number> {
  const began = replicas.now
  await call()
  return replicas.now - began
}

/** Runs the slow write as a migration in a `setup`. */
async function setUpSlowly({ transactionsOf }: ClientCluster, member: string): Promise<unknown> {
  const setupTimeLimit = 600_000

  return transactionsOf(member).exclusively(setupTimeLimit, async (source) => {
    const client = new LibsqlClient(source, { close: async () => undefined })
    await client.execute(slowWrite)
  })
}

const slowCalls: [string, (cluster: ClientCluster, member: string) => Promise<unknown>][] = [
  ['a slow write', async ({ on }, member) => on(member).execute(slowWrite)],
  ['a slow setup', setUpSlowly],
]

describe.each(slowCalls)('%s', (_, callSlowly) => {
  test.each(['a', 'b'])('on member %s runs once, keeps the lock, and causes no election', async (member) => {
    await withClients({}, async (cluster) => {
      const { replicas, on, threadStatements } = cluster
      const term = (): number => replicaOf(replicas.replica('c')).local.status.term
      const termBefore = term()

      const slow = callSlowly(cluster, member)
      await untilRunning(cluster)
      await Promise.all([slow, on('c').execute(insert('waiting'))])

      expect(threadStatements.filter((sql) => sql === slowWrite)).toHaveLength(1)
      expect(await namesOn(on('c'))).toEqual(['slow after 0', 'waiting'])
      expect(term()).toBe(termBefore)
    })
  })

  test("does not delay another member's read, even behind a write", async () => {
    await withClients({}, async (cluster) => {
      const { on } = cluster
      const slow = callSlowly(cluster, 'b')
      await untilRunning(cluster)
      const waiting = on('c').execute(insert('waiting'))

      const readMs = await durationOf(cluster, async () => namesOn(on('c')))

      expect(readMs).toBeLessThan(3 * electionTimeout)
      await Promise.all([slow, waiting])
    })
  })

  test('loses the lock within a few election timeouts if its machine dies', async () => {
    await withClients({}, async (cluster) => {
      const { replicas, on } = cluster
      const slow = callSlowly(cluster, 'b').catch((error: unknown) => error)
      await untilRunning(cluster)
      await replicas.sleep(2 * electionTimeout)

      replicas.crash('b')
      const writeMs = await durationOf(cluster, async () => on('c').execute(insert('next')))

      expect(writeMs).toBeLessThan(5 * electionTimeout)
      expect(await namesOn(on('a'))).toEqual(['next'])
      await Promise.race([slow, replicas.sleep(slowMs)])
    })
  })
})

test('a slow write that has lost the lock runs again on the new state', async () => {
  await withClients({}, async (cluster) => {
    const { replicas, on } = cluster
    const slow = on('b').execute(slowWrite)
    await untilRunning(cluster)

    const reconnect = replicas.isolate('b', { canSend: false })
    await on('c').execute(insert('meanwhile'))
    reconnect()
    await slow

    expect(await namesOn(on('b'))).toEqual(['meanwhile', 'slow after 1'])
  })
})

describe('the statement time limit', () => {
  const statementTimeLimit = slowMs / 5

  test('rolls a write back, and gives up the lock, if another member waits', async () => {
    await withClients({ statementTimeLimit }, async (cluster) => {
      const { on } = cluster
      const slow = on('b')
        .execute(slowWrite)
        .catch((error: unknown) => error)
      await untilRunning(cluster)

      const writeMs = await durationOf(cluster, async () => on('c').execute(insert('waiting')))

      // The leader would take the lock only three election timeouts after the limit.
      expect(writeMs).toBeLessThan(statementTimeLimit + 2 * electionTimeout)
      expect(await slow).toMatchObject({ code: 'SQLITE_BUSY', message: expect.stringContaining('statementTimeLimit') })
      expect(await namesOn(on('b'))).toEqual(['waiting'])
    })
  })

  test('rolls back a write that the leader has returned, and leaves no doubt about that', async () => {
    await withClients({ statementTimeLimit }, async (cluster) => {
      const { on, bundles } = cluster
      await rivalWrites(cluster)
      const slow = on('b')
        .execute(slowWrite)
        .catch((error: unknown) => error)
      await untilRunning(cluster)
      expect(bundles).toHaveLength(1)

      await on('c').execute(insert('waiting'))

      expect(await slow).toMatchObject({ code: 'SQLITE_BUSY', message: expect.stringContaining('statementTimeLimit') })
      expect(await namesOn(on('b'))).toEqual(['waiting'])
    })
  })

  test('fails only the slow write of a group', async () => {
    await withClients({ statementTimeLimit }, async (cluster) => {
      const { on, remoteAt } = cluster
      const calls = [insert('before'), slowWrite, insert('after')].map(async (sql) => remoteAt('a').execute(sql))
      const settled = Promise.allSettled(calls)
      await untilRunning(cluster)

      await on('c').execute(insert('waiting'))
      const outcomes = await settled

      expect(outcomes).toMatchObject([
        { status: 'fulfilled' },
        { reason: { code: 'SQLITE_BUSY' } },
        { status: 'fulfilled' },
      ])
      expect(new Set(await namesOn(on('b')))).toEqual(new Set(['before', 'after', 'waiting']))
    })
  })

  test('applies to each write of a group, which keeps the lock meanwhile', async () => {
    await withClients({ statementTimeLimit }, async ({ on, until, threadStatements }) => {
      const withinLimit = taking(0.7 * statementTimeLimit, `INSERT INTO items (name) VALUES (${slowOne})`)
      const writes = Array.from({ length: 5 }, async () => on('b').execute(withinLimit))
      await until(() => threadStatements.includes(withinLimit))

      await Promise.all([...writes, on('c').execute(insert('waiting'))])

      expect(threadStatements.filter((sql) => sql === withinLimit)).toHaveLength(writes.length)
    })
  })

  test('rolls a write back that delays nobody', async () => {
    await withClients({ statementTimeLimit }, async ({ on }) => {
      const slow = on('b').execute(slowWrite)

      await expect(slow).rejects.toMatchObject({ code: 'SQLITE_BUSY' })
      expect(await namesOn(on('c'))).toEqual([])
    })
  })

  test('applies to each statement of a transaction', async () => {
    await withClients({ statementTimeLimit }, async ({ on }) => {
      const withinLimit = taking(0.6 * statementTimeLimit, `INSERT INTO items (name) VALUES (${slowOne})`)
      const transaction = await on('b').transaction()
      await transaction.execute(withinLimit)
      await transaction.execute(withinLimit)

      const slow = transaction.execute(slowWrite)

      await expect(slow).rejects.toThrow(/^SQLITE_BUSY.*statementTimeLimit/)
      expect(await namesOn(on('c'))).toEqual([])
    })
  })
})

describe('a write that is stopped', () => {
  const endless = taking(3_600_000, `INSERT INTO items (name) VALUES (${slowOne})`)

  const calls: [string, (client: LibsqlClient) => Promise<unknown>][] = [
    ['a statement', async (client) => client.execute(endless)],
    ['a batch', async (client) => client.batch([insert('first'), endless])],
    ['a batch that joins no group', async (client) => client.batch(['PRAGMA user_version = 1', endless])],
    ['a script', async (client) => client.executeMultiple(`${insert('first')}; ${endless}\n;`)],
  ]

  test.each(calls)('because its caller has gone changes nothing, and frees the lock: %s', async (_, call) => {
    await withClients({}, async (cluster) => {
      const { on, remoteAt, until, threadStatements } = cluster
      const caller = remoteAt('b')
      const slow = call(caller).catch((error: unknown) => error)
      await until(() => threadStatements.some((sql) => sql.includes(endless)))

      caller.abandon()
      const writeMs = await durationOf(cluster, async () => on('c').execute(insert('next')))

      expect(writeMs).toBeLessThan(1000)
      expect(await slow).toMatchObject({ code: 'CLIENT_CLOSED' })
      expect(await namesOn(on('b'))).toEqual(['next'])
    })
  })

  test.each([0, 1, 2])('at position %i of a group does not disturb the others', async (position) => {
    await withClients({}, async ({ on, remoteAt, until, threadStatements }) => {
      const others = ['one', 'two'].map((name) => taking(300, `${insert(name)} RETURNING ${slowOne}`))
      const callers = [0, 1, 2].map(() => remoteAt('a'))
      const statements = others.toSpliced(position, 0, endless)
      const settled = Promise.allSettled(statements.map(async (sql, at) => callers[at]?.execute(sql)))
      await until(() => threadStatements.includes(endless))

      callers[position]?.abandon()
      const outcomes = await settled

      expect(outcomes.map(({ status }) => status === 'rejected')).toEqual([0, 1, 2].map((at) => at === position))
      expect(await namesOn(on('b'))).toEqual(['one', 'two'])
    })
  })

  test('by an operator gets the reason', async () => {
    await withClients({}, async ({ on, transactionsOf, until, threadStatements }) => {
      const slow = on('b').execute(endless)
      await until(() => threadStatements.includes(endless))

      transactionsOf('b').stopOpenJob(new Rejected('it was not wanted', { code: 'aborted' }))

      await expect(slow).rejects.toThrow(/^SQLITE_BUSY: it was not wanted/)
      expect(await namesOn(on('c'))).toEqual([])
    })
  })
})

test('a transaction whose statement proves slow goes on on a thread, with the same random numbers', async () => {
  await withClients({}, async ({ on, threadStatements }) => {
    const insertRandom = 'INSERT INTO items (name) VALUES (hex(randomblob(8))) RETURNING name'
    const transaction = await on('b').transaction()
    const random = firstColumn(await transaction.execute(insertRandom))
    const statementsBefore = [...threadStatements]

    await transaction.execute(slowWrite)
    await transaction.commit()

    expect(statementsBefore).toEqual([])
    expect(threadStatements).toEqual([insertRandom, slowWrite, 'COMMIT'])
    expect(await namesOn(on('c'))).toEqual([...random, 'slow after 1'])
  })
})

test('a transaction that has run EXPLAIN can go on with a slow statement', async () => {
  await withClients({}, async ({ on }) => {
    await on('b').execute('CREATE VIRTUAL TABLE search USING fts5 (text)')
    const transaction = await on('b').transaction()
    await transaction.execute('EXPLAIN SELECT * FROM search')

    await transaction.execute(slowWrite)
    await transaction.commit()

    expect(await namesOn(on('c'))).toEqual(['slow after 0'])
  })
})

describe('reads', () => {
  test('a slow query sees the state of its call, and delays no write', async () => {
    await withClients({}, async (cluster) => {
      const { on, until, threadStatements } = cluster
      const slowQuery = taking(slowMs, `SELECT count(*) * ${slowOne} FROM items`)
      const reading = on('b').execute(slowQuery)
      await until(() => threadStatements.includes(slowQuery))

      const writeMs = await durationOf(cluster, async () => on('b').execute(insert('later')))

      expect(writeMs).toBeLessThan(2 * electionTimeout)
      expect(firstColumn(await reading)).toEqual([0])
    })
  })

  test("a slow write delays the reads of its member's other embedded clients, but not those of remote callers", async () => {
    await withClients({}, async (cluster) => {
      const { on, transactionsOf } = cluster
      const embedded = new LibsqlClient(transactionsOf('b'), { close: async () => undefined })
      const remote = new LibsqlClient(transactionsOf('b').remote, { close: async () => undefined })
      const slow = on('b').execute(slowWrite)
      await untilRunning(cluster)

      const [embeddedNames, remoteNames] = await Promise.all([namesOn(embedded), namesOn(remote), slow])

      expect(embeddedNames).toEqual(['slow after 0'])
      expect(remoteNames).toEqual([])
    })
  })

  test('a read that overtakes a write does not see the counters of its attempt', async () => {
    await withClients({}, async ({ on }) => {
      const opening = on('a').transaction()
      const writing = on('b').batch([insert('first'), slowWrite])

      const overtaking = await on('b').execute('SELECT last_insert_rowid()')

      expect(firstColumn(overtaking)).toEqual([0])
      await (await opening).rollback()
      await writing
    })
  })

  test('reads beside an open transaction do not make it repeat its statements', async () => {
    await withClients({}, async ({ on, transactionsOf }) => {
      const transaction = await transactionsOf('b').begin(new Error('began here'))
      const runs: string[] = []

      for (const name of ['first', 'second', 'third']) {
        await transaction.perform(async (change) => {
          runs.push(name)
          return change.execute(insert(name), [])
        })

        // One query runs on a thread, and one on the member's own.
        expect(firstColumn(await on('b').execute(`SELECT name FROM items WHERE ${slowOne}`))).toEqual([])
        expect(await namesOn(on('b'))).toEqual([])
      }
      await transaction.commit()

      expect(runs).toEqual(['first', 'second', 'third'])
      expect(await namesOn(on('c'))).toEqual(runs)
    })
  })
})

test('a write that has waited for the lock checks the time again if the clock has jumped', async () => {
  await withClients({}, async (cluster) => {
    const { replicas, on } = cluster
    await on('c').execute(insert('first'))
    const slow = on('a').execute(slowWrite)
    await untilRunning(cluster)
    const waiting = on('c').transaction()
    await replicas.sleep(electionTimeout)

    replicas.skewClock('c', 5000)
    const transaction = await waiting
    await transaction.execute(insert('waiting'))
    await Promise.all([slow, transaction.commit()])

    expect(await namesOn(on('b'))).toEqual(['first', 'slow after 1', 'waiting'])
  })
})
