import { Rejected } from 'synod/internal/core'
import { LibsqlClient } from '../../../../packages/synod/src/libsql/client/client.ts'
import { guestWrites } from '../../../../packages/synod/src/libsql/client/portable-writes.ts'
import { Gate } from '../../../../packages/synod/src/libsql/startup/gate.ts'
import { runSetup } from '../../../../packages/synod/src/libsql/startup/setup.ts'
import type { SqlSource } from '../../../../packages/synod/src/libsql/sql/source.ts'
import { Upkeep } from '../../../../packages/synod/src/libsql/startup/upkeep.ts'
import type { Replica } from '../../../../packages/synod/src/replicate/replica.ts'
import { replicaOf } from '../../../../packages/synod/src/replicate/replicated.ts'
import { Transactions } from '../../../../packages/synod/src/libsql/transactions/transactions.ts'
import type { SqlChange, SqlState } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import type { SimulatedReplicas } from '../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import type { Backups } from '../backups.ts'
import { pause } from '../trial.ts'
import { AimedFaults } from './aimed-faults.ts'
import { goalsOf } from './call-coverage.ts'
import type { EmbeddedCaller } from './caller.ts'
import type { Call, LibsqlChecks } from './history.ts'
import { countingRemoteJobs } from './order-coverage.ts'
import { OrderExceptions } from './order-exceptions.ts'
import type { LibsqlPlan } from './plan.ts'
import type { SlowStatements } from './slow-statements.ts'
import { callOnce, type Mix } from './workload.ts'
import { countingWrites } from './write-coverage.ts'

export type LibsqlReplicas = SimulatedReplicas<SqlState, unknown, unknown>

interface TrialParts {
  readonly plan: LibsqlPlan
  readonly replicas: LibsqlReplicas
  readonly backups: Backups
  readonly checks: LibsqlChecks
  /** Undefined if the members have no threads. */
  readonly slowStatements: SlowStatements | undefined
  /** Adds a line to the timeline, and counts it as a fault. */
  readonly noteFault: (member: string, what: string) => void
}

/** The caller of one incarnation of a member. */
interface SimulatedCaller extends EmbeddedCaller {
  readonly client: LibsqlClient
  readonly transactions: Transactions<SqlState, SqlChange>
  /** The source for the member's URL. A read of the embedded client may overtake its transactions too. */
  readonly remote: SqlSource
  /** Does what a real member does four times a second. */
  maintain(): Promise<void>
}

/** A fault is aimed at the start of an activity this many times less often than at a sleep inside one. */
const startRarity = 2
/** How long the calls in progress may take once the load has ended. Each of them may keep the lock for a while. */
const lastCallsMsMax = 20_000

/** One seed's run. It gives each incarnation of a member a client, and collects the calls of all of them. */
export class LibsqlTrial {
  readonly plan: LibsqlPlan
  readonly replicas: LibsqlReplicas
  readonly backups: Backups
  readonly checks: LibsqlChecks
  readonly slowStatements: SlowStatements | undefined
  readonly noteFault: TrialParts['noteFault']
  readonly aimedFaults: AimedFaults = new AimedFaults(this)
  /** In the order in which they have ended. */
  readonly calls: Call[] = []
  /** By a call's ID, the time of day at which it began, and at which it was told that it had committed. */
  readonly beganAt: Map<string, number> = new Map()
  readonly acknowledgedAt: Map<string, number> = new Map()
  private readonly callers = new Map<object, SimulatedCaller>()
  /** Counts the IDs and the readings of the clock. Simulated time cannot order what happens within one event. */
  private ticks = 0
  /** When the latest call began that is known to have committed. */
  private lastWriteBegan = 0

  constructor({ plan, replicas, backups, checks, slowStatements, noteFault }: TrialParts) {
    this.plan = plan
    this.replicas = replicas
    this.backups = backups
    this.checks = checks
    this.slowStatements = slowStatements
    this.noteFault = noteFault
  }

  newId(member: string): string {
    const id = `${member}.${++this.ticks}`
    this.beganAt.set(id, this.replicas.timeOfDay)
    return id
  }

  /** Reads the clock of the calls. */
  now(): number {
    return ++this.ticks
  }

  /** Returns the caller of the member's latest incarnation. */
  callerOf(member: string): SimulatedCaller {
    const handle = this.replicas.replica(member)
    const caller = this.callers.get(handle) ?? this.newCaller(member)
    this.callers.set(handle, caller)
    return caller
  }

  /** Restarts a member as `createClient` does with the option `setup`. Throws if that fails. */
  async restartWithSetup(
    member: string,
    timeLimit: number,
    setup: (source: SqlSource) => Promise<void>,
  ): Promise<void> {
    await this.callerOf(member).client.close()
    this.replicas.start(member)

    const handle = this.replicas.replica(member)
    const gate = new Gate()
    const caller = this.newCaller(member, gate)
    this.callers.set(handle, caller)

    const { transactions } = caller
    const { log } = replicaOf(handle).parts

    try {
      await runSetup({ transactions, timeLimit, log }, setup)
      gate.open(transactions)
    } catch (error) {
      gate.shut(new Rejected('the setup has failed', { code: 'stopping' }))
      throw error
    }
  }

  /** With a `gate`, the caller's calls wait for that. */
  private newCaller(member: string, gate?: Gate): SimulatedCaller {
    const { replicas, checks } = this
    const { timeLimits } = this.plan.limits
    const handle = replicas.replica(member)
    const readsLocally = replicas.choose(4) === 0

    const reads = readsLocally ? 'local' : 'linearizable'
    const transactions = new Transactions<SqlState, SqlChange>(handle, {
      timeLimits,
      reads,
      guestWrites,
    })
    const close = async (): Promise<void> => {
      await transactions.drain()
      await handle.close()
    }

    const replica = replicaOf(handle)
    const exceptions = new OrderExceptions(replica, () => this.ticks)

    onLockGrant(replica, () => this.aimedFaults.lockGranted(member))

    const replicaNamed = (other: string): Replica => replicaOf(replicas.replica(other))
    const source = countingWrites(exceptions.watching(gate ?? transactions), { checks, replica, replicaNamed })

    const remote = countingRemoteJobs(transactions.remote, checks)

    const newClient = (): LibsqlClient => new LibsqlClient(source, { intMode: 'number', close: async () => {} })
    const idleClients: LibsqlClient[] = []
    const borrowClient: EmbeddedCaller['borrowClient'] = async (use) => {
      const client = idleClients.pop() ?? newClient()
      await use(client)
      idleClients.push(client)
    }

    const writeForUpkeep: SqlSource['write'] = async (work, options) => {
      checks.count('transactions of the upkeep')
      return source.write(work, options)
    }
    const upkeep = new Upkeep({ replica, source: { write: writeForUpkeep }, log: replica.parts.log })

    return {
      client: new LibsqlClient(source, { intMode: 'number', close }),
      borrowClient,
      newClient,
      checks,
      transactions,
      remote: countingWrites(exceptions.watching(remote), { checks, replica, replicaNamed }),
      maintain: async () => (gate?.isOpen === false ? undefined : upkeep.review()),
      name: `${member}${this.callers.size}`,
      readsLocally,
      timeLimit: timeLimits.uncontended,
      pauseMax: this.plan.load.pauseMax,
      choose: (alternatives) => replicas.choose(alternatives),
      sleep: async (milliseconds) => {
        this.aimedFaults.mayStrike(member)
        await replicas.sleep(milliseconds)
      },
      now: () => this.now(),
      record: (call) => this.record(exceptions.applyTo(call)),
    }
  }

  record(call: Call): void {
    const { outcome, began } = call
    this.calls.push(call)

    if (outcome === 'committed') {
      this.acknowledgedAt.set(call.id, this.replicas.timeOfDay)
      this.lastWriteBegan = Math.max(this.lastWriteBegan, began)
    }

    for (const goal of goalsOf(call)) this.checks.count(goal)
    if (outcome !== 'confirmed') return

    if (call.precedes !== undefined) this.checks.count('reads before a write of their client')
    if (call.kind === 'read-only' && this.lastWriteBegan > began)
      this.checks.count('read transactions that outlasted a write')
  }

  /** Makes calls on all members for as long as `work` runs. Returns them once all have ended. */
  async underLoad(mix: Mix<EmbeddedCaller>, work: () => Promise<void>): Promise<Call[]> {
    const callsBefore = this.calls.length
    const load = new AbortController()
    const pending = new Set<string>()

    const keepCalling = async (member: string): Promise<void> => {
      while (!load.signal.aborted) {
        const id = this.newId(member)
        pending.add(id)
        this.aimedFaults.mayStrike(member, startRarity * this.plan.sleepsPerFault)
        await callOnce(this.callerOf(member), id, mix)
        pending.delete(id)

        await pause(this, this.plan.load.thinkMsMax)
      }
    }
    const callers = this.replicas.members.flatMap((member) =>
      Array.from({ length: this.plan.load.callersPerMember }, async () => keepCalling(member)),
    )

    const keepMaintaining = async (member: string): Promise<void> => {
      while (!load.signal.aborted) {
        const id = `the upkeep on ${member}`
        pending.add(id)
        await this.callerOf(member).maintain()
        pending.delete(id)

        await pause(this, 500)
      }
    }
    const maintenance = this.replicas.members.map(keepMaintaining)

    const workAndStop = async (): Promise<void> => {
      await work()
      load.abort()
      await this.demandEnd(pending)
    }
    await Promise.all([workAndStop(), ...callers, ...maintenance])
    return this.calls.slice(callsBefore)
  }

  private async demandEnd(pending: ReadonlySet<string>): Promise<void> {
    for (let waited = 0; pending.size > 0 && waited < lastCallsMsMax; waited += 100) await this.replicas.sleep(100)

    const details = (): string => `still in progress: ${[...pending].join(', ')}`
    this.checks.demand('every call ends after the faults', pending.size === 0, details)
  }
}

function onLockGrant({ signals, machine, local }: Replica, listener: () => void): void {
  let wasHolder = false

  signals.applied.on(() => {
    const isHolder = machine.state.writeLock.holder?.member === local.self
    if (isHolder && !wasHolder) listener()
    wasHolder = isHolder
  })
}
