import { setTimeout as sleep } from 'node:timers/promises'
import { LeaseLost } from '@synod/client'
import type { Lock } from '@synod/client'
import { isFailure, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

/** Long enough for the slowest failover between two renewals. */
const leaseSeconds = 20

/** Holds a lease with a key. The key must exist while the lease is valid, and a healthy majority must keep it valid. */
export async function holdLease(trial: Trial, name: string): Promise<void> {
  await using client = trial.connect()
  while (!trial.isEnding) {
    await think(500)
    const lease = await trial.call(name, 'lease grant', async () => client.lease(leaseSeconds))
    if (isFailure(lease)) continue
    const key = `lease/${lease.id}`
    let lostAt: number | undefined
    lease.signal.addEventListener('abort', () => (lostAt = trial.now))
    const put = await trial.call(name, 'put with a lease', async () => client.put(key, '', { lease: lease.id }))
    while (!isFailure(put) && !trial.isEnding && !lease.signal.aborted) {
      const entry = await trial.call(name, 'read', async () => client.get(key))
      if (!isFailure(entry) && !lease.signal.aborted) trial.inForce('a lease does not expire before its holder is told')
      if (entry === undefined && !lease.signal.aborted)
        throw violation('a lease does not expire before its holder is told', `${key} is gone`)
      await think(1500)
    }
    const since = (lostAt ?? trial.now) - 2000 * leaseSeconds
    const recent = trial.world.faults.records.filter(
      ({ start, target }) => start >= since && trial.world.members.includes(target.name),
    )
    const mustLast = trial.health.hasMajority(name, since) && new Set(recent.map(({ start }) => start)).size <= 1
    if (mustLast) trial.inForce('a lease that is renewed at a healthy majority does not expire')
    if (mustLast && lostAt !== undefined)
      throw violation('a lease that is renewed at a healthy majority does not expire', String(lease.signal.reason))
    trial.count(lostAt === undefined ? 'leases that were kept' : 'leases that were lost')
    await trial.call(name, 'lease release', async () => lease.release())
  }
}

/** Takes turns at one lock. A holder whose signal is not aborted must have the highest token so far. */
export class Locks {
  private readonly trial: Trial
  private highestToken = 0

  constructor(trial: Trial) {
    this.trial = trial
  }

  async run(name: string): Promise<void> {
    const { trial } = this
    await using client = trial.connect()
    while (!trial.isEnding) {
      try {
        const lock = await client.lock('lock', { ttl: 3 })
        await this.hold(name, lock)
        await lock.release()
      } catch (error) {
        if (!isFailure(error) && !(error instanceof LeaseLost)) throw error
      }
      await think(300)
    }
  }

  private async hold(name: string, { token, signal }: Lock): Promise<void> {
    this.trial.count('locks that were held')
    if (this.highestToken > 0) {
      this.trial.inForce('each holder of a lock has its own token')
      this.trial.inForce('a lock has one holder at a time')
    }
    if (token === this.highestToken)
      throw violation('each holder of a lock has its own token', `${name} got ${token} again`)
    this.highestToken = Math.max(this.highestToken, token)
    for (let steps = 30 * Math.random(); steps > 0 && !signal.aborted; steps--) {
      if (token < this.highestToken)
        throw violation(
          'a lock has one holder at a time',
          `${name} holds token ${token} after ${this.highestToken} was granted`,
        )
      await sleep(200)
    }
  }
}
