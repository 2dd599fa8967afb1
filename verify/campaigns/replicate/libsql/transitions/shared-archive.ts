import { overlay, present } from 'synod/internal/core'
import { latestKeyOf, parseKey } from '../../../../../packages/synod/src/replicate/archive/layout.ts'
import { leaseKeyOf, renewEveryMs } from '../../../../../packages/synod/src/replicate/archive/leases.ts'
import { watchedSegments } from '../../../../../packages/synod/src/replicate/archive/lineage-writer.ts'
import { parseParentKey } from '../../../../../packages/synod/src/replicate/archive/parents.ts'
import type { RestoreRequest } from '../../../../../packages/synod/src/replicate/archive/restore/option.ts'
import type { MemoryStore } from '../../archive/memory-store.ts'
import type { ArchiveStore } from '../../../../../packages/synod/src/replicate/archive/stores/store.ts'
import { isUpkeepKey, surveyOf } from '../../archive/contents.ts'
import { SimulatedStore } from '../../archive/simulated-store.ts'
import type { StoreChange, StoreCondition, StoreWorld } from '../../archive/simulated-store.ts'
import type { Timeline } from '../../timeline.ts'
import type { LibsqlChecks } from '../history.ts'
import type { Step } from './steps.ts'

/** What the scenario knows about the archive, without asking the product. */
export interface Knowledge {
  /** Whether each cluster so far has continued with all that its predecessor has archived. */
  readonly isOneHistory: boolean
  /** Whether copies of one cluster's directories have run. */
  readonly hasCopies: boolean
  readonly deletedLineage?: string
  /** The lineage of an idle cluster that is still running beside the present one. */
  readonly production?: string
  /** The restore with which the running cluster has begun, and the lineages that the archive had before. */
  readonly restore?: { readonly request: RestoreRequest; readonly lineages: readonly string[] } | undefined
}

/** The archive directly after a put or a delete. */
export interface Moment extends Knowledge {
  readonly store: MemoryStore
  readonly change: string
}

/** Whoever uses the archive at present. */
interface User {
  readonly world: StoreWorld
  readonly onStep?: (step: Step) => void
}

/** The archive that the clusters of a run use one after another. It keeps a copy of itself after every change. */
export class SharedArchive {
  readonly simulated: SimulatedStore = new SimulatedStore(() => this.world)
  /** The same store, as the product gets it. */
  readonly store: ArchiveStore = this.reportingSteps()
  /** Those that have not been checked yet. */
  readonly moments: Moment[] = []
  knowledge: Knowledge = { isOneHistory: true, hasCopies: false }
  /** Whether the running cluster can no longer reach the store. To the archive, it is lost. */
  isCutOff = false
  /** The key of the last straggler that has taken effect. */
  private landedKey: string | undefined
  /** The last put of a lost cluster, which is still on its way. */
  straggler: { readonly key: string; readonly apply: () => void } | undefined
  /** The time that passes before the next user begins. Even a quick operator needs some minutes. */
  pauseMs = 180_000
  /** The puts and deletes that have reached production's lineage since it became idle. */
  readonly intrusions: string[] = []
  /** Each user's time begins anew, but the store's goes on. */
  private clockOffsetMs = 0
  private readonly checks: LibsqlChecks
  private readonly timeline: Timeline
  private user: User | undefined
  private changesUntilLoss = Infinity
  private changesUntilStraggler = Infinity

  constructor(checks: LibsqlChecks, timeline: Timeline) {
    this.checks = checks
    this.timeline = timeline
    this.simulated.aroundChange = (change, apply) => this.change(change, apply)
  }

  private get world(): StoreWorld {
    const { world } = present(this.user, 'the archive has a user')
    return {
      sleep: async (milliseconds) => world.sleep(milliseconds),
      choose: (alternatives) => world.choose(alternatives),
      timeOfDay: world.timeOfDay + this.clockOffsetMs,
    }
  }

  /** Production's simulation has ended, so this does what its leader would. */
  private renewProductionLease(): void {
    const { production } = this.knowledge
    if (production === undefined) return

    const { modifiedAt } = this.simulated
    const now = this.world.timeOfDay
    for (const [key, time] of modifiedAt)
      if (key.startsWith(leaseKeyOf(production, ''))) modifiedAt.set(key, now - ((now - time) % renewEveryMs))
  }

  private reportingSteps(): ArchiveStore {
    const { simulated } = this

    const reporting: Pick<ArchiveStore, 'put' | 'list'> = {
      put: async (key, body, options) => {
        const step = stepOfPut(key)
        if (step !== undefined) this.user?.onStep?.(step)
        await simulated.put(key, body, options)
      },
      list: (prefix, options) => {
        this.renewProductionLease()
        if (!isUpkeepKey(prefix)) this.user?.onStep?.('the leader lists the archive')
        return simulated.list(prefix, options)
      },
    }
    return overlay(simulated, reporting)
  }

  /** The calls of the previous user never end, because its time has stopped. */
  handTo(user: User): void {
    if (this.user !== undefined) this.clockOffsetMs = this.world.timeOfDay + this.pauseMs - user.world.timeOfDay
    this.user = user
    this.isCutOff = false
    this.changesUntilLoss = Infinity
    this.changesUntilStraggler = Infinity
    this.simulated.condition = 'working'
  }

  learn(news: Partial<Knowledge>): void {
    this.knowledge = { ...this.knowledge, ...news }
  }

  /** Returns a function that ends the fault. */
  impair(condition: StoreCondition): () => void {
    const set = (next: StoreCondition): void => {
      if (!this.isCutOff) this.simulated.condition = next
    }

    set(condition)
    return () => set('working')
  }

  /** Lets this many changes take effect. The next one becomes the straggler, and the cluster is then cut off. */
  cutOffAfter(changes: number): void {
    this.changesUntilLoss = changes
  }

  cutOff(): void {
    if (!this.isCutOff) this.timeline.noteFault('*', 'the cluster loses the archive for good')
    this.isCutOff = true
    this.simulated.condition = 'down'
  }

  /** Lets the straggler take effect together with a later change, so that neither sender has seen the other's. */
  landStragglerAfter(changes: number): void {
    this.changesUntilStraggler = changes
  }

  landStraggler(): void {
    const { straggler } = this
    if (straggler === undefined) return

    this.straggler = undefined
    this.landedKey = straggler.key
    this.learn({ isOneHistory: false })
    this.checks.count('puts of a lost cluster that took effect late')

    straggler.apply()
    this.record(`the late put of ${straggler.key}`)
  }

  get hasHadStraggler(): boolean {
    return this.landedKey !== undefined
  }

  /** Whether a copy's segment lies so far behind the end of this lineage that its writer need not have noticed it. */
  hidesStragglerIn(lineage: string): boolean {
    const { snapshots, segments } = surveyOf(this.simulated.contents, lineage).listing
    const straggler = segments.find(({ key }) => key === this.landedKey)
    if (straggler === undefined || !this.knowledge.hasCopies) return false

    const laterSegments = segments.filter(({ after }) => after >= straggler.index)
    return laterSegments.length >= watchedSegments || snapshots.some(({ index }) => index >= straggler.index)
  }

  private change({ type, key }: StoreChange, apply: () => void): void {
    if (this.isCutOff) return

    const { production } = this.knowledge
    const isProposal = key.includes('/restores/')
    if (production !== undefined && key.startsWith(`${production}/`) && !isProposal)
      this.intrusions.push(`the ${type} of ${key}`)
    if (isUpkeepKey(key)) return apply()

    // Until the lease of a crashed leader has expired, nobody can tell whether the history has branched.
    if (parseParentKey(key, 'branches') !== undefined) this.learn({ isOneHistory: false })

    if (this.changesUntilLoss-- === 0) {
      this.straggler = { key, apply }
      return this.cutOff()
    }

    if (this.changesUntilStraggler-- === 0) this.landStraggler()
    apply()
    this.record(`the ${type} of ${key}`)
  }

  private record(change: string): void {
    this.timeline.note('*', `the archive has ${change}`)
    this.moments.push({ ...this.knowledge, store: this.simulated.copy(), change })
  }
}

function stepOfPut(key: string): Step | undefined {
  const [lineage = ''] = key.split('/')
  if (parseParentKey(key) !== undefined) return 'the leader puts the record of a parent'
  if (key === latestKeyOf(lineage)) return 'the leader puts the record of the end'

  const name = parseKey(lineage, key)
  return name && `the leader puts a ${name.type}`
}
