import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { World } from '../../../server/src/api/testing.ts'
import {
  connectApp,
  duringOutage,
  inSimulatedCluster,
  reactionMs,
  ttlSeconds,
} from '../../test/fixtures/client/outage.ts'
import { Rejected } from '../api/index.ts'
import type { Lock } from '../api/index.ts'

// A job that must run on one worker at a time needs no retry loop of its own: each worker calls `lead`. In an outage,
// all members crash for longer than the leases and the client's timeout.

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
      for await (const name of connectApp(this.world).leaders('cron', options)) this.shownLeader = name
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
    this.tasks.push(
      connectApp(this.world).lead('cron', name, job, { ttl: ttlSeconds, retry: true, signal: this.signalFor(name) }),
    )
  }

  private signalFor(name: string): AbortSignal {
    const stop = new AbortController()
    this.stops.set(name, stop)
    return stop.signal
  }

  stop(name: string): void {
    this.stops.get(name)?.abort()
  }

  /** Waits for `reactionMs`, and returns the workers that have run the job meanwhile. */
  async activeWorkers(): Promise<string[]> {
    const before = this.runs.length
    await sleep(reactionMs)
    return [...new Set(this.runs.slice(before).map(({ name }) => name))]
  }

  async finished(): Promise<void> {
    await Promise.all(this.tasks)
  }
}

test('one worker at a time runs the job, before and after an outage', () =>
  inSimulatedCluster(async (world) => {
    const cron = new Cron(world)
    cron.startDashboard()
    cron.startWorker('a')
    expect(await cron.activeWorkers()).toEqual(['a'])
    expect(cron.shownLeader).toBe('a')

    await duringOutage(world, async () => {
      cron.startWorker('b')
      await expect(connectApp(world).tryLock('cron')).rejects.toBeInstanceOf(Rejected)
    })
    // Either worker may win the election after the outage.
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
