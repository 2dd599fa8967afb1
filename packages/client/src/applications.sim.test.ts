import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCluster } from '../../server/src/api/testing.ts'
import type { World } from '../../server/src/api/testing.ts'
import { Rejected } from './api/index.ts'
import type { Client, Lock } from './api/index.ts'

// Goal: service discovery, a cache and a cron leader need no retry loop of their own. Method: each runs against three
// simulated members, which all crash for longer than its leases and the client's timeout.

const ttl = 3
/** Long enough for a healthy cluster to deliver a change, and for a client to react to it. */
const reactionMs = 2000
/** Long enough for clients to reconnect, and for the leases from before an outage to expire. */
const recoveryMs = 10_000

async function simulate(scenario: (world: World) => Promise<void>): Promise<void> {
  await simulateCluster({ seeds: 1, faults: [] }, scenario)
}

function connect(world: World): Client {
  return world.connect({ timeout: 2000, namespace: 'shop/' })
}

/** Crashes all members, runs `meanwhile`, and restarts them when every lease is lost. */
async function outage(world: World, meanwhile: () => Promise<void>): Promise<void> {
  for (const member of world.members) world.inject('crash', member)
  await Promise.all([meanwhile(), sleep(ttl * 1000)])

  await world.heal()
  await sleep(recoveryMs)
}

interface Directory {
  addresses(): string[]
  leaseOf(key: string): bigint
}

/** The registered instances, as a consumer's mirror shows them. */
async function directoryOf(world: World): Promise<Directory> {
  const instances = await connect(world).mirror({ prefix: 'api/' }, { retry: true })
  return {
    addresses: () => instances.list().map(({ value }) => value),
    leaseOf: (key) => instances.get(key)?.lease ?? expect.unreachable(`${key} is not registered`),
  }
}

test('service discovery: instances register again after an outage, and new ones wait for its end', () =>
  simulate(async (world) => {
    await connect(world).register('api/1', '10.0.0.1', { ttl, retry: true })
    const directory = await directoryOf(world)
    const original = directory.leaseOf('api/1')

    await outage(world, async () => {
      const late = connect(world)
      void late.register('api/2', '10.0.0.2', { ttl, retry: true })
      await expect(late.register('api/3', '10.0.0.3')).rejects.toBeInstanceOf(Rejected)
    })

    expect(directory.leaseOf('api/1')).not.toBe(original)
    expect(directory.addresses()).toEqual(['10.0.0.1', '10.0.0.2'])
  }))

test("service discovery: an instance that is released leaves its successor's key alone", () =>
  simulate(async (world) => {
    const first = await connect(world).register('api/1', '10.0.0.1', { ttl, retry: true })
    const directory = await directoryOf(world)
    await outage(world, async () => undefined)

    await connect(world).register('api/1', '10.0.0.9', { ttl: 600 })
    await first.release()
    await sleep(reactionMs)

    expect(directory.addresses()).toEqual(['10.0.0.9'])
  }))

test('service discovery: an instance registers again if its lease is revoked or its key is deleted', () =>
  simulate(async (world) => {
    // With this TTL, only its watch can notice what happens to the key.
    const operator = connect(world)
    const instance = await connect(world).register('api/1', '10.0.0.1', { ttl: 600 })
    const directory = await directoryOf(world)

    // Each registration has a new lease.
    const firstLease = directory.leaseOf('api/1')
    const body = JSON.stringify({ ID: String(firstLease) })
    await fetch(`${world.endpoints[0]}/v3/lease/revoke`, { method: 'POST', body })
    await sleep(reactionMs)
    const secondLease = directory.leaseOf('api/1')
    expect(secondLease).not.toBe(firstLease)

    await operator.delete('api/1')
    await sleep(reactionMs)
    expect(directory.leaseOf('api/1')).not.toBe(secondLease)

    await instance.release()
    expect(await operator.count('api/1')).toBe(0)
  }))

test('service discovery: an instance disappears when its client is closed', () =>
  simulate(async (world) => {
    const client = connect(world)
    const { signal } = await client.register('api/1', '10.0.0.1', { ttl, retry: true })
    const directory = await directoryOf(world)

    client.close()
    await sleep(ttl * 1000 + reactionMs)

    expect(directory.addresses()).toEqual([])
    expect(signal.reason).toMatchObject({ message: 'the client is closed' })
  }))

test('cache: it serves during an outage and catches up, as do watches that were asked to retry', () =>
  simulate(async (world) => {
    const app = connect(world)
    const operator = connect(world)
    // The watches begin after this put, so the first change that they see is the one after the outage.
    const from = (await operator.put('price/tea', '3')).revision + 1
    const cache = await app.mirror({ prefix: 'price/' }, { retry: true })
    const watch = async (retry: boolean): Promise<unknown> => app.watch('price/tea', { from, retry }).next()
    const retrying = [watch(true)]
    const notRetrying = watch(false).catch((error: unknown) => error)

    await outage(world, async () => {
      retrying.push(watch(true))
      expect(await notRetrying).toBeInstanceOf(Rejected)
      await expect(app.mirror('a')).rejects.toBeInstanceOf(Rejected)
      await expect(app.mirror('a', { retry: true, signal: AbortSignal.timeout(50) })).rejects.toThrow('timeout')
      expect(cache.get('price/tea')?.value).toBe('3')
    })
    await operator.put('price/tea', '4')
    await sleep(reactionMs)

    expect(cache.get('price/tea')?.value).toBe('4')
    const change = { value: { changes: [{ value: '4' }] } }
    expect(await Promise.all(retrying)).toMatchObject([change, change])
  }))

/** Workers that compete for one job, and a dashboard that shows their leader. */
class Cron {
  readonly runs: { readonly name: string; readonly token: number }[] = []
  shownLeader: string | undefined
  private readonly world: World
  private readonly stops = new Map<string, AbortController>()
  private readonly tasks: Promise<unknown>[] = []

  constructor(world: World) {
    this.world = world
  }

  startDashboard(): void {
    const options = { vacancies: true, retry: true, signal: this.signalFor('dashboard') }
    const observe = async (): Promise<void> => {
      for await (const name of connect(this.world).leaders('cron', options)) this.shownLeader = name
    }
    this.tasks.push(observe())
  }

  startWorker(name: string): void {
    const job = async ({ signal, token }: Lock): Promise<void> => {
      for (;;) {
        signal.throwIfAborted()
        this.runs.push({ name, token })
        await sleep(50, undefined, { signal })
      }
    }
    this.tasks.push(connect(this.world).lead('cron', name, job, { ttl, retry: true, signal: this.signalFor(name) }))
  }

  private signalFor(name: string): AbortSignal {
    const stop = new AbortController()
    this.stops.set(name, stop)
    return stop.signal
  }

  stop(name: string): void {
    this.stops.get(name)?.abort()
  }

  /** The workers that run the job within the next moment. */
  async activeWorkers(): Promise<string[]> {
    const before = this.runs.length
    await sleep(reactionMs)
    return [...new Set(this.runs.slice(before).map(({ name }) => name))]
  }

  async finished(): Promise<void> {
    await Promise.all(this.tasks)
  }
}

test('cron leader: one worker at a time runs the job, before and after an outage', () =>
  simulate(async (world) => {
    const cron = new Cron(world)
    cron.startDashboard()
    cron.startWorker('a')
    expect(await cron.activeWorkers()).toEqual(['a'])
    expect(cron.shownLeader).toBe('a')

    await outage(world, async () => {
      cron.startWorker('b')
      await expect(connect(world).tryLock('cron')).rejects.toBeInstanceOf(Rejected)
    })
    const leader = cron.shownLeader ?? expect.unreachable('there is no leader')
    expect(await cron.activeWorkers()).toEqual([leader])

    const successor = leader === 'a' ? 'b' : 'a'
    cron.stop(leader)
    expect(await cron.activeWorkers()).toEqual([successor])
    expect(cron.shownLeader).toBe(successor)

    cron.stop(successor)
    expect(await cron.activeWorkers()).toEqual([])
    expect(cron.shownLeader).toBeUndefined()
    cron.stop('dashboard')
    await cron.finished()

    // Each leadership has a higher fencing token. There was one before the outage, and at least two after it.
    const tokens = cron.runs.map(({ token }) => token)
    expect(tokens).toEqual(tokens.toSorted((x, y) => x - y))
    expect(new Set(tokens).size).toBeGreaterThanOrEqual(3)
  }))
