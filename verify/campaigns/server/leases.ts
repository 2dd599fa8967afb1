import { setTimeout as sleep } from 'node:timers/promises'
import { LeaseLost } from '@synod/client'
import type { Client, Lease, Lock } from '@synod/client'
import { isFailure, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// The workloads of the campaign `server` for leases and locks. Each runs in a simulated process, whose name is
// `name`, while random faults occur.
//
// - `trial.call` makes a call, and returns its result or, instead of throwing, its failure.
// - `think` pauses for a random time.
// - `trial.markInForce` asserts nothing. It records that the run has reached a situation in which a bug would violate
//   that guarantee. A check fails only by throwing a `violation`.

/** The TTL of the leases. It is long enough for the slowest failover between two renewals. */
const leaseSeconds = 20

/** Holds one lease after another. The lease's key must exist while it is valid, and a healthy cluster must renew it. */
export async function holdLease(trial: Trial, name: string): Promise<void> {
  await using client = trial.connect()

  while (!trial.isEnding) {
    await think(500)
    const lease = await trial.call(name, 'lease grant', async () => client.lease(leaseSeconds))
    if (isFailure(lease)) continue

    // The client aborts the lease's signal to tell its holder that the lease is lost.
    let lostAt: number | undefined
    lease.signal.addEventListener('abort', () => {
      lostAt = trial.now
    })

    await keepKey(trial, name, client, lease)
    checkLeaseLasted(trial, name, lease, lostAt)

    trial.count(lostAt === undefined ? 'leases that were kept' : 'leases that were lost')
    await trial.call(name, 'lease release', async () => lease.release())
  }
}

/** Attaches a key to the lease, and reads it until the lease is lost or the run ends. */
async function keepKey(trial: Trial, name: string, client: Client, { id, signal }: Lease): Promise<void> {
  const key = `lease/${id}`
  const put = await trial.call(name, 'put with a lease', async () => client.put(key, '', { lease: id }))
  if (isFailure(put)) return

  while (!trial.isEnding && !signal.aborted) {
    const entry = await trial.call(name, 'read', async () => client.get(key))
    const hasReadUnderValidLease = !isFailure(entry) && !signal.aborted
    if (hasReadUnderValidLease) {
      trial.markInForce('a lease does not expire before its holder is told')
      if (entry === undefined) throw violation('a lease does not expire before its holder is told', `${key} is gone`)
    }
    await think(1500)
  }
}

/**
 * Checks that a lease was not lost without an excuse. `lostAt` is when its holder was told of the loss, or undefined if
 * it has lasted. The check looks back over two TTLs, in which a fault could have prevented the renewals.
 */
function checkLeaseLasted(trial: Trial, name: string, { signal }: Lease, lostAt: number | undefined): void {
  const ttlMs = 1000 * leaseSeconds
  const since = (lostAt ?? trial.now) - 2 * ttlMs
  const memberFaults = trial.world.faults.records.filter(
    ({ start, target }) => start >= since && trial.world.members.includes(target.name),
  )

  // The TTL allows for one failover, but not for several. Faults that begin at the same instant count as one.
  const faultCount = new Set(memberFaults.map(({ start }) => start)).size
  const hasExcuse = !trial.health.hasMajority(name, since) || faultCount > 1
  if (hasExcuse) return

  trial.markInForce('a lease that is renewed at a healthy majority does not expire')
  if (lostAt !== undefined)
    throw violation('a lease that is renewed at a healthy majority does not expire', String(signal.reason))
}

/**
 * Several processes take turns at one lock, and share this object. Each holder gets a fencing token that is higher than
 * all earlier ones. So a process that believes it holds the lock, while a higher token exists, is a second holder.
 */
export class Locks {
  private readonly trial: Trial
  /** The highest fencing token that any process has got for the lock, or 0 before the first. */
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

  /** Keeps the lock for up to six seconds (30 steps of 200 ms), and checks in each step that nobody else has got it. */
  private async hold(name: string, { token, signal }: Lock): Promise<void> {
    this.trial.count('locks that were held')
    // The two guarantees can be violated only from the second holder on.
    if (this.highestToken > 0) {
      this.trial.markInForce('each holder of a lock has its own token')
      this.trial.markInForce('a lock has one holder at a time')
    }

    if (token === this.highestToken)
      throw violation('each holder of a lock has its own token', `${name} got ${token} again`)

    this.highestToken = Math.max(this.highestToken, token)
    for (let stepsLeft = 30 * Math.random(); stepsLeft > 0 && !signal.aborted; stepsLeft--) {
      if (token < this.highestToken)
        throw violation(
          'a lock has one holder at a time',
          `${name} holds token ${token} after ${this.highestToken} was granted`,
        )
      await sleep(200)
    }
  }
}
