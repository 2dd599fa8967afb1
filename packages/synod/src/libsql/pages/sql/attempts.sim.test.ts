import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { onThread } from '../../../../test/fixtures/libsql/held-threads.ts'
import { column } from '../../../../test/fixtures/libsql/members.ts'
import { insert, namesOn, withClients } from '../../../../test/fixtures/libsql/simulated-clients.ts'
import { NeedsThread } from '../../sql/contract.ts'
import { Attempt, QueryAttempts } from './attempts.ts'
import { cachedLengthMax } from './statement-cache.ts'

// Goal: no statement blocks the member for long, and one that moves to a thread has the effects of a single run.
// Method: a simulated cluster, in which only the count of checks ends an attempt. Member a leads.

function numbers(count: number): string {
  return `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})`
}

/** Its value is 20,000, after many more instructions than an attempt allows. */
const longCount = `(${numbers(20_000)} SELECT count(*) FROM numbers)`
const slowInsert = `INSERT INTO items (name) VALUES (${longCount})`
const counters = "SELECT last_insert_rowid() || ' ' || changes() || ' ' || total_changes()"

test('a query runs on a thread only if it exceeds a bound of its attempt', async () => {
  const quick = [
    { sql: `${numbers(500)} SELECT count(*) FROM numbers`, value: 500 },
    { sql: 'SELECT length(hex(zeroblob(1000)))', value: 2000 },
    { sql: `SELECT 'a' LIKE '${'%'.repeat(100)}'`, value: 1 },
  ]
  const slow = [
    { sql: `SELECT ${longCount}`, value: 20_000 },
    { sql: 'SELECT length(hex(zeroblob(200000)))', value: 400_000 },
    { sql: `SELECT 'a' LIKE '${'%'.repeat(200)}'`, value: 1 },
    { sql: `SELECT ${onThread}`, value: 1 },
    ...['trim', 'ltrim', 'rtrim'].map((name) => ({ sql: `SELECT ${name}('a', 'b')`, value: 'a' })),
    { sql: `SELECT 1 IN (${'0, '.repeat(cachedLengthMax / 3)}1)`, value: 1 },
  ]

  await withClients({}, async ({ on, threadStatements }) => {
    for (const { sql, value } of [...quick, ...slow]) expect(await column(on('b'), sql)).toEqual([value])

    expect([...new Set(threadStatements)]).toEqual(slow.map(({ sql }) => sql))
  })
})

test.each([
  { place: 'a CHECK', schema: "CREATE TABLE t (v CHECK (instr(v, 'x') = 0))", slowReads: 0 },
  { place: 'an index', schema: `CREATE TABLE t (v); CREATE INDEX i ON "T" (Replace (v, 'x', 'y'))`, slowReads: 0 },
  { place: 'a partial index', schema: "CREATE TABLE t (v); CREATE INDEX i ON t (v) WHERE trim(v) > ''", slowReads: 0 },
  { place: 'a generated column', schema: "CREATE TABLE t (v, w AS (instr(v, 'x')))", slowReads: 1 },
])('a function in $place gets only short values on the thread of the member', async ({ schema, slowReads }) => {
  await withClients({}, async ({ on, threadStatements }) => {
    const insertInto = (table: string, length: number): string =>
      `INSERT INTO ${table} VALUES (hex(zeroblob(${length})))`
    await on('a').executeMultiple(`${schema}; CREATE TABLE plain (v VARCHAR(10) CHECK (length(v) > 0))`)
    const earlierCount = threadStatements.length

    for (const table of ['t', 'plain'])
      for (const length of [10, 10_000]) await on('a').execute(insertInto(table, length))
    await on('a').execute('SELECT * FROM t')

    const slow = [insertInto('t', 10_000), ...Array.from({ length: slowReads }, () => 'SELECT * FROM t')]
    expect(threadStatements.slice(earlierCount)).toEqual(slow)
  })
})

test('a query that reads many pages with few instructions runs on a thread', async () => {
  await withClients({}, async ({ on, threadStatements }) => {
    await on('a').execute(`${numbers(1500)} INSERT INTO items (name) SELECT zeroblob(3000) FROM numbers`)
    const query = 'SELECT count(*) FROM items'

    expect(await column(on('b'), query)).toEqual([1500])

    expect(threadStatements).toContain(query)
  })
})

test('a statement gets its own error from a thread, and not that of its attempt', async () => {
  await withClients({}, async ({ on }) => {
    const client = on('a')

    await expect(client.execute(`SELECT json(${longCount} || '{')`)).rejects.toThrow('malformed JSON')
    await expect(client.execute('SELECT zeroblob(2000000000)')).rejects.toMatchObject({ code: 'SQLITE_TOOBIG' })
    await expect(client.execute(`INSERT INTO items (id) VALUES (${longCount}), (20000)`)).rejects.toThrow('UNIQUE')
  })
})

describe('a write that exceeds its attempt', () => {
  test.each(['a', 'b'])('is applied once, and counts once, on member %s', async (member) => {
    await withClients({}, async ({ on, threadStatements }) => {
      const manyRows = `${numbers(10_000)} INSERT OR FAIL INTO items (name) SELECT n FROM numbers`

      const { rowsAffected } = await on(member).execute(manyRows)

      expect([rowsAffected, await column(on('c'), 'SELECT count(*) FROM items')]).toEqual([10_000, [10_000]])
      expect(await column(on(member), counters)).toEqual(['10000 10000 10000'])
      expect(threadStatements.filter((sql) => sql === manyRows)).toHaveLength(1)
    })
  })

  test('goes to a thread at once the next time, even with arguments that make it quick', async () => {
    await withClients({}, async ({ on, threadStatements }) => {
      const sql = `${numbers(20_000).replace('20000', '?')} INSERT INTO items (name) SELECT max(n) FROM numbers`

      for (const count of [1, 20_000, 2]) await on('a').execute(sql, [count])

      expect(await namesOn(on('a'))).toEqual([1, 20_000, 2])
      expect(threadStatements.filter((text) => text === sql)).toHaveLength(2)
    })
  })

  test('takes its group along, whose writes keep their order and their own outcomes', async () => {
    await withClients({}, async ({ on }) => {
      const statements = [insert('before'), slowInsert, 'INSERT INTO items (id) VALUES (1)', insert('after')]

      const outcomes = await Promise.allSettled(statements.map(async (sql) => on('a').execute(sql)))

      expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled'])
      expect(await namesOn(on('b'))).toEqual(['before', 20_000, 'after'])
      expect(await column(on('a'), counters)).toEqual(['3 1 3'])
    })
  })

  test.each(['batch', 'script'])('takes its %s along, whose earlier statements count once', async (kind) => {
    await withClients({}, async ({ on }) => {
      const client = on('a')
      const statements = [insert('before'), slowInsert, insert('after')]

      await (kind === 'batch' ? client.batch(statements) : client.executeMultiple(statements.join(';')))

      expect(await namesOn(on('b'))).toEqual(['before', 20_000, 'after'])
      expect(await column(client, counters)).toEqual(['3 1 3'])
    })
  })
})

describe('an interactive transaction', () => {
  test("stays on the member's thread while its statements are quick", async () => {
    await withClients({}, async ({ on, threadStatements }) => {
      const transaction = await on('b').transaction()

      for (const name of ['first', 'second']) await transaction.execute(insert(name))
      await transaction.commit()

      expect([await namesOn(on('a')), threadStatements]).toEqual([['first', 'second'], []])
    })
  })

  test('moves to a thread with its time, its random numbers and its counters', async () => {
    await withClients({}, async ({ on, replicas, threadStatements }) => {
      const inputs = "random() || ' ' || hex(randomblob(4)) || ' ' || strftime('%f')"
      const transaction = await on('b').transaction()
      await transaction.execute(`INSERT INTO items (name) VALUES (${inputs}), (${inputs})`)
      const seen = await namesOn(transaction)
      await replicas.sleep(123)

      await transaction.execute(`INSERT INTO items (name) SELECT (${counters}) WHERE ${onThread}`)
      await transaction.commit()

      expect(await namesOn(on('a'))).toEqual([...seen, '2 2 2'])
      expect(new Set(seen).size).toBe(2)
      expect(threadStatements[0]).toContain(inputs)
    })
  })

  test('moves at a slow query, with its savepoints and after a statement that has failed', async () => {
    await withClients({}, async ({ on }) => {
      const transaction = await on('a').transaction()
      await transaction.batch([insert('kept'), 'SAVEPOINT step', insert('undone')])
      await expect(transaction.execute('INSERT INTO items (id) VALUES (1)')).rejects.toThrow('UNIQUE')

      const total = await column(transaction, `SELECT count(*) + ${longCount} FROM items`)
      await transaction.execute('ROLLBACK TO step')
      await transaction.commit()

      expect([total, await namesOn(on('b'))]).toEqual([[20_002], ['kept']])
    })
  })
})

describe('temporary objects', () => {
  test('are on a thread from the start, where slow statements and queries find them', async () => {
    await withClients({}, async ({ on, threadStatements }) => {
      const client = on('a')
      const statements = [
        'CREATE TEMP TABLE notes (v)',
        `INSERT INTO notes VALUES (${longCount})`,
        'SELECT v FROM notes',
      ]

      const results = await Promise.all(statements.map(async (sql) => column(client, sql)))

      expect(results).toEqual([[], [], [20_000]])
      expect(threadStatements).toEqual(expect.arrayContaining(statements))
    })
  })

  test('move the transaction that creates them, whose later statements may be slow', async () => {
    await withClients({}, async ({ on, threadStatements }) => {
      const client = on('a')
      const transaction = await client.transaction()
      await transaction.execute(insert('first'))
      await transaction.execute('CREATE TEMP TABLE notes AS SELECT name FROM items')
      await transaction.commit()

      const slowCopy = `INSERT INTO items (name) SELECT name || ${longCount} FROM notes`
      await client.execute(slowCopy)

      expect(threadStatements).toContain(slowCopy)
      expect(await namesOn(on('b'))).toEqual(['first', 'first20000'])
    })
  })

  test('of more clients than there are threads stay apart', async () => {
    await withClients({}, async ({ remoteAt }) => {
      const clients = Array.from({ length: 6 }, () => remoteAt('a'))

      for (const [at, client] of clients.entries()) await client.execute(`CREATE TEMP TABLE own AS SELECT ${at}`)
      const values = await Promise.all(clients.map(async (client) => column(client, 'SELECT * FROM own')))

      expect(values.flat()).toEqual([0, 1, 2, 3, 4, 5])
    })
  })
})

describe('the bounds', () => {
  /** Returns how many checks the attempt's next statement passes. */
  function checksIn(attempt: Attempt): number {
    attempt.beginStatement('SELECT 1', true)

    let checks = 0
    while (!attempt.mustStop()) checks++
    return checks
  }

  test('grow with the statements that a move would repeat, up to a limit', () => {
    const attempt = new Attempt(false)

    const checks = Array.from({ length: 1000 }, () => {
      attempt.beginCall()
      return checksIn(attempt)
    })

    expect([checks[0], checks[10], checks.at(-1)]).toEqual([64, 104, 2500])
  })

  test('end a call of very many quick statements, but not a transaction of as many calls', () => {
    const runStatements = (isOneCall: boolean) => (): void => {
      const attempt = new Attempt(false)
      for (let statement = 0; statement < 20_000; statement++) {
        if (!isOneCall) attempt.beginCall()
        attempt.beginStatement('SELECT 1', true)
      }
    }

    expect(runStatements(true)).toThrow(NeedsThread)
    expect(runStatements(false)).not.toThrow()
  })

  test('end a statement that waits for a slow disk, except in a simulation', () => {
    let now = 0
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 10))
    onTestFinished(() => clock.mockRestore())

    expect([checksIn(new Attempt(true)), checksIn(new Attempt(false))]).toEqual([2, 64])
  })

  test('shrink for the rest of a tick in which queries have done much work', async () => {
    const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
    onTestFinished(() => clock.mockRestore())
    const attempts = new QueryAttempts(true)

    const checks = Array.from({ length: 20 }, () => attempts.run(checksIn))
    await new Promise((resolve) => setImmediate(resolve))

    expect([checks[0], checks.at(-1), attempts.run(checksIn)]).toEqual([64, 2, 64])
  })
})
