import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@synod/client'
import type { Client } from '@synod/client'
import { present } from 'synod/internal/core'
import { clientUrlOf } from '../member-program.ts'
import { checkEveryMember } from './links.ts'
import { isFailure, root, violation } from './trial.ts'
import type { Trial } from './trial.ts'

/** A burst, followed by twice as many writes as the cluster can take. Each writer retries. */
export interface Overload {
  /** The writes per second that the run's bottlenecks allow. */
  readonly capacity: number
  readonly valueBytes: number
  /** The burst has as many writes as the cluster completes in this time. */
  readonly burstSeconds: number
  /** The members to which the writers connect. */
  readonly through: 'leader' | 'follower' | 'all'
  readonly timeoutMs: number
  /** A writer without a deadline just cancels its call, so the member cannot know when that will happen. */
  readonly hasDeadline: boolean
}

const attemptsMax = 3
const retryPauseMs = 100
const measuredMs = 6000
/** The share of its capacity that the cluster must spend on writes that succeed. */
const goodputMin = 0.8
/** A lease of this TTL expires if its renewals wait behind the writes. */
const leaseSeconds = 5

/**
 * Checks that an idle, healthy cluster does useful work under overload, and recovers from it. Some seeds of the
 * campaign end with this.
 */
export async function checkOverload(trial: Trial, overload: Overload): Promise<void> {
  const { capacity, timeoutMs } = overload
  await checkEveryMember(trial)
  const members = await membersFor(trial, overload)
  await using writers = new Writers(trial, members, overload)
  await using bystander = trial.connectTo(present(members[0], 'the writers use a member'))
  const lease = await bystander.lease(leaseSeconds)

  // A normal load, at half of the capacity.
  await writers.writeSteadily(capacity / 2, 1000)

  // The burst, and then the overload. The members begin to refuse writes once the first writers have timed out.
  for (let i = 0; i < overload.burstSeconds * capacity; i++) void writers.write()
  await writers.writeSteadily(2 * capacity, 3 * timeoutMs)

  // Measure the goodput: the writes per second that succeed while the overload goes on.
  const before = writers.succeeded
  await writers.writeSteadily(2 * capacity, measuredMs)
  const goodput = (1000 * (writers.succeeded - before)) / measuredMs
  trial.markInForce('an overloaded cluster spends its capacity on writes that succeed')
  if (goodput < goodputMin * capacity) {
    const details = `${goodput.toFixed(1)} writes per second succeeded, of ${capacity} that are possible`
    throw violation('an overloaded cluster spends its capacity on writes that succeed', details)
  }

  // Back to the normal load. Once the last writers of the overload have stopped retrying, no write may fail.
  await writers.writeSteadily(capacity / 2, attemptsMax * timeoutMs)
  const { finished } = await writers.writeSteadily(capacity / 2, 2000)
  const outcomes = await finished
  const failures = outcomes.filter((isWritten) => !isWritten).length
  if (failures > 0) {
    const details = `${failures} of ${outcomes.length} writes failed after the overload had ended`
    throw violation('a call succeeds while a healthy majority is reachable', details)
  }

  if (lease.signal.aborted)
    throw violation('a lease that is renewed at a healthy majority does not expire', String(lease.signal.reason))
  trial.count('overloads that the cluster had to serve')
}

async function membersFor({ world }: Trial, { through }: Overload): Promise<readonly string[]> {
  if (through === 'all') return world.members

  const leader = await world.leader()
  return through === 'leader' ? [leader] : world.members.filter((name) => name !== leader).slice(0, 1)
}

/** Independent writers: a new one starts on schedule, however many are still waiting. */
class Writers {
  succeeded = 0
  private readonly clients: readonly Client[]
  private readonly overload: Overload
  private readonly value: Uint8Array
  private started = 0

  constructor({ hasUsers }: Trial, members: readonly string[], overload: Overload) {
    const timeout = overload.hasDeadline ? overload.timeoutMs : 60_000
    this.clients = members.map((member) => connect(clientUrlOf(member), { timeout, ...(hasUsers && { user: root }) }))
    this.overload = overload
    this.value = new Uint8Array(overload.valueBytes)
  }

  /** Makes one write, with retries. Returns whether one of the attempts succeeded. */
  async write(): Promise<boolean> {
    const { hasDeadline, timeoutMs } = this.overload
    const client = present(this.clients[this.started % this.clients.length], 'there is a client for each member')
    this.started++

    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      try {
        const options = hasDeadline ? {} : { signal: AbortSignal.timeout(timeoutMs) }
        await client.put('overload', this.value, options)
        this.succeeded++
        return true
      } catch (error) {
        if (!isFailure(error)) throw error
      }
      await sleep(retryPauseMs)
    }
    return false
  }

  /**
   * Starts writes at a fixed rate, and returns once the last one has started. `finished` then tells for each write
   * whether it succeeded. It is wrapped in an object so that awaiting this method does not wait for it.
   */
  async writeSteadily(perSecond: number, durationMs: number): Promise<{ finished: Promise<boolean[]> }> {
    const start = performance.now()
    const writes: Promise<boolean>[] = []
    while (performance.now() < start + durationMs) {
      writes.push(this.write())
      const nextStart = start + (1000 * writes.length) / perSecond
      await sleep(Math.max(0, nextStart - performance.now()))
    }
    return { finished: Promise.all(writes) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.clients.map(async (client) => client.close()))
  }
}
