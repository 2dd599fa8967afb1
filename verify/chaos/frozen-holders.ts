import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected, type Client } from '@synod/client'
import { choose, random, type RandomState, seeded } from 'synod/internal/core'
import { Subprocess } from '../../scripts/subprocess.ts'
import type { HolderReport } from './frozen-holder.ts'
import { clientLock, type Violation } from './history.ts'

const processes = 3
/** Leases last two seconds, so some freezes are shorter and some longer. */
const frozenMs = { min: 500, span: 5000 }
const thawedMs = 1500

/** The period in which one client held the lock, on the machine's monotonic clock. */
export interface Hold {
  readonly token: number
  /** When the client learned that it held the lock. */
  readonly from: number
  /** When the lock's signal last allowed a write. */
  until: number
}

/**
 * Processes that compete for a lock through `@synod/client`, and are frozen and resumed. This process plays the
 * protected resource: it rejects a fencing token below the highest that it has seen.
 */
export class FrozenHolders {
  /** How often the holder of the lock was frozen. */
  freezes = 0
  /** Number of writes that were rejected for a stale token. */
  refused = 0
  readonly holds: Hold[] = []
  private readonly ports: () => readonly number[]
  private readonly rng: RandomState
  private readonly clients: Subprocess[] = []
  private readonly failures: string[] = []
  private holder: Subprocess | undefined
  private highestToken = 0
  private readonly end = new AbortController()
  private freezing: Promise<void> = Promise.resolve()

  constructor({ ports, seed }: { readonly ports: () => readonly number[]; readonly seed: number }) {
    this.ports = ports
    this.rng = seeded(seed * 1019)
  }

  /** `program` is the bundle of frozen-holder.ts. */
  start(program: string): void {
    for (let i = 0; i < processes; i++) {
      const client = Subprocess.fork(program)
      this.clients.push(client)
      client.child.on('message', (message: HolderReport) => this.receive(client, message))
      client.child.on('exit', () => {
        if (!this.end.signal.aborted) this.failures.push(`a client exited unexpectedly with ${client.exitStatus}`)
      })
      this.takeLock(client)
    }

    this.freezing = this.freeze()
  }

  private takeLock(client: Subprocess): void {
    client.child.send(this.ports().map((port) => `127.0.0.1:${port}`))
  }

  private receive(client: Subprocess, message: HolderReport): void {
    if (message.type === 'done') return this.takeLock(client)

    const { type, token, at } = message
    if (type === 'held') {
      this.holder = client
      this.holds.push({ token, from: at, until: at })
      return
    }

    const hold = this.holds.find((one) => one.token === token)
    if (hold !== undefined) hold.until = at

    if (token < this.highestToken) this.refused++
    else this.highestToken = token
  }

  /** Repeatedly freezes the lock holder, often for longer than its lease's TTL. */
  private async freeze(): Promise<void> {
    const { signal } = this.end
    while (!signal.aborted) {
      await sleep(random(this.rng) * thawedMs)
      const { holder } = this
      if (holder === undefined) continue

      this.freezes++
      holder.signal('SIGSTOP')
      await sleep(frozenMs.min + choose(this.rng, frozenMs.span))
      holder.signal('SIGCONT')
    }
  }

  /** Kills the processes and waits for their leases to expire, so that no key vanishes while the history is read. */
  async stop(): Promise<void> {
    this.end.abort()
    await this.freezing
    await Promise.all(this.clients.map(async (one) => one.kill()))

    const client = connect(
      this.ports().map((port) => `127.0.0.1:${port}`),
      { timeout: 1000 },
    )
    for (let tries = 0; tries < 100 && !(await isFree(client)); tries++) await sleep(100)
    client.close()
  }

  check(): Violation[] {
    return [...this.failures, ...checkHolds(this.holds)].map((message) => ({
      rule: 'a client writes only while it has the lock',
      message,
      operations: [],
    }))
  }
}

async function isFree(client: Client): Promise<boolean> {
  try {
    return (await client.list({ prefix: `${clientLock}/` })).count === 0
  } catch (error) {
    if (!(error instanceof Rejected)) throw error
    return false
  }
}

/** Checks that fencing tokens increase, and that each holder stopped writing before the next acquired the lock. */
export function checkHolds(holds: readonly Hold[]): string[] {
  const violations: string[] = []
  const byStart = holds.toSorted((a, b) => a.from - b.from)
  for (const [i, { token, from }] of byStart.entries()) {
    const previous = byStart[i - 1]
    if (previous === undefined) continue

    if (previous.token >= token) violations.push(`the holder after token ${previous.token} has token ${token}`)
    if (previous.until >= from) {
      const lateMs = Math.ceil(previous.until - from)
      violations.push(
        `the signal of token ${previous.token} allows a write ${lateMs} ms after token ${token} has the lock`,
      )
    }
  }

  return violations
}
