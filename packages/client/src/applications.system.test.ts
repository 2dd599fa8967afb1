import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { RealCluster } from '../../server/test/fixtures/real-cluster.ts'
import { connect, Rejected } from './api/index.ts'
import type { Client, Lock } from './api/index.ts'

// Goal: service discovery, a cache and a cron leader need no retry loop of their own. Method: each runs against three
// durable members, which all stop for longer than its leases and the client's timeout.

const timeout = 2000
const ttl = 3

class Site {
  readonly cluster = new RealCluster()

  static async start(): Promise<Site> {
    const site = new Site()
    onTestFinished(async () => site.cluster.stop())
    await site.cluster.start(3)
    return site
  }

  connect(callTimeout: number = timeout): Client {
    const urls = this.cluster.members.map(({ url }) => url)
    const client = connect(urls, { timeout: callTimeout, namespace: 'shop/' })
    onTestFinished(() => client.close())
    return client
  }

  /** A client for the test's own calls, which a busy machine does not time out. */
  operator(): Client {
    return this.connect(60_000)
  }

  /** Stops all members, runs `meanwhile`, and restarts them when every lease is lost. */
  async outage(meanwhile: () => Promise<void> | void): Promise<void> {
    await Promise.all(this.cluster.members.map(async (member) => member.stop()))
    await Promise.all([meanwhile(), sleep(ttl * 1000)])
    await Promise.all(this.cluster.members.map(async (member) => member.start()))
    await this.cluster.until(async () => (await this.cluster.leader()) > 0)
  }
}

test('service discovery: instances stay registered through an outage and a revoked lease', async () => {
  const site = await Site.start()
  const [one, two, operator] = [site.operator(), site.connect(), site.operator()]
  const first = await one.register('api/1', '10.0.0.1', { ttl, retry: true })
  const instances = await site.connect().mirror({ prefix: 'api/' }, { retry: true })
  const addresses = (): string[] => instances.list().map(({ value }) => value)
  const leaseOfFirst = (): bigint | undefined => instances.get('api/1')?.lease
  const isNew = (old: bigint | undefined) => (): boolean => ![old, undefined].includes(leaseOfFirst())
  const original = leaseOfFirst()

  let second: ReturnType<Client['register']> | undefined
  await site.outage(async () => {
    second = two.register('api/2', '10.0.0.2', { ttl, retry: true })
    await expect(two.register('api/3', '10.0.0.3')).rejects.toBeInstanceOf(Rejected)
  })
  await expect.poll(isNew(original)).toBe(true)
  await expect.poll(addresses).toEqual(['10.0.0.1', '10.0.0.2'])

  // Another process takes over the key. With its long TTL, only its watch can notice what happens to the key.
  const moved = await operator.register('api/1', '10.0.0.9', { ttl: 600 })
  await first.release()
  await expect.poll(addresses).toEqual(['10.0.0.9', '10.0.0.2'])
  const revoked = leaseOfFirst()
  await site.cluster.ask(1, 'Lease/LeaseRevoke', { ID: String(revoked) })
  await expect.poll(isNew(revoked)).toBe(true)
  const deleted = leaseOfFirst()
  await operator.delete('api/1')
  await expect.poll(isNew(deleted)).toBe(true)

  // One instance shuts down, and the other dies.
  await moved.release()
  expect(await operator.count('api/1')).toBe(0)
  const { signal } = (await second) ?? {}
  two.close()
  await expect.poll(addresses).toEqual([])
  expect(signal?.reason).toMatchObject({ message: 'the client is closed' })
})

test('cache: it serves during an outage and catches up, as do watches that were asked to retry', async () => {
  const site = await Site.start()
  const [app, operator] = [site.connect(), site.operator()]
  const from = (await operator.put('price/tea', '3')).revision + 1
  const cache = await app.mirror({ prefix: 'price/' }, { retry: true })
  const watch = async (retry: boolean): Promise<unknown> => app.watch('price/tea', { from, retry }).next()
  const [patient, impatient] = [watch(true), watch(false).catch((error: unknown) => error)]

  const late: Promise<unknown>[] = []
  await site.outage(async () => {
    late.push(watch(true))
    expect(await impatient).toBeInstanceOf(Rejected)
    await expect(app.mirror('a')).rejects.toBeInstanceOf(Rejected)
    await expect(app.mirror('a', { retry: true, signal: AbortSignal.timeout(50) })).rejects.toThrow('timeout')
    expect(cache.get('price/tea')?.value).toBe('3')
  })
  await operator.put('price/tea', '4')
  await expect.poll(() => cache.get('price/tea')?.value).toBe('4')
  const change = { value: { changes: [{ value: '4' }] } }
  expect(await Promise.all([patient, ...late])).toMatchObject([change, change])
})

test('cron leader: one worker at a time runs the job, before and after an outage', async () => {
  const site = await Site.start()
  const runs: { readonly name: string; readonly token: number }[] = []
  const stops = new Map<string, AbortController>()
  const cron = async (name: string): Promise<void> => {
    const stop = new AbortController()
    stops.set(name, stop)
    const job = async ({ signal, token }: Lock): Promise<void> => {
      for (;;) {
        signal.throwIfAborted()
        runs.push({ name, token })
        await sleep(50, undefined, { signal })
      }
    }
    await site.connect().lead('cron', name, job, { ttl, retry: true, signal: stop.signal })
  }
  const shown: (string | undefined)[] = []
  const dashboard = new AbortController()
  const observe = async (): Promise<void> => {
    const options = { vacancies: true, retry: true, signal: dashboard.signal }
    for await (const name of site.connect().leaders('cron', options)) shown.push(name)
  }
  const tasks = [observe(), cron('a')]
  await expect.poll(() => shown.at(-1)).toBe('a')
  await expect.poll(() => runs.length).toBeGreaterThan(0)

  await site.outage(async () => {
    tasks.push(cron('b'))
    await expect(site.connect().tryLock('cron')).rejects.toBeInstanceOf(Rejected)
  })
  const before = runs.length
  await expect.poll(() => runs.length).toBeGreaterThan(before)
  const leader = runs.at(-1)?.name ?? ''
  stops.get(leader)?.abort()
  await expect.poll(() => runs.at(-1)?.name).not.toBe(leader)
  await expect.poll(() => shown.at(-1)).toBe(runs.at(-1)?.name)
  for (const stop of stops.values()) stop.abort()
  await expect.poll(() => shown.at(-1)).toBeUndefined()
  dashboard.abort()
  await Promise.all(tasks)

  const tokens = runs.map(({ token }) => token)
  expect(tokens).toEqual(tokens.toSorted((x, y) => x - y))
  expect(new Set(tokens).size).toBeGreaterThanOrEqual(3)
})
