import { describe, expect, test } from 'vitest'
import { firstColumn, insert, namesOn, withClients } from '../../../test/fixtures/libsql/simulated-clients.ts'
import type { ClientCluster } from '../../../test/fixtures/libsql/simulated-clients.ts'
import type { InStatement } from '../../libsql/client/client-interface.ts'
import { LibsqlClient } from '../../libsql/client/client.ts'
import { replicaOf } from '../replicated.ts'

// Goal: a write that the leader runs for another member behaves like one that the member runs itself.
// Method: in a simulated cluster that member a leads, member b writes directly after it has seen another member's write.

/** Makes member b forward its next writes. */
async function rivalWrites({ on, replicas, until }: ClientCluster): Promise<void> {
  const stampOn = (member: string): number => replicaOf(replicas.replica(member)).machine.state.stamp

  await on('a').execute('DELETE FROM items WHERE id = 0')
  await until(() => stampOn('b') === stampOn('a'))
}

/** A short query, which runs on its member's own thread. */
const selectFirstTwo = 'SELECT (SELECT name FROM items WHERE id = 1), (SELECT name FROM items WHERE id = 2)'

/** Calls a write, a read and another write on member b, without awaiting any. Resolves with the names that were read. */
async function readBetweenWrites({ on }: ClientCluster): Promise<unknown[]> {
  const calls = [insert('before'), selectFirstTwo, insert('after')].map(async (sql) => on('b').execute(sql))
  const [, read] = await Promise.all(calls)
  return Array.from(read?.rows[0] ?? [])
}

test('the leader runs a write after it has refused one of another client, which has set `query_only`', async () => {
  await withClients({}, async (cluster) => {
    const reporter = new LibsqlClient(cluster.transactionsOf('b'), { close: async () => undefined })
    await reporter.execute('PRAGMA query_only = ON')
    await cluster.on('b').execute(insert('first'))

    await rivalWrites(cluster)
    await expect(reporter.execute(insert('refused'))).rejects.toThrow('readonly')
    await rivalWrites(cluster)
    const guestsBefore = cluster.guests.length
    await cluster.on('b').execute(insert('second'))

    expect(cluster.guests).toHaveLength(guestsBefore + 1)
    expect(await namesOn(cluster.on('a'))).toEqual(['first', 'second'])
  })
})

test("a query that is repeated does not get the counters of its client's next write", async () => {
  await withClients({}, async (cluster) => {
    const { on } = cluster
    await on('b').execute(insert('Ant'))

    // Member b makes its first attempts before it learns of member a's write. The query follows another client's write.
    const other = new LibsqlClient(cluster.transactionsOf('b'), { close: async () => undefined })
    const [, , read] = await Promise.all([
      on('a').execute(insert('Bee')),
      other.execute(insert('Dog')),
      on('b').execute('SELECT total_changes()'),
      on('b').execute(insert('Cat')),
    ])

    expect(firstColumn(read)).toEqual([1])
  })
})

test("a query that overtakes a write does not get the setting of its client's next call", async () => {
  await withClients({}, async ({ on }) => {
    await on('b').execute(insert('Ant'))

    // Member b makes its first attempts before it learns that member a has the lock.
    const beginning = on('a').transaction('write')
    const like = "SELECT name FROM items WHERE name LIKE 'a%'"
    const calls = ['DELETE FROM items WHERE id = 0', like, 'PRAGMA case_sensitive_like = ON']
    const [deleting, reading, setting] = calls.map(async (sql) => on('b').execute(sql))
    const transaction = await beginning
    const read = await reading
    await transaction.commit()
    await Promise.all([deleting, setting])

    expect(read && firstColumn(read)).toEqual(['Ant'])
  })
})

describe('results', () => {
  const values = [2n ** 60n, -0, 1.5, 'é', null, Uint8Array.of(0, 255)]
  const statements: InStatement[] = [
    insert('first'),
    "INSERT INTO items (name) VALUES (last_insert_rowid()), ('third')",
    "INSERT INTO items VALUES (1, 'duplicate')",
    'UPDATE items SET name = upper(name) WHERE id = 3 RETURNING id, name',
    ...values.map((value) => ({ sql: 'INSERT INTO items (name) VALUES (?) RETURNING quote(name)', args: [value] })),
    { sql: 'INSERT INTO items (name) VALUES (:blob) RETURNING name, 9e999', args: { blob: Uint8Array.of(7) } },
  ]

  /** Returns all that member b's client can observe, and how many of its writes the leader has run. */
  async function observe(beforeEach: (cluster: ClientCluster) => Promise<void>): Promise<[unknown[], number]> {
    const observed: unknown[] = []
    let guestCount = 0

    await withClients({}, async (cluster) => {
      const client = cluster.on('b')
      const calls = [
        ...statements.map((statement) => async () => client.execute(statement)),
        async () => client.batch([insert('in a batch'), 'SELECT last_insert_rowid()'], 'write'),
      ]

      for (const call of calls) {
        await beforeEach(cluster)
        observed.push(await call().catch(String))
        observed.push(await client.execute('SELECT last_insert_rowid(), changes(), total_changes()'))
      }
      observed.push(await client.execute('SELECT id, quote(name) FROM items'))
      guestCount = cluster.guests.length
    })
    return [observed, guestCount]
  }

  test('results, errors, rowids and counters equal those of local writes', async () => {
    const [local, localGuests] = await observe(async () => undefined)
    const [forwarded, guests] = await observe(rivalWrites)

    expect([localGuests, guests]).toEqual([0, statements.length + 1])
    expect(forwarded).toEqual(local)
  })

  test("the leader uses the connection's settings", async () => {
    await withClients({}, async (cluster) => {
      const client = cluster.on('b')
      await client.execute('PRAGMA case_sensitive_like = ON')
      await rivalWrites(cluster)

      const result = await client.execute("INSERT INTO items (name) VALUES ('a' LIKE 'A') RETURNING name")

      expect(cluster.guests).toEqual(['b'])
      expect(firstColumn(result)).toEqual([0])
    })
  })

  test('each write of a bundle sees the counters of the one before it', async () => {
    await withClients({}, async (cluster) => {
      const client = cluster.on('b')
      await rivalWrites(cluster)

      const write = ['INSERT INTO items (name) VALUES (last_insert_rowid())']
      await Promise.all([1, 2, 3].map(async () => client.batch(write, 'write')))

      expect(cluster.guests).toEqual(['b', 'b', 'b'])
      expect(await namesOn(client)).toEqual([0, 1, 2])
    })
  })

  test('a batch that fails on the leader fails on its own member, and the later writes follow it', async () => {
    await withClients({}, async (cluster) => {
      const client = cluster.on('b')
      await rivalWrites(cluster)

      const batches = [[insert('first')], [insert('undone'), "INSERT INTO items VALUES (1, '')"], [insert('last')]]
      const outcomes = await Promise.allSettled(batches.map(async (batch) => client.batch(batch, 'write')))

      expect(cluster.guests).toEqual(['b', 'b'])
      expect(outcomes[1]).toMatchObject({ reason: { code: 'SQLITE_CONSTRAINT' } })
      expect(await namesOn(client)).toEqual(['first', 'last'])
    })
  })
})

describe('the order of reads', () => {
  test('a read between two forwarded writes sees only the first', async () => {
    await withClients({}, async (cluster) => {
      await rivalWrites(cluster)

      const names = await readBetweenWrites(cluster)

      expect(cluster.guests).toEqual(['b', 'b'])
      expect(names).toEqual(['before', null])
    })
  })

  test('a read keeps its place if the outcomes arrive after the member has taken its writes back', async () => {
    await withClients({}, async (cluster) => {
      const { replicas, guests } = cluster
      await rivalWrites(cluster)

      const reconnect = replicas.isolate('b', { canSend: true })
      const reading = readBetweenWrites(cluster)
      await replicas.sleep(400)
      reconnect()

      expect(await reading).toEqual(['before', null])
      expect(guests).toEqual(['b', 'b'])
    })
  })

  test('a read that overtakes forwarded writes because of a transaction does not see the later one', async () => {
    await withClients({}, async (cluster) => {
      const { replicas, on, until, holderSeenBy, guests } = cluster
      const transaction = await on('a').transaction('write')
      await until(() => holderSeenBy('b') === 'a')

      // The leader gets the writes, and runs them before member b's read has heard from a quorum.
      const reconnect = replicas.isolate('b', { canSend: true })
      const writes = [on('b').execute(insert('before'))]
      const reading = on('b').execute(selectFirstTwo)
      writes.push(on('b').execute(insert('after')))
      await replicas.sleep(30)
      await transaction.commit()
      await until(() => guests.length > 0)
      await replicas.sleep(30)
      reconnect()

      expect((await reading).rows[0]?.[1]).toBeNull()
      await Promise.all(writes)
    })
  })

  test("a read on the leader does not wait for another member's write", async () => {
    await withClients({}, async (cluster) => {
      const { replicas, on, until, holderSeenBy, guests } = cluster
      const first = await on('a').transaction('write')
      await until(() => holderSeenBy('b') === 'a')

      // The leader's queue gets member b's write, a transaction, and a write that the read follows.
      const forwarded = on('b').execute(insert('forwarded'))
      await replicas.sleep(30)
      const opening = on('a').transaction('write')
      const waiting = on('a').execute(insert('waiting'))

      // The read is called while the second transaction is open, and the forwarded write is in flight.
      const committed = first.commit()
      const second = await opening
      expect(guests).toEqual(['b'])
      const reading = namesOn(on('a'))

      expect(await Promise.race([reading, replicas.sleep(1000)])).toBeDefined()
      await Promise.all([committed, second.commit(), forwarded, waiting])
    })
  })
})

describe.each(['raft', 'multi-paxos'] as const)('crashes on %s', (engine) => {
  test('a write that is sent to a dead leader is applied once', async () => {
    await withClients({ engine }, async (cluster) => {
      const { replicas, on } = cluster
      await rivalWrites(cluster)

      replicas.crash('a')
      const result = await Promise.race([on('b').execute(insert('once')), replicas.sleep(2000)])

      expect(result).toMatchObject({ lastInsertRowid: 1n })
      expect(await namesOn(on('c'))).toEqual(['once'])
    })
  })

  test('a write whose run is in flight when the leader dies is applied once', async () => {
    await withClients({ engine }, async (cluster) => {
      const { replicas, on, until, guests } = cluster
      await rivalWrites(cluster)

      const writing = on('b').execute(insert('once'))
      await until(() => guests.length > 0)
      replicas.crash('a')

      expect((await writing).lastInsertRowid).toBe(1n)
      expect(await namesOn(on('c'))).toEqual(['once'])
    })
  })

  test('the result of a committed write survives the leader', async () => {
    await withClients({ engine }, async (cluster) => {
      const { replicas, on, until, guests } = cluster
      await rivalWrites(cluster)

      // Member b hears nothing until the leader has committed the write, and has died.
      const reconnect = replicas.isolate('b', { canSend: true })
      const writing = on('b').execute('INSERT INTO items (name) VALUES (hex(randomblob(8))) RETURNING name')
      await until(() => guests.length > 0)
      await on('a').execute('DELETE FROM items WHERE id = 0')
      const committed = await namesOn(on('a'))
      replicas.crash('a')
      reconnect()

      expect(firstColumn(await writing)).toEqual(committed)
      expect(await namesOn(on('c'))).toEqual(committed)
    })
  })

  test("writes that wait at the leader for the lock's holder are applied once after its death", async () => {
    await withClients({ engine }, async ({ replicas, on, until, holderSeenBy }) => {
      const transaction = await on('c').transaction('write')
      await transaction.execute(insert('lost'))
      await until(() => holderSeenBy('b') === 'c')

      const writes = ['first', 'second'].map(async (name) => on('b').batch([insert(name)], 'write'))
      await replicas.sleep(30)
      replicas.crash('c')
      await Promise.all(writes)

      expect(await namesOn(on('a'))).toEqual(['first', 'second'])
    })
  })
})

describe('writes that stay on their member', () => {
  const localTime = "datetime('2030-01-01', 'localtime')"

  test.each<[string, string[], string]>([
    ['of a client with a temporary table', ['CREATE TEMP TABLE items (name)'], insert('temporary')],
    ['that names the time zone', [], `INSERT INTO items (name) VALUES (${localTime})`],
    [
      'with the time zone in a default',
      [`CREATE TABLE t (v, at DEFAULT (${localTime}))`],
      'INSERT INTO t (v) VALUES (1)',
    ],
    [
      'with the time zone in a trigger',
      [`CREATE TRIGGER t AFTER INSERT ON items BEGIN UPDATE items SET name = ${localTime} WHERE id = new.id; END`],
      insert('stamped'),
    ],
    ['that uses the number of changes', [], 'INSERT INTO items (name) VALUES (changes())'],
    ['that may be slow', [], "UPDATE items SET name = 'all'"],
    ['that changes the schema', [], 'CREATE TABLE t (v)'],
  ])('a write %s', async (_, preparation, sql) => {
    await withClients({}, async (cluster) => {
      const { on, bundles } = cluster
      for (const statement of preparation) await on('b').execute(statement)
      await cluster.until(() => cluster.holderSeenBy('b') === undefined)
      await rivalWrites(cluster)

      await on('b').execute(sql)

      expect(bundles).toEqual([])
    })
  })
})
