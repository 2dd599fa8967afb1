import { expect, test } from 'vitest'
import { column, open, patiently } from '../../../test/fixtures/libsql/members.ts'
import { batchOf, execute, metricOf, RawStream, servedAlone, servedCluster } from '../../../test/fixtures/libsql/url.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { GatedThreads, type Gate } from '../../../test/fixtures/sqlite/gated-threads.ts'
import type { Client } from '../client/client-interface.ts'

// Goal: a statement that waits does not start once its caller has gone. Method: a gate holds all threads, or a
// transaction holds the write lock. The metrics tell when the statements wait.

const threadsMax = 8
const waitingQueries = 'synod_sql_thread_waiting_queries'
const waitingTransactions = 'synod_sql_lock_waiting_transactions'

function scanThrough(gate: Gate): string {
  return `SELECT ${gate.sql}, count(*) FROM t`
}

/** Returns a function that frees the threads again. */
async function occupyThreads(client: Client, gate: Gate): Promise<() => Promise<unknown>> {
  const queries = Array.from({ length: threadsMax }, async () => client.execute(scanThrough(gate)))
  await gate.reached(threadsMax)

  return async () => {
    gate.open()
    return Promise.all(queries)
  }
}

test('queries leave the queue for threads when their callers have gone, and never run', async () => {
  const threads = new GatedThreads()
  const [{ url, embedded }, second] = await servedCluster()
  const unwanted = threads.openGate()
  const query = scanThrough(unwanted)
  const freeThreads = await occupyThreads(embedded, threads.newGate())

  // Its stored text keeps this stream on the first member.
  const forwarded = new RawStream(url)
  await forwarded.pipeline({ type: 'store_sql', sql_id: 1, sql: query })
  forwarded.url = second.url

  const leaving = new AbortController()
  const sendAndLeave = async (stream: RawStream, ...requests: object[]): Promise<unknown> => {
    stream.options = { signal: leaving.signal }
    return stream.pipeline(...requests)
  }
  const calls = [
    sendAndLeave(new RawStream(url), execute(query)),
    sendAndLeave(new RawStream(url), batchOf(query, query)),
    sendAndLeave(new RawStream(url), execute('BEGIN READONLY'), execute(query)),
    sendAndLeave(forwarded, execute(query)),
  ]
  await expect.poll(() => metricOf(url, waitingQueries), patiently).toBe(calls.length)

  leaving.abort()
  await Promise.allSettled(calls)

  await expect.poll(() => metricOf(url, waitingQueries), patiently).toBe(0)
  await freeThreads()
  expect([await new RawStream(url).run(query), unwanted.arrivals]).toEqual([['thread'], 1])
  expect(await metricOf(url, 'synod_sql_thread_wait_seconds_total')).toBeGreaterThan(0)
})

test("an embedded client's query stops waiting for a thread at `close`", async () => {
  const threads = new GatedThreads()
  const config = { data: folder() }
  const [client, other] = [open(config), open(config)]
  await other.execute('CREATE TABLE t (v)')
  const freeThreads = await occupyThreads(other, threads.newGate())
  const member = await other.member
  const waiting = column(client, scanThrough(threads.openGate())).catch((error: unknown) => error)
  await expect.poll(() => member.prometheusMetrics(), patiently).toContain(`${waitingQueries} 1\n`)

  await client.close()

  expect(await waiting).toMatchObject({ code: 'CLIENT_CLOSED' })
  await freeThreads()
})

test('writes that wait for the lock are not applied once their callers have gone', async () => {
  const { url, embedded } = await servedAlone({}, { transactionTimeLimit: 600_000 })
  const holder = await embedded.transaction()
  const insert = 'INSERT INTO t VALUES (1)'

  const leaving = new AbortController()
  // With its pragma, the batch joins no group, so the metric counts it.
  const calls = [execute(insert), batchOf(insert, 'PRAGMA user_version'), { type: 'sequence', sql: insert }].map(
    async (request) => {
      const stream = Object.assign(new RawStream(url), { options: { signal: leaving.signal } })
      return stream.pipeline(request)
    },
  )
  await expect.poll(() => metricOf(url, waitingTransactions), patiently).toBe(calls.length)

  leaving.abort()
  await Promise.allSettled(calls)
  // By the time of this response, the member has seen the connections close.
  await new RawStream(url).run('SELECT 1')
  await holder.commit()

  expect(await new RawStream(url).run('INSERT INTO t VALUES (2)', 'SELECT sum(v) FROM t')).toEqual(['ok', '2'])
  expect(await metricOf(url, waitingTransactions)).toBe(0)
  expect(await metricOf(url, 'synod_sql_lock_wait_seconds_total')).toBeGreaterThan(0)
})
