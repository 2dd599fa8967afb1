import { choose } from 'synod/internal/core'
import { archiverWith } from '../../../../../packages/synod/src/replicate/archive/archiver.ts'
import type { Replica } from '../../../../../packages/synod/src/replicate/replica.ts'
import { replicaOf } from '../../../../../packages/synod/src/replicate/replicated.ts'
import { campaignReplicas, diskOf } from '../../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { Backups } from '../../backups.ts'
import { chooseFrom } from '../caller.ts'
import type { LibsqlGuarantee } from '../guarantees.ts'
import { checkHistory } from '../history.ts'
import { readDatabase } from '../ledger.ts'
import { libsqlMachine } from '../../../../../packages/synod/src/libsql/storage/machine.ts'
import { createTables } from '../scenario.ts'
import { SlowStatements } from '../slow-statements.ts'
import { LibsqlTrial, type LibsqlReplicas } from '../trial.ts'
import { callOnce, mixes } from '../workload.ts'
import type { Directories } from './directories.ts'
import { foundingTime, type Ledger, type Site } from './site.ts'
import { StepFaults } from './step-faults.ts'

interface ClusterOptions {
  readonly members: readonly string[]
  /** By default, they are empty. */
  readonly directories?: Directories
}

const pollMs = 20
/** The faults end after this time, even if the transition has not. */
const faultsMsMax = 6000
/** It is longer than a call's timeout, and than the archive's pause after a failed snapshot. */
const recoveryMsMax = 60_000
const callsMax = 14
const keepMs = 86_400_000

/** A ledger has the entries of several clusters, so each has its own IDs. */
class NumberedTrial extends LibsqlTrial {
  prefix = ''

  override newId(member: string): string {
    return super.newId(`${this.prefix}${member}`)
  }
}

/** One cluster of a short run, from its start to its end. */
export class Cluster {
  readonly replicas: LibsqlReplicas
  readonly trial: LibsqlTrial
  private readonly site: Site
  private readonly faults: StepFaults
  private readonly clusterId: () => string
  private readonly calls = new Set<Promise<void>>()
  private callsLeft = 0
  private hasTables: boolean

  constructor(site: Site, { members, directories }: ClusterOptions) {
    const { plan, transition, stream, checks, timeline, archive, clusters } = site
    const backups = new Backups()
    const slowStatements = plan.hasThreads ? new SlowStatements(() => trial) : undefined
    const statementOptions = { startThread: slowStatements?.startThread, ...plan.limits.storage }

    const number = clusters.length + 1
    const placeOf = (member: string): string => `${number}-${Buffer.from(member).toString('hex')}`

    const replicas: LibsqlReplicas = campaignReplicas(
      {
        machine: libsqlMachine(statementOptions),
        engine: plan.engine,
        members,
        directories,
        disturbances: false,
        keepsLog: plan.keepsLog,
        snapshotChunkBytes: 8192,
        writeBackup: backups.write,
        archive:
          archive &&
          ((parts) => archiverWith({ store: archive.store, keepMs, place: placeOf(parts.member.self) })(parts)),
        observer: { disturbed: timeline.noteFault, warned: timeline.noteWarning },
      },
      choose(stream, 2 ** 31),
    )

    // Each simulation begins at the same time of day.
    const skewMs = Math.max(0, foundingTime(site) - replicas.timeOfDay)
    for (const member of members) replicas.skewClock(member, skewMs)
    clusters.push(replicas)

    const trial = new NumberedTrial({ plan, replicas, backups, checks, slowStatements, noteFault: timeline.noteFault })
    trial.prefix = String(number)

    this.site = site
    this.replicas = replicas
    this.trial = trial
    this.hasTables = directories?.hasTables === true
    this.clusterId = () => this.replicaOf(chooseFrom(replicas, members)).parts.settings.cluster
    this.faults = new StepFaults({
      trial,
      archive,
      kinds: transition.faults,
      shareOfSteps: transition.shareOfSteps,
      onStep: (member) => this.mayCall(member),
    })
    archive?.handTo({ world: replicas, onStep: (step) => this.faults.reach(step) })
  }

  replicaOf(member: string): Replica {
    return replicaOf(this.replicas.replica(member))
  }

  /** The latest incarnations that have not stopped. */
  get running(): Replica[] {
    const replicas = this.replicas.members.map((member) => this.replicaOf(member))
    return replicas.filter(({ state }) => state.name !== 'stopped')
  }

  /** Runs the simulation. Then checks the calls and the members' states, and returns the ledger. */
  async play(script: () => Promise<void>): Promise<Ledger> {
    const { replicas, trial } = this
    let ledger: Ledger = []

    await replicas.play(async () => {
      await script()
      await this.settle()

      const states = await Promise.all(replicas.members.map(async (name) => replicas.replica(name).read(readDatabase)))
      checkHistory(trial.checks, trial.calls, states)
      ledger = states[0]?.ledger ?? []
    })

    this.site.ledgers.push(ledger)
    return ledger
  }

  async createTables(): Promise<void> {
    if (!this.hasTables) await createTables(this.trial)
    this.hasTables = true
  }

  /** Makes some calls, one after another. */
  async work(calls: number): Promise<void> {
    const { replicas, trial } = this
    await this.createTables()

    for (let call = 0; call < calls; call++) {
      const member = chooseFrom(replicas, replicas.members)
      await callOnce(trial.callerOf(member), trial.newId(member), mixes.all)
    }
  }

  /** Aims faults at the steps, until `work` has ended and the transition `isDone`. Calls go on, unless `isIdle`. */
  async underFaults(
    work: () => Promise<void>,
    isDone: () => boolean,
    { isIdle }: { readonly isIdle: boolean },
  ): Promise<void> {
    const { replicas, faults } = this
    this.callsLeft = isIdle ? 0 : callsMax

    const keepCalling = async (): Promise<void> => {
      const deadline = replicas.now + faultsMsMax
      const callPeriodMs = chooseFrom(replicas, [60, 300, 1500])

      while ((!isDone() || faults.isActive) && replicas.now < deadline) {
        if (replicas.choose(callPeriodMs) < pollMs) this.mayCall(chooseFrom(replicas, replicas.members))
        await replicas.sleep(pollMs)
      }
    }

    await faults.during(async () => void (await Promise.all([work(), keepCalling()])))
    this.callsLeft = 0
  }

  private mayCall(member: string): void {
    const { replicas, trial } = this
    if (!this.hasTables || this.callsLeft === 0 || replicas.choose(3) === 0) return

    this.callsLeft--
    const calling = callOnce(trial.callerOf(member), trial.newId(member), mixes.all)

    // A call that has thrown stays in the set, where `settle` finds its error.
    const call: Promise<void> = calling.then(() => void this.calls.delete(call))
    void Promise.allSettled([call])
    this.calls.add(call)
  }

  /** Waits until all calls have ended, and all members have the same state. */
  async settle(): Promise<void> {
    const { replicas } = this
    for (const member of replicas.members) replicas.start(member)

    let haveCallsEnded = false
    const ending = Promise.all(this.calls).finally(() => (haveCallsEnded = true))
    await Promise.all([ending, this.demandSoon('every call ends after the faults', () => haveCallsEnded)])

    // A call with an unknown outcome may still be on its way into the log.
    if (this.trial.calls.some(({ outcome }) => outcome === 'unknown')) await replicas.sleep(1000)
    await replicas.heal()
  }

  /** Sleeps in short steps, because the simulator would skip the time of an idle cluster, and with it the lease. */
  async pass(milliseconds: number): Promise<void> {
    for (let passed = 0; passed < milliseconds; passed += 200) await this.replicas.sleep(200)
  }

  /** Waits for a condition that must come true without faults. */
  async demandSoon(guarantee: LibsqlGuarantee, holds: () => boolean): Promise<void> {
    let waited = 0
    while (!holds() && waited < recoveryMsMax) {
      const sleepMs = Math.max(pollMs, Math.floor(waited / 4))
      await this.replicas.sleep(sleepMs)
      waited += sleepMs
    }

    this.trial.checks.demand(guarantee, holds(), () => `that has not happened in ${waited} ms`)
  }

  /** The lineage from which all that the leader has applied can be restored, if there is one. */
  get completeLineage(): string | undefined {
    const statuses = this.running.map(({ archiver }) => archiver?.status)
    return statuses.find((status) => status?.lagSeconds === 0)?.lineage ?? undefined
  }

  async untilArchived(): Promise<string | undefined> {
    await this.demandSoon('the archive catches up', () => this.completeLineage !== undefined)
    return this.completeLineage
  }

  /** Returns what a copy of all disks at this moment has. */
  copyDirectories(): Directories {
    const { replicas, trial, hasTables } = this
    const files = new Map(replicas.members.map((member) => [member, diskOf(replicas, member).copy()]))
    return { cluster: this.clusterId(), files, hasTables, requiredIds: [...trial.acknowledgedAt.keys()] }
  }
}
