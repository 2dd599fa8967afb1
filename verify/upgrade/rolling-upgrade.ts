import assert from 'node:assert/strict'
import { until, type Caller } from './caller.ts'
import { advance, type Cluster, type Member } from './member.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import { Writers } from './writers.ts'

const snapshotInstalled = 'installed a snapshot'
const repairComplete = 'repair complete'

interface Builds {
  readonly old: Programs
  readonly current: Programs
  /** Whether `current` has a higher cluster level than `old`. Otherwise there is nothing to finalize. */
  readonly addsLevel: boolean
}

/** Moves the members of a cluster between two builds, one at a time, while clients write. */
export class RollingUpgrade {
  private readonly cluster: Cluster
  private readonly builds: Builds
  private readonly report: (step: string) => void
  private readonly writers = new Writers()

  constructor(cluster: Cluster, builds: Builds, report: (step: string) => void) {
    this.cluster = cluster
    this.builds = builds
    this.report = report
  }

  /** `isReversible` says that the members can go back: they are servers, or they have `holdUpgrade`. */
  async run({ isReversible }: { readonly isReversible: boolean }): Promise<void> {
    try {
      await this.startOld()
      await this.upgrade()
      await this.cluster.keepLongLogs?.(this.builds.current)
      if (isReversible) {
        await this.downgrade()
        await this.upgradeAfterCrash()
      }
      await this.finalize()
      await this.addMember()
      await this.conclude()

      for (const member of this.cluster.members)
        assert.equal(member.timesLogged('damaged frame'), 0, `${member.name} dropped frames`)
    } finally {
      await Promise.all([this.writers.stop(), ...this.callers.map(async (caller) => caller.kill('SIGKILL'))])
    }
  }

  private get callers(): readonly Caller[] {
    const { members, client } = this.cluster
    return client === undefined ? members : [...members, client]
  }

  private async startOld(): Promise<void> {
    const { cluster } = this
    const { old } = this.builds
    for (const caller of this.callers) this.writers.add(caller)

    await Promise.all(cluster.members.map(async (member) => member.start(old)))
    await cluster.finalizeOld?.()
    await cluster.client?.start(old)
    await cluster.fill?.()
    await this.check('the old release runs')
  }

  private async upgrade(): Promise<void> {
    const { members } = this.cluster
    const { old, current } = this.builds

    for (const member of members) {
      if (member === members[0]) {
        await this.restartFromSnapshot(member, current)
        await this.checkSnapshots(`${member.name} is upgraded, and has installed a snapshot of the old release`)
        await this.restartDamaged(member, current)
        continue
      }
      if (member === members.at(-1)) {
        await this.restartFromSnapshot(member, old)
        await this.check(`${member.name} runs the old release, and has installed a snapshot of this source`)
        await this.restartDamaged(member, old)
      }
      await this.stop(member)
      await member.start(current)
      await this.checkSnapshots(`${member.name} is upgraded`)
    }
  }

  private async downgrade(): Promise<void> {
    const { members } = this.cluster

    for (const member of members) {
      // The old release must also recover a directory that this source has not closed.
      await this.stop(member, member === members[0] ? 'SIGKILL' : 'SIGTERM')
      await member.start(this.builds.old)
      await this.check(`${member.name} is back on the old release`)
    }
  }

  private async upgradeAfterCrash(): Promise<void> {
    const { members } = this.cluster

    await this.writers.underLoad(async () => Promise.all(members.map(async (member) => member.stop('SIGKILL'))))
    await Promise.all(members.map(async (member) => member.start(this.builds.current)))
    await this.check('all members were killed, and upgraded again')
  }

  private async finalize(): Promise<void> {
    const { cluster, builds } = this
    if (cluster.finalize === undefined || !builds.addsLevel) return

    await cluster.finalize(builds.old, builds.current)
    await this.check('the upgrade is finalized, and the old release refuses the data')
  }

  private async addMember(): Promise<void> {
    const joiner = await this.cluster.join?.(this.builds.current)
    if (joiner === undefined) return

    this.writers.add(joiner)
    await this.checkSnapshots(`${joiner.name} has joined`)
  }

  private async conclude(): Promise<void> {
    const { builds, writers, report } = this
    await this.cluster.conclude?.({ ...builds, writers, report, check: async (step) => this.check(step) })
  }

  private async check(step: string): Promise<void> {
    const { cluster, writers } = this

    await this.leadWithEachRelease()
    await this.awaitWrites()
    await cluster.compare([...writers.acknowledged])
    this.report(`${step}; all members have the ${writers.acknowledged.length} acknowledged writes`)
  }

  /** While two releases run, every caller must be served by a leader of either one. */
  private async leadWithEachRelease(): Promise<void> {
    const { cluster, writers } = this
    const oneOfEachBuild = new Map(cluster.members.map((member) => [member.build, member]))
    if (cluster.lead === undefined || oneOfEachBuild.size === 1) return

    for (const leader of oneOfEachBuild.values()) {
      await writers.underLoad(async () => {
        await cluster.lead?.(leader)
        // The writes that were in flight at the handover do not count.
        await advance([leader], snapshotEntries / 4)
        await this.awaitWrites()
      })
      await cluster.checkMixed?.(leader, writers)
    }
  }

  private async awaitWrites(): Promise<void> {
    for (const caller of this.callers) await this.writers.progressAt(caller)
  }

  /** The members take a snapshot in each combination of releases. With PBFT, they have to agree on it. */
  private async checkSnapshots(step: string): Promise<void> {
    await this.writers.underLoad(async () => advance(this.cluster.members, snapshotEntries))
    await this.check(step)
  }

  private async stop(member: Member, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await this.writers.underLoad(async () => member.stop(signal))
  }

  /** The member's peers all run the other release, and have to repair it: once during writes, and once without any. */
  private async restartDamaged(member: Member, build: Programs): Promise<void> {
    const { cluster, writers } = this
    if (cluster.damageJournal === undefined) return

    const awaitRepair = async (): Promise<void> => {
      cluster.damageJournal?.(member)
      const before = member.timesLogged(repairComplete)
      await member.start(build)
      await until(`${member.name} is repaired`, () => member.timesLogged(repairComplete) > before)
    }

    await this.stop(member, 'SIGKILL')
    await awaitRepair()
    await this.check(`${member.name} has lost the end of its journal, and the other release has repaired it`)

    await this.stop(member, 'SIGKILL')
    await writers.whileIdle(awaitRepair)
    await this.check(`the other release has repaired ${member.name} again, in an idle cluster`)
  }

  private async restartFromSnapshot(member: Member, build: Programs): Promise<void> {
    const { cluster, writers } = this

    // A member that has just served a snapshot keeps its log for 30 seconds, so one attempt may not be enough.
    await until(`${member.name} needs a snapshot`, async () => {
      await this.stop(member)
      const running = cluster.members.filter((other) => other !== member)
      await cluster.fillJournals?.(running)
      await writers.underLoad(async () => advance(running, 3 * snapshotEntries))
      await cluster.awaitSnapshots?.(running)

      const before = member.timesLogged(snapshotInstalled)
      await member.start(build)
      await writers.progressAt(member)
      return member.timesLogged(snapshotInstalled) > before
    })
  }
}
