import { describe, expect, test, vi } from 'vitest'
import {
  firstColumn,
  insert,
  namesOn,
  rivalWrites,
  withClients,
} from '../../../test/fixtures/libsql/simulated-clients.ts'
import type { ClientCluster } from '../../../test/fixtures/libsql/simulated-clients.ts'
import { LibsqlClient } from '../client/client.ts'
import { Connection } from '../client/connection.ts'
import { statementWithoutValues } from '../client/statement.ts'
import { fixedLimit } from '../sql/result-size.ts'
import { SqlSession } from '../sql/session.ts'
import { replicaOf } from '../../replicate/replicated.ts'

// Goal: writes of different connections share a commit, and each still has the outcome that it would have alone.
// Method: in a simulated cluster that member a leads, several clients call at the same moment.

/** Returns the outcomes of some calls, and the number of runs that they have taken. */
async function inRuns({ replicas }: ClientCluster, call: () => Promise<unknown>[]) {
  let runs = 0
  replicaOf(replicas.replica('a')).signals.concluded.on(() => runs++)

  const outcomes = await Promise.allSettled(call())
  return { outcomes, runs }
}

async function countersOf(client: LibsqlClient): Promise<unknown[]> {
  const { rows } = await client.execute('SELECT last_insert_rowid(), changes(), total_changes()')
  return Array.from(rows[0] ?? [])
}

const embeddedAt = ({ transactionsOf }: ClientCluster, member: string): LibsqlClient =>
  new LibsqlClient(transactionsOf(member), { close: async () => undefined })
const remoteAt = (cluster: ClientCluster, member: string): LibsqlClient => cluster.remoteAt(member)

describe.each([
  { title: 'embedded clients on the leader', clientAt: embeddedAt, member: 'a' },
  { title: 'embedded clients on a follower', clientAt: embeddedAt, member: 'b' },
  { title: 'remote clients on the leader', clientAt: remoteAt, member: 'a' },
  { title: 'remote clients on a follower', clientAt: remoteAt, member: 'b' },
])('$title', ({ clientAt, member }) => {
  function withThreeClients(
    schema: string[],
    scenario: (cluster: ClientCluster, clients: [LibsqlClient, LibsqlClient, LibsqlClient]) => Promise<void>,
  ): Promise<void> {
    return withClients({}, async (cluster) => {
      for (const sql of schema) await cluster.on('a').execute(sql)
      await cluster.replicas.sleep(300)
      await rivalWrites(cluster)

      await scenario(cluster, [clientAt(cluster, member), clientAt(cluster, member), clientAt(cluster, member)])
    })
  }

  test('share one run, and keep their own counters', async () => {
    await withThreeClients([], async (cluster, [first, second, third]) => {
      const { outcomes, runs } = await inRuns(cluster, () => [
        first.execute(insert('first')),
        second.batch(['INSERT INTO items (name) VALUES (last_insert_rowid()), (7)'], 'write'),
        third.execute("UPDATE items SET name = 'changed' WHERE id = 1"),
      ])

      expect(runs).toBe(1)
      expect(outcomes).toMatchObject([
        { value: { lastInsertRowid: 1n } },
        { value: [{ lastInsertRowid: 3n, rowsAffected: 2 }] },
        { value: { lastInsertRowid: 0n, rowsAffected: 1 } },
      ])
      expect(await namesOn(first)).toEqual(['changed', 0, 7])
      expect(await Promise.all([first, second, third].map(countersOf))).toEqual([
        [1, 1, 1],
        [3, 2, 2],
        [0, 1, 1],
      ])
    })
  })

  test.each([
    ['a duplicate', "INSERT INTO items VALUES (1, '')", 'SQLITE_CONSTRAINT'],
    ['OR ROLLBACK', "INSERT OR ROLLBACK INTO items VALUES (1, '')", 'SQLITE_CONSTRAINT'],
    ['a type error', "INSERT INTO items VALUES (8, ''), ('text', '')", 'SQLITE_MISMATCH'],
  ])('a batch with %s is undone, and the other writes remain', async (_, failing, code) => {
    await withThreeClients([], async (cluster, [first, second, third]) => {
      const { outcomes, runs } = await inRuns(cluster, () => [
        first.execute(insert('first')),
        second.batch([insert('undone'), failing], 'write'),
        third.batch([insert('last')], 'write'),
      ])

      expect(runs).toBe(1)
      expect(outcomes).toMatchObject([
        { status: 'fulfilled' },
        { reason: { code, statementIndex: 1 } },
        { status: 'fulfilled' },
      ])
      expect(await namesOn(first)).toEqual(['first', 'last'])
      expect(await Promise.all([first, third].map(countersOf))).toEqual([
        [1, 1, 1],
        [2, 1, 1],
      ])
    })
  })

  test('a batch with an integer that its client cannot return is undone', async () => {
    await withThreeClients([], async (cluster, [first, second]) => {
      const { outcomes } = await inRuns(cluster, () => [
        first.batch([insert('undone'), 'SELECT 1 << 60'], 'write'),
        second.execute(insert('kept')),
      ])

      expect(outcomes).toMatchObject([{ reason: expect.any(RangeError) }, { status: 'fulfilled' }])
      expect(await namesOn(first)).toEqual(['kept'])
    })
  })

  test("a deferred key is checked at the end of its batch, before another client's write could satisfy it", async () => {
    const children = 'CREATE TABLE children (item REFERENCES items DEFERRABLE INITIALLY DEFERRED)'

    await withThreeClients([children], async (cluster, [first, second]) => {
      const { outcomes, runs } = await inRuns(cluster, () => [
        first.batch(['INSERT INTO children VALUES (1)'], 'write'),
        second.execute(insert('parent')),
      ])

      expect(runs).toBe(1)
      expect(outcomes).toMatchObject([{ reason: { code: 'SQLITE_CONSTRAINT' } }, { status: 'fulfilled' }])
      expect(outcomes[0]).not.toHaveProperty('reason.statementIndex')
      expect((await first.execute('SELECT * FROM children')).rows).toEqual([])
    })
  })

  test('settings, foreign keys and temporary tables affect only their own client', async () => {
    const schema = ['CREATE TABLE children (item REFERENCES items CHECK (item > 0))']

    await withThreeClients(schema, async (cluster, [unchecked, keyless, temporary]) => {
      await unchecked.execute('PRAGMA ignore_check_constraints = ON')
      await keyless.execute('PRAGMA foreign_keys = OFF')
      await temporary.execute('CREATE TEMP TABLE children (item)')
      await unchecked.execute("INSERT INTO items VALUES (-1, '')")
      const plain = clientAt(cluster, member)

      const { outcomes } = await inRuns(cluster, () =>
        [-1, 5].flatMap((item) =>
          [unchecked, keyless, temporary, plain].map(async (client) =>
            client.execute(`INSERT INTO children VALUES (${item})`),
          ),
        ),
      )

      const successes = outcomes.map(({ status }) => status === 'fulfilled')
      expect(successes).toEqual([true, false, true, false, false, true, true, false])
      expect(firstColumn(await plain.execute('SELECT item FROM children ORDER BY 1'))).toEqual([-1, 5])
    })
  })

  test("`data_version` shows another client's write in the same commit", async () => {
    await withThreeClients([], async (cluster, [first, second]) => {
      const before = firstColumn(await first.execute('PRAGMA data_version'))

      await inRuns(cluster, () => [first.execute(insert('first')), second.execute(insert('second'))])

      expect(firstColumn(await first.execute('PRAGMA data_version'))).not.toEqual(before)
    })
  })
})

test("a write does not join another client's group behind its own client's pragma", async () => {
  await withClients({}, async (cluster) => {
    const [client, other] = [cluster.on('a'), embeddedAt(cluster, 'a')]
    const like = "INSERT INTO items (name) VALUES ('a' LIKE 'A')"

    await Promise.all([client.execute('PRAGMA case_sensitive_like = ON'), other.execute(like), client.execute(like)])

    expect(await namesOn(client)).toEqual([1, 0])
  })
})

test("a query for a client's foreign keys does not wait for another client's transaction, or see it", async () => {
  await withClients({}, async (cluster) => {
    const transaction = await cluster.on('a').transaction('write')
    await transaction.execute(insert('open'))

    const query = 'SELECT foreign_keys, (SELECT name FROM items WHERE id = 1) FROM pragma_foreign_keys'
    const { rows } = await embeddedAt(cluster, 'a').execute(query)
    await transaction.commit()

    expect(Array.from(rows[0] ?? [])).toEqual([1, null])
    expect(await namesOn(cluster.on('a'))).toEqual(['open'])
  })
})

test("the `user_version` of a client's temporary database is its own", async () => {
  await withClients({}, async (cluster) => {
    const [client, other] = [cluster.on('a'), embeddedAt(cluster, 'a')]
    const versionOf = async (reader: LibsqlClient): Promise<unknown> => {
      const results = await reader.batch([insert('written'), 'PRAGMA temp.user_version'], 'write')
      return results[1]?.rows[0]?.[0]
    }

    await client.execute('PRAGMA temp.user_version = 7')

    expect([await versionOf(other), await versionOf(client)]).toEqual([0, 7])
  })
})

describe('remote callers', () => {
  test('a result beyond its limit undoes only its own write', async () => {
    await withClients({}, async (cluster) => {
      const session = new SqlSession()
      session.resultLimit = fixedLimit(100)
      const limited = new Connection(cluster.transactionsOf('a').remote, 'bigint', session)

      const { outcomes } = await inRuns(cluster, () => [
        cluster.remoteAt('a').execute(insert('first')),
        limited.execute(statementWithoutValues(`${insert('undone')} RETURNING zeroblob(1000)`)),
        cluster.remoteAt('a').execute(insert('last')),
      ])

      expect(outcomes).toMatchObject([{ status: 'fulfilled' }, { value: { type: 'failure' } }, { status: 'fulfilled' }])
      expect(await namesOn(cluster.on('a'))).toEqual(['first', 'last'])
    })
  })

  test('the limit on results does not apply to the queries that ALTER COLUMN needs', async () => {
    await withClients({}, async (cluster) => {
      const session = new SqlSession()
      session.resultLimit = fixedLimit(10)
      const limited = new Connection(cluster.transactionsOf('a').remote, 'bigint', session)
      await cluster.on('a').execute('CREATE TABLE words (word TEXT UNIQUE)')

      const change = statementWithoutValues('ALTER TABLE words ALTER COLUMN word TO word TEXT UNIQUE COLLATE NOCASE')
      const outcome = await limited.execute(change)

      expect(outcome).toMatchObject({ type: 'result' })
    })
  })

  test('a write that is forwarded after its group was undone counts its changes once', async () => {
    await withClients({}, async (cluster) => {
      const session = new SqlSession()
      session.resultLimit = fixedLimit(100)
      const limited = new Connection(cluster.transactionsOf('b').remote, 'bigint', session)
      const client = cluster.remoteAt('b')

      // Member b runs the group itself, and then learns that another member writes too.
      const calls = [
        client.execute(insert('repeated')),
        limited.execute(statementWithoutValues(`${insert('large')} RETURNING zeroblob(1000)`)),
      ]
      await cluster.replicas.sleep(0.5)
      vi.spyOn(cluster.transactionsOf('b')['scheduler'].forwarding, 'isWorthwhile', 'get').mockReturnValue(true)
      await Promise.all(calls)

      expect(cluster.guests).not.toEqual([])
      expect(firstColumn(await client.execute('SELECT total_changes()'))).toEqual([1])
    })
  })

  test.each(['a', 'b'])('the write of a caller that has left member %s is left out of its group', async (member) => {
    await withClients({}, async (cluster) => {
      await rivalWrites(cluster)
      const leaving = new Connection(cluster.transactionsOf(member).remote, 'bigint')

      const { outcomes } = await inRuns(cluster, () => {
        const calls = [
          leaving.execute(statementWithoutValues(insert('gone'))),
          cluster.remoteAt(member).execute(insert('kept')),
        ]
        leaving.abandon()
        return calls
      })

      expect(outcomes).toMatchObject([{ reason: { code: 'CLIENT_CLOSED' } }, { status: 'fulfilled' }])
      expect(await namesOn(cluster.on('a'))).toEqual(['kept'])
    })
  })
})
