import { choose, random, type RandomState, seeded } from 'synod/internal/core'
import { Endpoint } from '../../bench/src/endpoint.ts'
import type { Revision, Violation } from './history.ts'
import { LockLease } from './lock-lease.ts'
import { prefix, type Requests } from './requests.ts'

const lock = `${prefix}lock`
const fenced = `${prefix}fenced`
const holders = 4
/** Keeps their client numbers apart from those of the workload. */
const firstNumber = 1000
const leaseSeconds = { min: 2, span: 3 }
const callTimeoutMs = 3000
/** A client that waits longer for the lock gives up, and tries again with another lease. */
const lockTimeoutMs = 8000

export interface LockHoldersOptions {
  /** The client ports of the current members. */
  readonly ports: () => readonly number[]
  readonly seed: number
}

/**
 * Clients that compete for a lock and make fenced writes, which are conditional on the revision of their lock key. Some
 * pause for longer than their lease's TTL, and then try to write.
 */
export class LockHolders {
  /** Number of times that a client acquired the lock. */
  acquisitions = 0
  private readonly options: LockHoldersOptions
  private readonly requests: Requests
  private readonly earlyExpiries: string[] = []
  /** Leases that may still have a key. */
  private readonly open = new Set<LockLease>()
  private stopped = false
  private running: Promise<unknown> = Promise.resolve()

  constructor(options: LockHoldersOptions, requests: Requests) {
    this.options = options
    this.requests = requests
  }

  start(): void {
    this.running = Promise.all(Array.from({ length: holders }, (_, i) => this.client(i)))
  }

  /** Waits until a client acquires the lock. Returns false on timeout. */
  async changesHands(withinMs: number): Promise<boolean> {
    const { acquisitions } = this
    const deadline = performance.now() + withinMs
    while (this.acquisitions === acquisitions && performance.now() < deadline) await pause(100)
    return this.acquisitions > acquisitions
  }

  /** Revokes all leases, so that no key vanishes while the history is read. */
  async stop(): Promise<void> {
    this.stopped = true
    await this.running
    for (const lease of this.open) for (let tries = 0; tries < 10 && !(await lease.revoke()); tries++) await pause(100)
  }

  check(history: readonly Revision[]): Violation[] {
    const violation = (rule: string) => (message: string) => ({ rule, message, operations: [] })
    return [
      ...this.earlyExpiries.map(violation('a lease never expires early')),
      ...checkFence(history).map(violation('only the lock holder can make a fenced write')),
    ]
  }

  private async client(number: number): Promise<void> {
    const { seed, ports } = this.options
    const rng = seeded(seed * 1013 + number)
    while (!this.stopped) {
      const id = [1 + choose(rng, 0x7ffffffe), choose(rng, 0x7fffffff)].map((part) => part.toString(16)).join('')
      const lease = new LockLease(id, ports, choose(rng, 8))
      this.open.add(lease)

      const endpoint = new Endpoint(ports()[choose(rng, ports().length)] ?? 0)
      if (await lease.grant(leaseSeconds.min + choose(rng, leaseSeconds.span)))
        await this.hold(firstNumber + number, lease, endpoint, rng)
      endpoint.close()

      // Half of the time, let the lease expire instead of revoking it.
      if (choose(rng, 2) === 0 && (await lease.revoke())) this.open.delete(lease)
      else await lease.stop()
      await pause(random(rng) * 500)
    }
  }

  /** Acquires the lock, reads its key's revision, and makes a few writes that are conditional on that revision. */
  private async hold(client: number, lease: LockLease, endpoint: Endpoint, rng: RandomState): Promise<void> {
    const sendOptions = { endpoint, timeoutMs: callTimeoutMs, asTxn: false }
    const key = `${lock}/${lease.id}`

    const request = { type: 'lock', name: lock, lease: lease.id } as const
    const locked = await this.requests.send(client, request, { ...sendOptions, timeoutMs: lockTimeoutMs })
    if (locked.type !== 'ok') return
    this.acquisitions++

    const read = await this.requests.send(client, { type: 'read', keys: [key], serializable: false }, sendOptions)
    if (read.type !== 'ok') return
    const [held] = read.found
    if (held === undefined) return this.checkExpiry(lease, key)

    const guard = { key, modRevision: held.modRevision }
    const writes = 1 + choose(rng, 6)
    for (let n = 1; n <= writes && !this.stopped; n++) {
      lease.isRenewed = choose(rng, 5) > 0
      await pause(lease.isRenewed ? random(rng) * 1000 : random(rng) * 6000)
      const changes = [{ key: fenced, value: `${key} ${n}` }]
      const written = await this.requests.send(client, { type: 'write', changes, guard }, sendOptions)
      if (written.type === 'ok' && !written.changed) return this.checkExpiry(lease, key)
    }
  }

  /** Called when the lock's key has vanished. Records a violation if its lease was not yet due to expire. */
  private checkExpiry({ promisedUntil }: LockLease, key: string): void {
    const leftMs = Math.round(promisedUntil - performance.now())
    if (leftMs > 0) this.earlyExpiries.push(`${key} was deleted ${leftMs} ms before its lease was due to expire`)
  }
}

/** A fenced write's value contains its writer's lock key. Checks that this key exists and is the oldest. */
export function checkFence(history: readonly Revision[]): string[] {
  const violations: string[] = []
  // The lock's keys in order of creation. The first belongs to the holder.
  const queue = new Set<string>()
  for (const { revision, puts, deleted } of history) {
    for (const { key, value } of puts) {
      if (key.startsWith(`${lock}/`)) queue.add(key)
      if (key !== fenced) continue

      const [first] = queue
      const [writer] = value.split(' ')
      if (writer !== first) violations.push(`${writer} wrote at revision ${revision}, but the lock holder was ${first}`)
    }
    for (const key of deleted) queue.delete(key)
  }
  return violations
}

async function pause(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms))
}
