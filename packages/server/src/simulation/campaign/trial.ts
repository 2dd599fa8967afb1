import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected, Unknown } from '@synod/client'
import type { Client, Credentials } from '@synod/client'
import { Cluster } from '@synod/client/internal/cluster'
import { clientUrlOf } from '../member-program.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import type { Guarantee } from './guarantees.ts'
import { Health, settleMs } from './health.ts'

/** The client's default timeout for a call. */
const timeoutMs = 10_000

export const root: Credentials = { name: 'root', password: 'root' }

/**
 * The error that a check throws to fail the seed. Its first line names the guarantee, because a failed seed is repeated
 * with fewer faults for as long as that line stays the same.
 */
export function violation(guarantee: Guarantee, details: string): Error {
  return new Error(`violated: ${guarantee}\n${details}`)
}

/** Whether this is one of the two errors with which a client's call may fail under faults. */
export function isFailure(outcome: unknown): outcome is Rejected | Unknown {
  return outcome instanceof Rejected || outcome instanceof Unknown
}

/** Waits for a random time with this mean. */
export async function think(meanMs: number): Promise<void> {
  await sleep(2 * meanMs * Math.random())
}

/**
 * What the workloads and checks of one seed of the server's campaign share: the world, the ways to connect to it, the
 * acknowledged writes, and the statistics on which checks were made.
 */
export class Trial {
  readonly world: SimulatedWorld
  readonly health: Health
  /** Whether authentication is enabled. */
  readonly hasUsers: boolean
  /** Set when the random faults are over. */
  isHealed = false
  /** Set when the workloads should finish their current step and return. */
  isEnding = false
  /** The acknowledged writes under `kv/`, with the world time of each response. */
  readonly writes: { readonly revision: number; readonly at: number }[] = []
  /** The values of the writes that were rejected. */
  readonly rejectedValues: Set<string> = new Set()
  private readonly counts: Map<string, number>
  private readonly guaranteesInForce: Set<Guarantee>

  /** The trial adds to `counts` and `inForce`, which belong to the caller. See the methods `count` and `markInForce`. */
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

  get now(): number {
    return this.world.site.loop.now
  }

  /** Whether a `compaction` fault has begun, after which a watch may fail as `Compacted`. */
  get mayBeCompacted(): boolean {
    return this.world.faults.records.some(({ type }) => type === 'compaction')
  }

  /** Counts an event for the campaign's statistics. */
  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  /** Records that a guarantee's precondition holds, so that a bug would violate it. */
  markInForce(guarantee: Guarantee): void {
    this.guaranteesInForce.add(guarantee)
  }

  /** A client that prefers the member with the index `first`. */
  connect(user: Credentials = root, first: number = Math.floor(Math.random() * this.world.members.length)): Client {
    const { endpoints } = this.world
    return connect([...endpoints.slice(first), ...endpoints.slice(0, first)], this.hasUsers ? { user } : {})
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
   * Makes a call for the process `client`, and returns its result or its failure. Checks that it ends within its
   * timeout, and that it succeeds if the client has had a healthy majority for a while. `what` names the call in
   * reports. `isExpected` selects the errors that are proper responses, such as a denied permission.
   */
  async call<Result>(
    client: string,
    what: string,
    call: () => Promise<Result>,
    isExpected: (error: Error) => boolean = () => false,
  ): Promise<Result | Rejected | Unknown> {
    const start = this.now
    const overdue = setTimeout(() => {
      if (!this.health.wasPaused(client, start)) throw violation('a call ends within its timeout', `${client}: ${what}`)
    }, timeoutMs + 1000)

    const outcome = await call().catch((error: unknown) => {
      if (isFailure(error)) return error
      throw error
    })
    clearTimeout(overdue)

    if (!this.health.wasPaused(client, start)) this.markInForce('a call ends within its timeout')
    const hasFailed = isFailure(outcome) && !isExpected(outcome)
    this.count(hasFailed ? `calls that failed as ${outcome.name}` : 'calls that got a response')

    if (!this.health.owesService(client, start)) return outcome
    this.count('calls that had to succeed')
    this.markInForce('a call succeeds while a healthy majority is reachable')
    if (!hasFailed) return outcome

    // A write cannot be sent again once a member has it, so it may time out at a slow member.
    const slow = this.health.slowMembers(start - settleMs)
    const wentToSlowMember = slow.some((name) => outcome.message.startsWith(clientUrlOf(name)))
    if (outcome instanceof Unknown && wentToSlowMember) return outcome

    const details = `${client}: ${what}, sent at ${(start / 1000).toFixed(3)} s: ${outcome.message}`
    throw violation('a call succeeds while a healthy majority is reachable', details)
  }
}
