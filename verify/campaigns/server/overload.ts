import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected } from '@synod/client'
import type { Client } from '@synod/client'
import { present } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import { clientUrlOf } from '../../../packages/server/src/simulation/member-configs.ts'
import { checkEveryMember } from './links.ts'
import { isFailure, root, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A check of the campaign `server`. An overloaded cluster can waste all of its capacity on writes whose callers have
// already given up, so that almost none succeeds. It must refuse some writes instead, and complete the others in time.
// But it must not refuse the writes of a patient client, which would have waited for them.
//
// A `Trial` is the run of one seed. Its methods `markInForce` and `count` assert nothing: they only record what the
// seed has put to the test. The check fails by throwing a `violation`, which names the broken guarantee.

/** The parameters of an overload: a burst of writes, followed by twice as many as the cluster can take. */
export interface Overload {
  /** The writes per second that the run's slow links allow. */
  readonly capacity: number
  readonly valueBytes: number
  /** The burst has as many writes as the cluster completes in this time. */
  readonly burstSeconds: number
  /** The members to which the writers connect. */
  readonly through: 'leader' | 'follower' | 'all'
  /** How long a writer waits for each attempt. */
  readonly timeoutMs: number
  /**
   * Whether writers send their timeout along with each call. If not, they simply cancel the call when the time is up,
   * and the member cannot know in advance when that will be.
   */
  readonly hasDeadline: boolean
  /**
   * Whether each attempt opens a new connection, as after a timeout in HTTP/1.1. It is ignored with authentication,
   * because the logins would add to the load.
   */
  readonly reconnects: boolean
}

const attemptsMax = 3
const retryPauseMs = 100
const measuredMs = 6000
/** A timeout that is too long to matter. */
const patientTimeoutMs = 60_000
/** The time between two writes of the patient clients. */
const patientIntervalMs = 500
/** The share of its capacity that the cluster must spend on writes that succeed. */
const goodputMin = 0.8
/** The TTL of the bystander's lease. It is so short that the lease expires if its renewals wait behind the writes. */
const leaseSeconds = 5

/** Checks that a healthy cluster without other clients does useful work under overload, and recovers from it. */
export async function checkOverload(trial: Trial, overload: Overload): Promise<void> {
  const { capacity, timeoutMs } = overload

  // Before the writers start, every member must serve reads.
  await checkEveryMember(trial)
  const members = await membersFor(trial, overload)
  await using writers = new Writers(trial, members, overload)
  // The bystander is a client that only keeps a lease alive. It must not suffer from the overload.
  await using bystander = trial.connectTo(present(members[0], 'the writers use a member'))
  const lease = await bystander.lease(leaseSeconds)

  // A normal load, at half of the capacity.
  await writers.writeSteadily(capacity / 2, 1000)

  // The burst, and then twice the capacity. The members begin to refuse writes only once the first writers have timed
  // out, so let a few timeouts pass before measuring.
  const onsetMs = 3 * timeoutMs
  for (let i = 0; i < overload.burstSeconds * capacity; i++) void writers.write()
  const patientWrites = writers.writePatiently(onsetMs + measuredMs)
  await writers.writeSteadily(2 * capacity, onsetMs)

  // Measure the goodput: the writes per second that succeed while the overload goes on.
  const succeededBefore = writers.succeeded
  await writers.writeSteadily(2 * capacity, measuredMs)
  const goodput = (1000 * (writers.succeeded - succeededBefore)) / measuredMs
  trial.markInForce('an overloaded cluster spends its capacity on writes that succeed')
  if (goodput < goodputMin * capacity) {
    const details = `${goodput.toFixed(1)} writes per second succeeded, of ${capacity} that are possible`
    throw violation('an overloaded cluster spends its capacity on writes that succeed', details)
  }

  // Back to the normal load. First let the last writers of the overload use up their retries.
  await writers.writeSteadily(capacity / 2, attemptsMax * timeoutMs)

  checkPatientWrites(trial, await patientWrites)

  // From now on, no write may fail.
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

/** `outcomes` has the error of each write of the patient clients, or undefined if it has succeeded. */
function checkPatientWrites(trial: Trial, outcomes: readonly (Error | undefined)[]): void {
  trial.markInForce('a patient client is not refused because of impatient ones')

  const refusals = outcomes.filter((error) => error instanceof Rejected && error.code === Code.resourceExhausted)
  if (refusals.length > 0) {
    const details = `${refusals.length} of its ${outcomes.length} writes were refused: ${refusals[0]?.message}`
    throw violation('a patient client is not refused because of impatient ones', details)
  }
}

async function membersFor({ world }: Trial, { through }: Overload): Promise<readonly string[]> {
  if (through === 'all') return world.members

  const leader = await world.leader()
  return through === 'leader' ? [leader] : world.members.filter((name) => name !== leader).slice(0, 1)
}

/** Simulates many independent writers: a new write starts on schedule, however many earlier ones are still waiting. */
class Writers {
  /** How many writes have succeeded so far. */
  succeeded = 0
  private readonly members: readonly string[]
  private readonly hasUsers: boolean
  /** One client for each member. The writes use them in turn. */
  private readonly clients: readonly Client[]
  /** Likewise, for the writes that are never given up. */
  private readonly patientClients: readonly Client[]
  private readonly overload: Overload
  private readonly value: Uint8Array
  private started = 0

  constructor({ hasUsers }: Trial, members: readonly string[], overload: Overload) {
    this.members = members
    this.hasUsers = hasUsers
    this.overload = overload
    this.value = new Uint8Array(overload.valueBytes)
    this.clients = members.map((member) => this.connectImpatiently(member))
    this.patientClients = members.map((member) => this.connect(member, patientTimeoutMs))
  }

  private connect(member: string, timeout: number): Client {
    return connect(clientUrlOf(member), { timeout, ...(this.hasUsers && { user: root }) })
  }

  private connectImpatiently(member: string): Client {
    // A client sends its timeout to the member. To simulate a writer that sends none, make it too long to matter, and
    // let `attempt` cancel the call with a signal instead.
    const { hasDeadline, timeoutMs } = this.overload
    return this.connect(member, hasDeadline ? timeoutMs : patientTimeoutMs)
  }

  /** Makes one write, with retries. Returns whether one of the attempts succeeded. */
  async write(): Promise<boolean> {
    const memberIndex = this.started % this.members.length
    this.started++

    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const error = await this.attempt(memberIndex)
      if (error === undefined) return true
      await sleep(retryPauseMs)
    }
    return false
  }

  private async attempt(memberIndex: number): Promise<Error | undefined> {
    const { hasDeadline, timeoutMs, reconnects } = this.overload
    const options = hasDeadline ? {} : { signal: AbortSignal.timeout(timeoutMs) }

    if (reconnects && !this.hasUsers) {
      await using newClient = this.connectImpatiently(present(this.members[memberIndex], 'the index is in range'))
      return await this.put(newClient, options)
    }
    return this.put(present(this.clients[memberIndex], 'there is a client for each member'), options)
  }

  /** Returns the error, or undefined if the write has succeeded. */
  private async put(client: Client, options: { signal?: AbortSignal } = {}): Promise<Error | undefined> {
    try {
      await client.put('overload', this.value, options)
    } catch (error) {
      if (isFailure(error)) return error
      throw error
    }

    this.succeeded++
    return undefined
  }

  /** Makes a few writes per second for this long, without retries. Returns their outcomes once all have ended. */
  async writePatiently(durationMs: number): Promise<(Error | undefined)[]> {
    const { patientClients } = this
    const writes: Promise<Error | undefined>[] = []

    for (let i = 0; i < durationMs / patientIntervalMs; i++) {
      writes.push(this.put(present(patientClients[i % patientClients.length], 'there is a client for each member')))
      await sleep(patientIntervalMs)
    }
    return Promise.all(writes)
  }

  /**
   * Starts writes at a fixed rate, and returns once the last one has started. The promise `finished` tells later
   * whether each write has succeeded. It is wrapped in an object, because an async method would wait for a bare
   * promise.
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
    await Promise.all([...this.clients, ...this.patientClients].map(async (client) => client.close()))
  }
}
