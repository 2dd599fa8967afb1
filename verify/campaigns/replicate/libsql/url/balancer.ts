import { limitsFor, type Limits } from '../../../../../packages/synod/src/libsql/hrana/limits.ts'
import { replicaOf } from '../../../../../packages/synod/src/replicate/replicated.ts'
import { pause } from '../../trial.ts'
import { chooseFrom } from '../caller.ts'
import type { LibsqlTrial } from '../trial.ts'
import type { Mishap, UrlPlan } from './plan.ts'
import { SimulatedServer, type HttpRequest, type HttpResponse } from './server.ts'
import { connect, type SimulatedSocket } from './tunnel.ts'

const delayMsMax = 200
const downloadMsMax = 100
const outageMsMax = 300

const memoryBytes = 2 ** 30

interface BalancerParts {
  readonly trial: LibsqlTrial
  readonly plan: UrlPlan
  /** Whether there are mishaps, and the plan's strict limits apply. */
  readonly hasFaults: boolean
  /** Ends the run with an error. */
  readonly fail: (error: unknown) => void
}

export interface Delivery {
  /** Whether the balancer may send the request twice. */
  readonly isRepeatable: boolean
  /** Whether it may end a transaction that an earlier request has begun. */
  readonly endsTransaction?: boolean
  /** For a request in a burst, which takes no time to arrive. */
  readonly burst?: Burst | undefined
}

/** Many requests that arrive at the same instant. */
export interface Burst {
  /** Each request goes to one of these. */
  readonly members: readonly string[]
}

/** Everything between the clients and the members' databases: a balancer, the network, and each member's URL. */
export class Balancer {
  readonly hasFaults: boolean
  /** The number of requests that it has got. */
  received = 0
  private readonly trial: LibsqlTrial
  private readonly plan: UrlPlan
  private readonly limits: Limits
  private readonly fail: (error: unknown) => void
  /** By the incarnation of a member. */
  private readonly servers = new Map<object, SimulatedServer>()
  /** The deliveries and restarts in progress. Some outlast their client's wait. */
  private pending = 0

  constructor({ trial, plan, hasFaults, fail }: BalancerParts) {
    this.trial = trial
    this.plan = plan
    this.hasFaults = hasFaults
    this.fail = fail
    this.limits = { ...limitsFor(memoryBytes), ...plan.pacingLimits, ...(hasFaults && plan.strictLimits) }
  }

  /** Whether no message is on its way or running. */
  get isIdle(): boolean {
    return this.pending === 0 && [...this.servers.values()].every(({ runningMessages }) => runningMessages === 0)
  }

  meets(mishap: Mishap): boolean {
    return this.hasFaults && this.trial.replicas.choose(1000) < this.plan.mishaps[mishap]
  }

  /** Resolves with undefined if the client gets no response. The request may then still be on its way. */
  async send(
    request: HttpRequest,
    { isRepeatable, endsTransaction = false, burst }: Delivery,
  ): Promise<HttpResponse | undefined> {
    const { replicas } = this.trial
    this.received++
    if (this.meets('lost request')) return undefined

    const isLate = this.meets('delay')
    let responding = this.deliver(request, isLate ? pause(this.trial, delayMsMax) : undefined, burst)

    // Few messages end a transaction, but the error for their second copy decides whether it is applied twice.
    const isAimedAt = endsTransaction && this.hasFaults && replicas.choose(2) === 0
    if (isRepeatable && (isAimedAt || this.meets('repetition'))) responding = this.repeat(request, responding)

    if (isLate && replicas.choose(2) === 0) return undefined

    const response = await responding
    return this.meets('lost response') ? undefined : response
  }

  /** Sends a second copy, beside the first or after it. The client gets the response to either. */
  private async repeat(
    request: HttpRequest,
    first: Promise<HttpResponse | undefined>,
  ): Promise<HttpResponse | undefined> {
    const { replicas, checks } = this.trial
    checks.count('URL: repeated messages')

    const second = this.deliver(request, replicas.choose(2) === 0 ? first : pause(this.trial, 10))
    return replicas.choose(4) === 0 ? first : second
  }

  private async deliver(
    request: HttpRequest,
    after: Promise<unknown> | undefined,
    burst?: Burst,
  ): Promise<HttpResponse | undefined> {
    const { replicas } = this.trial

    return this.inBackground(async () => {
      await after
      if (burst === undefined) await replicas.sleep(replicas.choose(2))

      const running = (burst ?? replicas).members.flatMap((member) => this.serverOf(member) ?? [])
      if (running.length === 0) {
        await pause(this.trial, outageMsMax)
        return undefined
      }

      const departure = this.meets('departure') ? replicas.sleep(replicas.choose(15)) : undefined
      const server = chooseFrom(replicas, running)
      if (this.meets('slow download')) void this.downloadSlowly(server)
      return server.serve(request, departure)
    })
  }

  /** Another client reads a large response slowly, so the results of the next messages find no room. */
  async downloadSlowly(server: SimulatedServer): Promise<void> {
    const release = server.fillBudget()
    await this.inBackground(async () => pause(this.trial, downloadMsMax).then(release))
  }

  /** Nobody need await the result. */
  private async inBackground<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    this.pending++
    try {
      return await work()
    } catch (error) {
      this.fail(error)
      return undefined
    } finally {
      this.pending--
    }
  }

  /** Returns undefined if the member is down. */
  serverOf(member: string): SimulatedServer | undefined {
    const replica = replicaOf(this.trial.replicas.replica(member))
    const server = this.servers.get(replica) ?? this.startServer(member)
    this.servers.set(replica, server)
    return server.isStopped ? undefined : server
  }

  private startServer(member: string): SimulatedServer {
    const { trial, plan, limits, fail } = this
    const server: SimulatedServer = new SimulatedServer(member, {
      trial,
      plan,
      limits,
      fail,
      openTunnel: (to) => this.openTunnel(to),
      hasRun: () => this.mayCrash(member, server),
    })

    // If only the member has stopped, and not its process, the URL still sends the errors of the last statements.
    const stopWithMember = async (): Promise<void> => {
      await replicaOf(trial.replicas.replica(member)).closed
      if (trial.replicas.choose(2) === 0) await pause(trial, 10)
      server.stop()
    }
    stopWithMember().catch(fail)
    return server
  }

  private mayCrash(member: string, server: SimulatedServer): void {
    const { replicas, aimedFaults, checks, noteFault } = this.trial
    if (!aimedFaults.isEnabled || !this.meets('crash')) return

    noteFault(member, 'loses power between running a message and responding')
    checks.count('URL: crashes between running and responding')
    replicas.crash(member)
    server.stop()

    void this.inBackground(async () => {
      await pause(this.trial, outageMsMax)
      replicas.start(member)
    })
  }

  private openTunnel(to: string): SimulatedSocket {
    const { replicas } = this.trial
    const owner = this.serverOf(to)
    if (owner === undefined) throw new Error('the connection was refused')

    const carry = async (): Promise<boolean> => {
      const isStalled = this.meets('stalled tunnel')
      const travelMs = replicas.choose(isStalled ? 3 * this.limits.ownerSilenceMs : 2)

      await this.inBackground(async () => replicas.sleep(travelMs))
      return !this.meets('broken tunnel')
    }

    const [near, far] = connect({ carry, choose: (alternatives) => replicas.choose(alternatives), fail: this.fail })
    owner.accept(far)
    return near
  }

  /** Call this once it is idle. */
  close(): void {
    for (const server of this.servers.values()) server.stopAndCheck()
  }
}
