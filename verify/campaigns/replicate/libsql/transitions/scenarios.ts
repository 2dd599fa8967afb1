import { choose, present } from 'synod/internal/core'
import { leaseMs, renewEveryMs } from '../../../../../packages/synod/src/replicate/archive/leases.ts'
import { aliveIn, readFamily } from '../../../../../packages/synod/src/replicate/archive/restore/family.ts'
import { chance, pick } from 'synod/internal/simulator'
import { lineagesIn, surveyOf } from '../../archive/contents.ts'
import { memberNames } from '../../run.ts'
import { pause } from '../../trial.ts'
import { chooseFrom, recordCall } from '../caller.ts'
import { write } from '../lone-calls.ts'
import { Cluster } from './cluster.ts'
import type { Directories } from './directories.ts'
import { importFile } from './import.ts'
import { deleteUnusedLineage, restoreArchive, restoreWouldWait } from './operator.ts'
import { RecoveryChecks } from './recovery-checks.ts'
import type { SharedArchive } from './shared-archive.ts'
import { isPrefix, type Ledger, type Site } from './site.ts'

/** What a cluster starts from, and what it must have then. A copy of running members has no exact ledger. */
interface Origin {
  readonly directories: Directories
  readonly ledger?: Ledger
}

interface Fate {
  /** Whether the cluster loses the archive for good, at a random put. */
  readonly isLost: boolean
  /** Whether it runs until a lease from before its start would have expired. */
  readonly outlastsLease?: boolean
}

/** A new lineage has its first snapshot after about this many puts. */
const putsPerLineage = 5
/** A little longer than the archive collects changes. */
const roundMs = 2500

/** Plays the one transition of a plan. */
export class Scenarios {
  private readonly site: Site
  private readonly members: readonly string[]
  private readonly recovery: RecoveryChecks

  constructor(site: Site) {
    this.site = site
    this.members = memberNames.slice(0, site.transition.members)
    this.recovery = new RecoveryChecks(site)
  }

  private get archive(): SharedArchive {
    return present(this.site.archive, 'the plan has an archive')
  }

  async import(): Promise<void> {
    await this.start(await importFile(this.site, this.members), { isLost: false })
    this.site.checks.count('clusters that were founded by an import')
  }

  /** A cluster is lost and restored. The new one may be lost too, or turn out to be a rehearsal. */
  async restore(): Promise<void> {
    const { site, archive, members } = this
    const { stream } = site
    const oldDirectories = await this.archiveAndLose()

    const isLost = chance(stream, 0.6)
    await this.start(await restoreArchive(site, archive, members), { isLost })

    const sequel = pick(stream, isLost ? ['restore', 'restore', 'return', 'none'] : ['return', 'none', 'none'])
    if (sequel === 'restore') {
      const nextMembers = chance(stream, 0.5) ? members : ['a']
      await this.start(await restoreArchive(site, archive, nextMembers), { isLost: chance(stream, 0.3) })
    }
    if (sequel === 'return') {
      site.checks.count('clusters that went on after their archive was restored')
      archive.learn({ isOneHistory: false, restore: undefined })
      await this.start({ directories: oldDirectories }, { isLost: chance(stream, 0.3) })
    }

    await deleteUnusedLineage(site, archive)
    await this.recovery.checkMoments(archive.moments.splice(0))
  }

  /** Plays the cluster whose archive is restored. It has no faults, and is often a single member, which is quick. */
  private async archiveAndLose(): Promise<Directories> {
    const { site, archive } = this
    const { stream } = site
    const members = pick(stream, [['a'], ['a'], this.members])
    const cluster = new Cluster(site, { members })

    await this.playToEnd(cluster, undefined, async () => {
      await cluster.work(2)
      await cluster.demandSoon('the archive catches up', () => this.hasData)

      archive.cutOffAfter(choose(stream, putsPerLineage))
      for (let rounds = choose(stream, 3); rounds > 0 && !archive.isCutOff; rounds--) {
        await cluster.work(3)
        await pause(cluster, 2 * roundMs)
      }
      archive.cutOff()
    })
    return cluster.copyDirectories()
  }

  private get hasData(): boolean {
    const { contents } = this.archive.simulated
    return lineagesIn(contents).some((lineage) => surveyOf(contents, lineage).ranges.length > 0)
  }

  /** A new cluster begins its first lineage. Then a copy of its directories may run, and must begin another. */
  async lineage(): Promise<void> {
    const { site, archive, members } = this
    const { stream } = site
    if (chance(stream, 0.3)) return this.start(undefined, { isLost: false })

    const original = new Cluster(site, { members })
    let directories: Directories | undefined

    await this.playToEnd(original, undefined, async () => {
      await original.work(2)
      await original.untilArchived()
      directories = original.copyDirectories()

      // If none of its later uploads has arrived, the copy finds no reason to leave the lineage.
      archive.cutOffAfter(pick(stream, [0, 0, 0, 0, 1, 2]))
      await callOnAnyMember(original, 'write', write)
      await original.work(pick(stream, [0, 0, 12]))
      await original.demandSoon(
        'the archive catches up',
        () => archive.isCutOff || original.completeLineage !== undefined,
      )
      archive.cutOff()
    })

    site.checks.count('copies of a cluster that used its archive')
    archive.learn({ isOneHistory: false, hasCopies: true })
    await this.start({ directories: present(directories, 'the directories were copied') }, { isLost: false })
  }

  /**
   * A cluster starts while an idle one has the lease. It is a copy, or a rehearsal that has got past the wait for the
   * lease. Or the idle cluster has crashed, and its directories have moved to other machines.
   */
  async lease(): Promise<void> {
    const { site, archive, members } = this
    const { stream, checks } = site
    const original = new Cluster(site, { members: pick(stream, [['a'], members]) })
    let directories: Directories | undefined
    let lineage: string | undefined

    await this.playToEnd(original, undefined, async () => {
      await original.work(2)
      await original.settle()
      await original.untilArchived()
      await original.pass(1000)
      lineage = await original.untilArchived()
      directories = original.copyDirectories()
      archive.cutOff()
    })

    const copy = { directories: present(directories, 'the directories were copied') }
    const newcomer = pick(stream, ['copy', 'rehearsal', 'move'] as const)
    if (newcomer === 'move') return this.move(copy)

    const guarantee = "a copy or a rehearsal leaves production's lineage alone"
    archive.learn({ isOneHistory: false, production: present(lineage, 'the archive has caught up') })
    checks.demand(guarantee, await restoreWouldWait(site, archive), () => 'a restore into its archive does not wait')

    checks.count(newcomer === 'copy' ? 'copies that ran beside production' : 'rehearsals that ran beside production')
    const origin = newcomer === 'copy' ? copy : await restoreArchive(site, archive, members)
    await this.start(origin, { isLost: false, outlastsLease: true })
    checks.demand(guarantee, archive.intrusions.length === 0, () => `it has had ${archive.intrusions[0]}`)
  }

  /** Once the old lease has expired, a recovery must again find one lineage. */
  private async move(origin: Origin): Promise<void> {
    const { site, archive } = this
    site.checks.count('clusters that moved while their lease was held')
    archive.pauseMs = 0
    await this.start(origin, { isLost: false, outlastsLease: true })

    const alive = aliveIn(await readFamily(archive.simulated.contents, {}))
    const details = (): string => `${alive.length} lineages are alive after the lease has expired`
    site.checks.demand('a recovery finds the lineage with all writes', alive.length === 1, details)
  }

  /** Starts a cluster under faults, which last until it serves, and has a lineage that can be restored. */
  private async start(origin: Origin | undefined, { isLost, outlastsLease = false }: Fate): Promise<void> {
    const { site } = this
    const { stream, archive } = site
    const members = origin === undefined ? this.members : [...origin.directories.files.keys()]
    const cluster = new Cluster(site, { members, ...origin })
    const isIdle = origin?.directories.hasTables === true && chance(stream, 0.2)

    const isDone = (): boolean => {
      if (archive !== undefined) return archive.isCutOff || cluster.completeLineage !== undefined
      return cluster.trial.acknowledgedAt.size > 1
    }

    await this.playToEnd(cluster, origin, async () => {
      // The original's upload may cross the copy's first one, or arrive while the copy is idle.
      const changes =
        archive?.knowledge.hasCopies === true ? pick(stream, [0, Infinity]) : choose(stream, putsPerLineage)
      archive?.landStragglerAfter(changes)
      if (isLost) archive?.cutOffAfter(choose(stream, putsPerLineage + 2))

      await cluster.underFaults(async () => cluster.createTables(), isDone, { isIdle })
      if (isLost) site.checks.count('restored clusters that were lost')
      if (isLost) archive?.cutOff()
      if (!outlastsLease) return

      await cluster.settle()
      await cluster.untilArchived()
      await cluster.replicas.sleep(leaseMs)
      await cluster.pass(renewEveryMs + 2000)
    })
  }

  /** Plays the script. A cluster that still has the archive must then bring it up to date. */
  private async playToEnd(cluster: Cluster, origin: Origin | undefined, script: () => Promise<void>): Promise<void> {
    const { archive, checks, clusters } = this.site
    let lineage: string | undefined

    const ledger = await cluster.play(async () => {
      await script()
      if (archive === undefined || archive.isCutOff) return

      await cluster.settle()
      lineage = await cluster.untilArchived()
      if (!archive.knowledge.hasCopies) return

      // A cluster notices another's put only when it uploads again.
      archive.landStraggler()
      await callOnAnyMember(cluster, 'write', write)
      await cluster.settle()
      lineage = await cluster.untilArchived()
    })

    if (origin !== undefined) this.checkInheritance(origin, ledger, String(clusters.length))
    if (archive === undefined) return

    await this.recovery.checkMoments(archive.moments.splice(0))
    if (lineage === undefined || archive.hidesStragglerIn(lineage)) return

    const end = await this.recovery.endOf(archive.simulated.contents, lineage)
    const guarantee = archive.knowledge.hasCopies ? 'a second writer costs no write' : 'the archive catches up'
    const details = (): string =>
      `the cluster has ${ledger.length} entries, but ${lineage} gives ${JSON.stringify(end)}`
    checks.demand(guarantee, typeof end !== 'string' && isPrefix(ledger, end), details)
  }

  private checkInheritance({ directories, ledger: expected }: Origin, ledger: Ledger, ownPrefix: string): void {
    const inherited = ledger.filter(({ id }) => !id.startsWith(ownPrefix))
    const hasAll = directories.requiredIds.every((required) => inherited.some(({ id }) => id === required))

    // A cluster that has begun without tables has made the first entry itself.
    const isExact =
      expected === undefined || (isPrefix(expected, ledger) && inherited.length === (expected.length || 1))

    const details = (): string => JSON.stringify({ inherited, expected: expected ?? directories.requiredIds })
    this.site.checks.demand('a cluster begins with the state that it was given', hasAll && isExact, details)
  }
}

async function callOnAnyMember({ replicas, trial }: Cluster, kind: string, program: typeof write): Promise<void> {
  const member = chooseFrom(replicas, replicas.members)
  await recordCall(trial.callerOf(member), { id: trial.newId(member), kind }, program)
}
