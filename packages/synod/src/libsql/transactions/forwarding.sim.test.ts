import { describe, expect, onTestFinished, test, vi } from 'vitest'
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
import { Unknown } from '../../core/index.ts'
import type { InStatement } from '../client/client-interface.ts'
import { LibsqlClient } from '../client/client.ts'
import { LocalDatabase } from '../pages/sql/local-database.ts'
import { SlowTexts } from '../pages/sql/slow-texts.ts'
import { replicaOf } from '../../replicate/replicated.ts'
import { decodeForwardingMessage, encodeForwardingMessage, isForwardingMessage } from './forwarding-messages.ts'

// Goal: a write that the leader runs for another member behaves like one that the member runs itself.
// Method: in a simulated cluster that member a leads, member b writes directly after it has seen another member's write.

/** A short query, which runs on its member's own thread. */
const selectFirstTwo = 'SELECT (SELECT name FROM items WHERE id = 1), (SELECT name FROM items WHERE id = 2)'

/** Two tests need a certain order of messages, which about three seeds in four give. */
const seeds = [1, 2, 3, 4, 5]

/** A simulated message usually takes up to 10 ms, but a straggler takes up to 100 ms more. */
const deliveryMs = 120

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

test("a query that is repeated does not get the counters of its client's next write, which is rolled back", async () => {
  await withClients({}, async (cluster) => {
    const { on } = cluster
    await on('b').execute(insert('Ant'))

    // As above. The script leaves no commit behind, but has changed the counters.
    const other = new LibsqlClient(cluster.transactionsOf('b'), { close: async () => undefined })
    const [, , read] = await Promise.all([
      on('a').execute(insert('Bee')),
      other.execute(insert('Dog')),
      on('b').execute('SELECT total_changes()'),
      on('b').executeMultiple("BEGIN; INSERT INTO items (name) VALUES ('Cat'); ROLLBACK"),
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

test.each(seeds)(
  'a read that overtakes a write whose attempt seems lost sees no later write (seed %i)',
  async (seed) => {
    await withClients({ seed }, async (cluster) => {
      const { replicas, on, until, transactionsOf } = cluster
      const { local } = replicaOf(replicas.replica('b'))
      const scheduler = transactionsOf('b')['scheduler']
      await on('b').execute('DELETE FROM items WHERE id = 0')
      await replicas.sleep(2000)

      // Both runs are applied, but member b is told that they have timed out. Its queue then stalls.
      const send = local.sendAccepted.bind(local)
      const nextJob = vi.spyOn(scheduler, 'next')
      const sending = vi.spyOn(local, 'sendAccepted').mockImplementation((operation, recipient) => {
        const timeOut = (): void => {
          nextJob.mockReturnValue(undefined)
          recipient.failed(new Unknown('timed out', { code: 'timeout' }))
        }
        return send(operation, { applied: timeOut, readable: () => undefined, failed: timeOut })
      })
      const names = readBetweenWrites(cluster)
      await until(() => sending.mock.calls.length === 2)
      await replicas.sleep(100)
      sending.mockRestore()

      const obstruction = vi.spyOn(scheduler, 'isObstructed', 'get').mockReturnValue(true)
      scheduler.wake()
      await replicas.sleep(100)
      obstruction.mockRestore()
      nextJob.mockRestore()
      scheduler.wake()

      expect(await names).toEqual(['before', null])
    })
  },
)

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

      expect(cluster.guests).toHaveLength(1)
      expect(firstColumn(result)).toEqual([0])
    })
  })

  test('each write of a bundle sees the counters of the one before it', async () => {
    await withClients({}, async (cluster) => {
      const client = cluster.on('b')
      await rivalWrites(cluster)

      // The queries keep the writes from becoming one group.
      const write = 'INSERT INTO items (name) VALUES (last_insert_rowid())'
      await Promise.all([write, 'SELECT 1', write, 'SELECT 1', write].map(async (sql) => client.execute(sql)))

      expect(cluster.guests).toHaveLength(3)
      expect(await namesOn(client)).toEqual([0, 1, 2])
    })
  })

  test('a write whose result is too long for the leader runs on its own member, and the later writes follow it', async () => {
    await withClients({}, async (cluster) => {
      const client = cluster.on('b')
      await rivalWrites(cluster)

      const calls = [
        insert('first'),
        'SELECT 1',
        `${insert('returned')} RETURNING zeroblob(20000)`,
        'SELECT 1',
        insert('last'),
      ]
      await Promise.race([Promise.all(calls.map(async (sql) => client.execute(sql))), cluster.replicas.sleep(2000)])

      expect(cluster.guests).toHaveLength(2)
      expect(await namesOn(cluster.on('a'))).toEqual(['first', 'returned', 'last'])
    })
  })

  // Some versions of SQLite return NULL for a result of these functions that exceeds the limit on values.
  test.for(['printf', 'format'])(
    "%s() gives its whole text, although that exceeds the leader's limit",
    async (name) => {
      await withClients({}, async (cluster) => {
        const length = 2 ** 24 + 1
        await rivalWrites(cluster)

        await cluster.on('b').execute(`INSERT INTO items (name) VALUES (length(${name}('%${length}d', 1)))`)

        expect(cluster.bundles).toHaveLength(1)
        expect(await namesOn(cluster.on('a'))).toEqual([length])
      })
    },
  )
})

describe('the order of reads', () => {
  test('a read between two forwarded writes sees only the first', async () => {
    await withClients({}, async (cluster) => {
      await rivalWrites(cluster)

      const names = await readBetweenWrites(cluster)

      expect(cluster.guests).toHaveLength(2)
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
      expect(guests).toHaveLength(2)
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
      const { replicas, on, until, holderSeenBy, bundles, guests } = cluster
      const first = await on('a').transaction('write')
      await until(() => holderSeenBy('b') === 'a')

      // The leader's queue gets member b's write, a transaction, and a write that the read follows.
      const forwarded = on('b').execute(insert('forwarded'))
      await until(() => bundles.length === 1)
      const opening = on('a').transaction('write')
      const waiting = on('a').execute(insert('waiting'))

      // The read is called while the second transaction is open, and the forwarded write is in flight.
      const committed = first.commit()
      const second = await opening
      expect(guests).toHaveLength(1)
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

describe('remote callers', () => {
  test('a later write goes to the leader while an earlier one is still under way', async () => {
    await withClients({}, async (cluster) => {
      const { replicas, remoteAt, until, guests } = cluster
      await rivalWrites(cluster)

      const reconnect = replicas.isolate('b', { canSend: true })
      const first = remoteAt('b').execute(insert('first'))
      await until(() => guests.length === 1)
      const second = remoteAt('b').execute(insert('second'))
      await replicas.sleep(deliveryMs)
      const guestsWhileIsolated = guests.length
      reconnect()

      expect(guestsWhileIsolated).toBe(2)
      expect(await Promise.all([first, second])).toMatchObject([{ lastInsertRowid: 1n }, { lastInsertRowid: 2n }])
    })
  })

  test("writes pass another caller's transaction that waits for the lock, and an embedded client's keep their order", async () => {
    await withClients({}, async ({ replicas, on, remoteAt, until, holderSeenBy, bundles }) => {
      const leaders = await on('a').transaction('write')
      await until(() => holderSeenBy('b') === 'a')

      const script = `BEGIN; ${insert('locked')}; COMMIT`
      const calls = [
        on('b').executeMultiple(script),
        on('b').execute(insert('behind')),
        remoteAt('b').execute(insert('remote')),
      ]
      await replicas.sleep(deliveryMs)
      const bundlesWhileLocked = bundles.length
      await Promise.all([leaders.commit(), ...calls])

      const names = await namesOn(on('a'))
      expect(bundlesWhileLocked).toBe(1)
      expect(names.filter((name) => name !== 'remote')).toEqual(['locked', 'behind'])
    })
  })

  test.each(seeds)(
    "an embedded client's write waits for its earlier one at the leader, even if its member gets the lock (seed %i)",
    async (seed) => {
      await withClients({ seed }, async (cluster) => {
        const { replicas, on, remoteAt, until } = cluster
        await rivalWrites(cluster)

        // The network loses the first write.
        const sending = vi.spyOn(replicaOf(replicas.replica('b')).local, 'sendToPeer').mockReturnValueOnce(true)
        const first = on('b').execute(insert('first'))
        await until(() => sending.mock.calls.length > 0)

        const beginning = remoteAt('b').transaction('write')
        const second = on('b').execute(insert('second'))
        await (await beginning).commit()
        await Promise.all([first, second])

        expect(await namesOn(on('a'))).toEqual(['first', 'second'])
      })
    },
  )
})

describe('a write that needs a thread', () => {
  const update = `UPDATE items SET name = name + ${slowOne} WHERE id < 3`

  /** Runs a write on member b while the lock is free, and returns whether the leader has got it. */
  async function isForwarded(cluster: ClientCluster, sql: string): Promise<boolean> {
    await cluster.until(() => cluster.holderSeenBy('b') === undefined)
    await rivalWrites(cluster)
    const bundlesBefore = cluster.bundles.length

    await cluster.on('b').execute(sql)
    return cluster.bundles.length > bundlesBefore
  }

  test("runs on the leader's thread for as long as it has recently been quick", async () => {
    await withClients({}, async (cluster) => {
      await cluster.on('a').execute('INSERT INTO items (name) VALUES (0)')

      // The leader returns the first one, because nobody has expected it to be slow.
      const forwarded = [await isForwarded(cluster, update), await isForwarded(cluster, update)]
      await cluster.replicas.sleep(10_000)
      forwarded.push(await isForwarded(cluster, update))

      expect(forwarded).toEqual([true, true, false])
      expect(cluster.guests).toEqual(['a', 'a'])
      expect(cluster.threadStatements.filter((sql) => sql === update)).toHaveLength(3)
      expect(await namesOn(cluster.on('c'))).toEqual([3])
    })
  })

  test('stays on its member if it was slow there', async () => {
    await withClients({}, async (cluster) => {
      const slow = taking(120, update)

      expect([await isForwarded(cluster, slow), await isForwarded(cluster, slow)]).toEqual([true, false])
    })
  })

  /** Makes member b forward this write, however long it takes. */
  async function pretendQuick(cluster: ClientCluster, sql: string): Promise<void> {
    await cluster.on('a').execute('INSERT INTO items (name) VALUES (0)')
    await rivalWrites(cluster)

    const isKnownSlow = vi.spyOn(SlowTexts.prototype, 'has').mockImplementation((text) => text === sql)
    onTestFinished(() => isKnownSlow.mockRestore())
    cluster.transactionsOf('b')['jobParts'].quickWrites.note([sql], 0)
  }

  test("is not overtaken by its client's next read if it turns out to be slow", async () => {
    await withClients({}, async (cluster) => {
      const { on, guests } = cluster
      const slow = taking(3000, update)
      await pretendQuick(cluster, slow)

      const [, names] = await Promise.all([on('b').execute(slow), namesOn(on('b'))])

      expect(guests).toEqual(['a'])
      expect(names).toEqual([1])
    })
  })

  test("is overtaken by that read while it waits for the leader's transaction", async () => {
    await withClients({}, async (cluster) => {
      const { on, bundles } = cluster
      await pretendQuick(cluster, update)
      const transaction = await on('a').transaction('write')

      const writing = on('b').execute(update)
      await cluster.until(() => bundles.length > 0)
      const names = await namesOn(on('b'))
      await Promise.all([transaction.commit(), writing])

      expect(names).toEqual([0])
    })
  })

  test('is overtaken by that read once the leader has returned it, and has begun a transaction', async () => {
    await withClients({}, async (cluster) => {
      const { on, guests } = cluster
      const returned = taking(20, `${update} RETURNING zeroblob(20000)`)
      await pretendQuick(cluster, returned)

      const writing = on('b').execute(returned)
      await cluster.until(() => guests.length > 0)
      const transaction = await on('a').transaction('write')
      const names = await namesOn(on('b'))
      await Promise.all([transaction.commit(), writing])

      expect(names).toEqual([0])
    })
  })

  test('does not make the leader keep the ticket of its next transaction', async () => {
    await withClients({}, async (cluster) => {
      const { replicas, on, guests } = cluster
      await pretendQuick(cluster, update)

      const writing = on('b').execute(update)
      await cluster.until(() => guests.length > 0)
      const transaction = await on('a').transaction('write')

      // A slow commit would outlast the time for which the leader expects another such write.
      const scheduler = cluster.transactionsOf('a')['scheduler']
      scheduler['keepsLockUntil'] = replicas.now + 60_000
      await transaction.commit()
      await replicas.sleep(20)

      // The members may need longer to agree that the ticket was given up.
      expect(scheduler.lock.isWanted).toBe(false)
      await writing
    })
  })

  test('ends soon once its caller has gone, and is known to have changed nothing', async () => {
    await withClients({}, async (cluster) => {
      const { replicas, on, remoteAt, until, guests } = cluster
      const endless = taking(3_600_000, update)
      await pretendQuick(cluster, endless)
      const caller = remoteAt('b')
      const writing = caller.execute(endless).catch((error: unknown) => error)
      await until(() => guests.length > 0)

      caller.abandon()
      const goneAt = replicas.now
      await on('a').execute(insert('next'))

      // To take the lock from the leader would need four election timeouts.
      expect(replicas.now - goneAt).toBeLessThan(400)
      expect(await writing).toMatchObject({ code: 'CLIENT_CLOSED' })
      expect(await namesOn(on('c'))).toEqual([0, 'next'])
    })
  })

  test('does not begin on the leader after its member has taken it back', async () => {
    await withClients({}, async (cluster) => {
      const { on, remoteAt, until, bundles, guests } = cluster
      const endless = taking(3_600_000, update)
      await pretendQuick(cluster, endless)
      const callers = Array.from({ length: 8 }, () => remoteAt('b'))
      const writes = Promise.allSettled(callers.map(async (caller) => caller.execute(endless)))
      await until(() => bundles.length === callers.length)

      for (const caller of callers) caller.abandon()
      await writes

      expect(guests).toEqual(['a'])
      expect(await namesOn(on('c'))).toEqual([0])
    })
  })
})

test('the leader returns the writes of another version', async () => {
  await withClients({}, async (cluster) => {
    const [leader, follower] = ['a', 'b'].map((member) => replicaOf(cluster.replicas.replica(member)))
    const answers: unknown[] = []
    follower?.signals.received.on(
      ({ bytes }) => isForwardingMessage(bytes) && answers.push(decodeForwardingMessage(bytes)),
    )

    const call = { session: 1, sequence: 9, lowest: 9 }
    const writes = [{ call, description: JSON.stringify([true, true, 'number', [[insert('old'), []]]]) }]
    const bundle = encodeForwardingMessage({ type: 'bundle', version: '2', writes })
    follower?.local.enter(() => follower.local.sendToPeer(leader?.local.self ?? '', bundle))
    await cluster.until(() => answers.length > 0)

    expect(answers).toEqual([{ type: 'returned', call }])
    expect(cluster.bundles).toEqual([])
  })
})

const localTime = "datetime('2030-01-01', 'localtime')"

test.each([
  ['a default', `CREATE TABLE t (v, at DEFAULT (${localTime}))`, 'INSERT INTO t (v) VALUES (1)'],
  ['a trigger', `CREATE TRIGGER t AFTER INSERT ON items BEGIN UPDATE items SET name = ${localTime}; END`, insert('a')],
])('the leader returns a write that uses the time zone in %s', async (_, definition, sql) => {
  await withClients({}, async (cluster) => {
    const { on, guests } = cluster
    await on('b').execute(definition)
    await cluster.until(() => cluster.holderSeenBy('b') === undefined)
    await rivalWrites(cluster)
    const beginning = vi.spyOn(LocalDatabase.prototype, 'beginWriting')
    onTestFinished(() => beginning.mockRestore())

    await on('b').execute(sql)

    expect(guests).toEqual(['a'])
    expect(new Set(beginning.mock.contexts).size).toBe(2)
  })
})

describe('writes that stay on their member', () => {
  test.each<[string, string[], string]>([
    ['of a client with a temporary table', ['CREATE TEMP TABLE items (name)'], insert('temporary')],
    ['that names the time zone', [], `INSERT INTO items (name) VALUES (${localTime})`],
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
