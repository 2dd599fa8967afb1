import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected, Unknown } from '@synod/client'
import type { Client, Credentials } from '@synod/client'
import { Cluster } from '@synod/client/internal/cluster'
import { clientUrlOf } from '../../../packages/server/src/simulation/member-configs.ts'
import type { SimulatedWorld } from '../../../packages/server/src/simulation/simulated-world.ts'
import type { Guarantee } from './guarantees.ts'
import { Health, settleMs } from './health.ts'

/** The client's default timeout for a call. */
const timeoutMs = 10_000
/** A call may end this much later than its timeout, before it counts as overdue. */
const overdueMarginMs = 1000

export const root: Credentials = { name: 'root', password: 'root' }

/**
 * The error that a check throws to fail the seed. Its first line has only the guarantee, and no details. A failed seed
 * is repeated with fewer and fewer faults, and that first line decides whether it still fails in the same way.
 */
export function violation(guarantee: Guarantee, details: string): Error {
  return new Error(`violated: ${guarantee}\n${details}`)
}

/**
 * Whether this is one of the two errors with which a client's call may fail under faults: `Rejected` if the call has
 * had no effect, or `Unknown` if it may have had one.
 */
export function isFailure(outcome: unknown): outcome is Rejected | Unknown {
  return outcome instanceof Rejected || outcome instanceof Unknown
}

/** A client's pause between two steps. It waits for a random time with this mean. */
export async function think(meanMs: number): Promise<void> {
  await sleep(2 * meanMs * Math.random())
}

/**
 * One seed's run of the campaign `server`. Its workloads and checks share this object: the simulated world, the ways
 * to connect to it, the outcomes of writes, and the statistics on what was tested.
 */
export class Trial {
  readonly world: SimulatedWorld
  /** Tells whether the faults so far can excuse a failure. */
  readonly health: Health
  /** Whether authentication is enabled. */
  readonly hasUsers: boolean
  /** Set when the random faults are over. */
  isHealed = false
  /** Set when the workloads should finish their current step and return. */
  isEnding = false
  /** The acknowledged writes to the test's keys (`kv/…`), with the simulated time of each response. */
  readonly writes: { readonly revision: number; readonly at: number }[] = []
  /** The values of the writes that were rejected. */
  readonly rejectedValues: Set<string> = new Set()
  private readonly counts: Map<string, number>
  private readonly guaranteesInForce: Set<Guarantee>

  /**
   * The trial adds to `counts` and `inForce`, which belong to the caller. See the methods `count` and `markInForce`.
   */
  constructor(
    world: SimulatedWorld,
    hasUsers: boolean,
    counts: Map<string, number>,
    inForce: Set<Guarantee> = new Set(),
  ) {
    this.world = world
    this.health = new Health(world)
    this.hasUsers = hasUsers
    this.counts = counts
    this.guaranteesInForce = inForce
  }

  /** The simulated time, in milliseconds. */
  get now(): number {
    return this.world.site.loop.now
  }

  /** Whether a `compaction` fault has begun, after which a watch may fail as `Compacted`. */
  get mayBeCompacted(): boolean {
    return this.world.faults.records.some(({ type }) => type === 'compaction')
  }

  /** Counts an event for the statistics. */
  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  /** Records that the run has reached a situation in which a bug would violate this guarantee. It asserts nothing. */
  markInForce(guarantee: Guarantee): void {
    this.guaranteesInForce.add(guarantee)
  }

  /** A client that knows all members, and tries the one with the index `first` before the others. */
  connect(user: Credentials = root, first: number = this.anyMemberIndex()): Client {
    return connect(this.endpointsFrom(first), this.hasUsers ? { user } : {})
  }

  /** A client that gives up on each call after `timeout` milliseconds. It tries a random member first. */
  connectImpatiently(timeout: number): Client {
    const endpoints = this.endpointsFrom(this.anyMemberIndex())
    return connect(endpoints, { timeout, ...(this.hasUsers && { user: root }) })
  }

  private anyMemberIndex(): number {
    return Math.floor(Math.random() * this.world.members.length)
  }

  private endpointsFrom(first: number): string[] {
    const { endpoints } = this.world
    return [...endpoints.slice(first), ...endpoints.slice(0, first)]
  }

  /** A client that knows only this member. */
  connectTo(member: string): Client {
    return connect(clientUrlOf(member), this.hasUsers ? { user: root } : {})
  }

  /** A client for any RPC, as root. It knows all members, or only the given one. */
  connectAdmin(member?: string): Cluster {
    const hosts = member === undefined ? this.world.members : [member]
    const endpoints = hosts.map((host) => ({
      url: `http://${host}:2379`,
      host,
      port: 2379,
      secure: false,
    }))
    return new Cluster({ endpoints, user: root, timeout: timeoutMs })
  }

  /**
   * Makes a call, and returns its result or, instead of throwing, its failure. It also checks two guarantees: the call
   * ends within its timeout, and it succeeds if the cluster is healthy enough.
   *
   * `caller` is the name of the calling process, and `label` names the call in reports. `isExpected` selects the errors
   * that are proper responses and so count as success, such as a denied permission.
   */
  async call<Result>(
    caller: string,
    label: string,
    makeCall: () => Promise<Result>,
    isExpected: (error: Error) => boolean = () => false,
  ): Promise<Result | Rejected | Unknown> {
    const start = this.now

    // A caller that was paused is excused, because its own timeout could not fire. Otherwise the exception from this
    // timer is uncaught, which fails the seed.
    const overdueTimer = setTimeout(() => {
      if (!this.health.wasPaused(caller, start))
        throw violation('a call ends within its timeout', `${caller}: ${label}`)
    }, timeoutMs + overdueMarginMs)

    const outcome = await makeCall().catch((error: unknown) => {
      if (isFailure(error)) return error
      throw error
    })
    clearTimeout(overdueTimer)
    if (!this.health.wasPaused(caller, start)) this.markInForce('a call ends within its timeout')

    const hasFailed = isFailure(outcome) && !isExpected(outcome)
    this.count(hasFailed ? `calls that failed as ${outcome.name}` : 'calls that got a response')

    if (this.health.owesService(caller, start)) {
      this.count('calls that had to succeed')
      this.markInForce('a call succeeds while a healthy majority is reachable')

      if (hasFailed && !this.wasWriteAtSlowMember(outcome, start)) {
        const details = `${caller}: ${label}, sent at ${(start / 1000).toFixed(3)} s: ${outcome.message}`
        throw violation('a call succeeds while a healthy majority is reachable', details)
      }
    }
    return outcome
  }

  /**
   * The one failure that is allowed despite a healthy majority. Once a slow member has a write, the client cannot send
   * it to another member, or it might be applied twice. So the write may time out, with an unknown outcome.
   */
  private wasWriteAtSlowMember(failure: Rejected | Unknown, start: number): boolean {
    // Clients get `settleMs` to adapt when a fault ends, so a member that was slow shortly before the call counts too.
    const slowMembers = this.health.slowMembers(start - settleMs)
    // A failure's message begins with the URL of the member that got the call.
    return failure instanceof Unknown && slowMembers.some((name) => failure.message.startsWith(clientUrlOf(name)))
  }
}
