import { expect, onTestFinished, test } from 'vitest'
import type { Subprocess } from '../../../../../scripts/subprocess.ts'
import { clusterOf, column, open, patiently, runScript } from '../../../test/fixtures/libsql/members.ts'
import { RawStream, remote, roundRobin, send, servedCluster, withUrl } from '../../../test/fixtures/libsql/url.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { withResolvers } from '../../platform/index.ts'

// @module-tag slow
// Its quicker twin is verify/campaigns/replicate/libsql/url/campaign.sim.test.ts.

// Goal: no client is misled when a member starts, stops or dies. Method: real members, in processes where they are killed.

const insert = 'INSERT INTO t VALUES (1)'
const count = 'SELECT count(*) FROM t'

interface Running {
  readonly url: string
  readonly child: Subprocess
}

/** Starts three processes, whose database has the table `t (v)`. */
async function processes(): Promise<[Running, Running, Running]> {
  const running: Running[] = []
  for (const member of Object.values(await clusterOf('a', 'b', 'c'))) {
    const { config, url } = await withUrl(member)
    const body = "await createClient(config).execute('CREATE TABLE IF NOT EXISTS t (v)'); console.log('ready')"
    running.push({ url, child: runScript(config, body) })
  }

  await Promise.all(running.map(({ child }) => child.said(/ready/)))
  return running as [Running, Running, Running]
}

async function get(url: string): Promise<{ status: number; body: string }> {
  return send(url, '', { method: 'GET' })
}

test('if its member is killed, a transaction stays aborted on every other, and its stream works after ROLLBACK', async () => {
  const [owner, second, third] = await processes()
  const stream = new RawStream(owner.url)
  await stream.run('BEGIN', insert)

  await owner.child.kill()

  for (const { url } of [second, third]) {
    stream.url = url
    expect([await stream.run(insert), await stream.isAutocommit()]).toEqual([['SQLITE_BUSY'], false])
  }
  expect(await stream.run('ROLLBACK', count, insert, count)).toEqual(['ok', '0', 'ok', '1'])
})

test('if a member is killed after a commit, a repetition applies nothing, and has an unknown outcome', async () => {
  const [owner, other] = await processes()
  const stream = new RawStream(owner.url)
  await stream.run('BEGIN', insert)
  const repetition = Object.assign(new RawStream(other.url), { baton: stream.baton })
  await stream.run('COMMIT')

  await owner.child.kill()

  expect(await repetition.run('COMMIT')).toEqual(['SYNOD_OUTCOME_UNKNOWN'])
  expect(await repetition.run('ROLLBACK', count)).toEqual(['ok', '1'])
})

test.for(['SIGKILL', 'SIGSTOP'] as const)(
  'eight callers lose and repeat no increment through a %s of the leader',
  { timeout: 120_000 },
  async (signal) => {
    const members = await processes()
    const down = new Set<string>()
    const client = remote(
      await roundRobin(
        members.map(({ url }) => url),
        (url) => down.has(url),
      ),
    )
    await client.execute('INSERT INTO t VALUES (0)')
    const counts = { acknowledged: 0, unknown: 0 }
    let goal = Infinity
    onTestFinished(() => void (goal = 0))

    const increment = async (): Promise<void> => {
      const transaction = await client.transaction('write')
      let isCommitting = false
      try {
        const { rows } = await transaction.execute('SELECT v FROM t')
        await transaction.execute({ sql: 'UPDATE t SET v = ?', args: [Number(rows[0]?.[0]) + 1] })
        isCommitting = true
        await transaction.commit()
        counts.acknowledged++
      } catch (error) {
        if (isCommitting && (error as { code?: string }).code !== 'SQLITE_BUSY') counts.unknown++
      } finally {
        transaction.close()
      }
    }
    const callers = Array.from({ length: 8 }, async () => {
      // oxlint-disable-next-line no-unmodified-loop-condition -- The test lowers the goal while the callers wait.
      while (counts.acknowledged < goal) await increment()
    })

    await expect.poll(() => counts.acknowledged, { timeout: 40_000 }).toBeGreaterThan(15)
    const metrics = await Promise.all(members.map(({ url }) => get(`${url}/metrics`)))
    const leader = members[metrics.findIndex(({ body }) => /^synod_\w*is_leader 1$/m.test(body))] as Running
    leader.child.signal(signal)
    down.add(leader.url)

    // The requests that the balancer has given to a paused member continue when that does.
    const before = counts.acknowledged
    await expect.poll(() => counts.acknowledged, { timeout: 40_000 }).toBeGreaterThan(before + 15)
    leader.child.signal('SIGCONT')
    goal = counts.acknowledged + 15
    await Promise.all(callers)

    const { rows } = await client.execute('SELECT v FROM t')
    expect(rows[0]?.[0]).toBeGreaterThanOrEqual(counts.acknowledged)
    expect(rows[0]?.[0]).toBeLessThanOrEqual(counts.acknowledged + counts.unknown)
  },
)

test('a member that stops fails its health check first, and lets its transaction commit through another', async () => {
  const [stopping, other] = await servedCluster()
  const stream = new RawStream(stopping.url)
  await stream.run('BEGIN', insert)
  expect(await get(`${stopping.url}/health`)).toMatchObject({ status: 200 })

  const closing = stopping.embedded.close()
  const health = await get(`${stopping.url}/health`)
  await expect.poll(() => get(`${stopping.url}/health`).catch(({ code }) => code), patiently).toBe('ECONNREFUSED')
  stream.url = other.url

  expect([health.status, await stream.run('COMMIT')]).toEqual([503, ['ok']])
  await closing
  expect(await column(other.embedded, count)).toEqual([1])
})

test('a member that is still starting forwards a request once it has started', async () => {
  const { a, b, c } = await clusterOf('a', 'b', 'c')
  const owner = await withUrl(a)
  const restarting = await withUrl(b)
  const clients = [owner.config, restarting.config, c].map((config) => open(config))
  await clients[1]?.execute('CREATE TABLE t (v)')
  const stream = new RawStream(owner.url)
  await stream.run('BEGIN READONLY')
  await clients[1]?.close()

  // Another process still has the directory, so only the port is open.
  const holder = runScript(b, "await createClient(config).member; console.log('started')")
  await holder.said(/started/)
  open(restarting.config)
  await expect.poll(() => get(`${restarting.url}/health`), patiently).toMatchObject({ status: 503 })
  stream.url = restarting.url
  const counting = stream.run(count)
  await expect.poll(async () => (await get(`${restarting.url}/metrics`)).body, patiently).toContain('forwarded_total 1')
  await holder.kill()

  expect(await counting).toEqual(['0'])
})

test('statements wait for `setup`, and the health check fails until then', async () => {
  const mayFinish = withResolvers<void>()
  const { config, url } = await withUrl({ data: folder() })
  const setup = async (client: { execute(sql: string): unknown }): Promise<void> => {
    await mayFinish.promise
    await client.execute('CREATE TABLE t (v)')
  }
  await open({ ...config, setup }).member

  const counting = new RawStream(url).run(count)
  const health = await get(`${url}/health`)
  const liveness = await get(`${url}/livez`)
  mayFinish.resolve()

  expect([health.status, liveness.status, await counting]).toEqual([503, 200, ['0']])
})

test('if `setup` fails, the statements that wait for it do not run, and the port is closed', async () => {
  const mayFail = withResolvers<void>()
  const { config, url } = await withUrl({ data: folder() })
  const setup = async (): Promise<never> => {
    await mayFail.promise
    throw new Error('the migration has failed')
  }
  await open({ ...config, setup }).member
  const creating = new RawStream(url).run('CREATE TABLE t (v)')
  await get(`${url}/health`)

  mayFail.resolve()

  expect(await creating).toEqual(['SQLITE_BUSY'])
  await expect.poll(() => get(`${url}/health`).catch(({ code }) => code), patiently).toBe('ECONNREFUSED')
})
