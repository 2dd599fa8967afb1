/**
 * Asks at each moment of the archive what a recovery would do, and compares that with what the lineages really hold.
 *
 * @module
 */
import { messageOf } from 'synod/internal/core'
import { findForks } from '../../../../../packages/synod/src/replicate/archive/forks.ts'
import { signOfUse } from '../../../../../packages/synod/src/replicate/archive/restore/delete-lineage.ts'
import {
  chooseLineage,
  readFamily,
  restoreAdvice,
  type Lineage,
} from '../../../../../packages/synod/src/replicate/archive/restore/family.ts'
import { lineageToRestore } from '../../../../../packages/synod/src/replicate/archive/restore/founding-state.ts'
import { newerWritesIn } from '../../../../../packages/synod/src/replicate/archive/restore/newer-writes.ts'
import type { RestoreRequest } from '../../../../../packages/synod/src/replicate/archive/restore/option.ts'
import type { MemoryStore } from '../../archive/memory-store.ts'
import { lineagesIn, surveyOf } from '../../archive/contents.ts'
import { restoreDatabase } from '../archive.ts'
import type { Moment } from './shared-archive.ts'
import { isPrefix, type Ledger, type Site } from './site.ts'

/** The ledger at the end of each lineage that can be restored. */
type Holdings = ReadonlyMap<string, Ledger>

const rightChoice = 'a recovery finds the lineage with all writes'

export class RecoveryChecks {
  private readonly site: Site
  /** The result of a restore, or the message of its failure, by the objects that it depends on. */
  private readonly restored = new Map<string, Ledger | string>()

  constructor(site: Site) {
    this.site = site
  }

  /** Call it after each cluster has run. A restore uses real timers, so it cannot be part of a simulation. */
  async checkMoments(moments: readonly Moment[]): Promise<void> {
    for (const moment of moments) {
      const holdings = await this.holdingsAt(moment)
      const family = await readFamily(moment.store, {})

      this.checkChoice(moment, family, holdings)
      this.checkProduction(moment, family)
      await this.checkDeletion(moment, holdings)
      await this.checkRefusals(moment, family, holdings)
      if (holdings.size > 1) this.site.checks.count('choices among several lineages')
    }
  }

  /** Returns the ledger at the lineage's end, or why it cannot be restored. */
  async endOf(store: MemoryStore, lineage: string): Promise<Ledger | string> {
    const { listing, damage } = surveyOf(store, lineage)
    const basis = [...[...listing.snapshots, ...listing.segments].map(({ key }) => key), ...damage].join()

    const restore = async (): Promise<Ledger> => (await restoreDatabase(store, undefined, lineage)).ledger
    const outcome = this.restored.get(basis) ?? (await restore().catch(messageOf))
    this.restored.set(basis, outcome)
    return outcome
  }

  private async holdingsAt({ store, change, hasCopies, deletedLineage }: Moment): Promise<Holdings> {
    const { checks, ledgers } = this.site
    const holdings = new Map<string, Ledger>()

    for (const lineage of lineagesIn(store)) {
      if (surveyOf(store, lineage).ranges.length === 0) continue

      const end = await this.endOf(store, lineage)
      const forks = hasCopies ? await findForks(store, surveyOf(store, lineage).listing.segments, {}) : []
      const isForked = forks.length > 0
      if (isForked) this.checkFork(end, `after ${change}, ${lineage}`)
      if (isForked || (lineage === deletedLineage && typeof end === 'string')) continue

      const isTrue = typeof end !== 'string' && ledgers.some((ledger) => isPrefix(end, ledger))
      const details = (): string => `after ${change}, ${lineage} gives ${JSON.stringify(end)}`
      checks.demand('a restore has the state that the cluster had then', isTrue, details)
      if (typeof end !== 'string') holdings.set(lineage, end)
    }
    return holdings
  }

  /** Either side of a fork lacks the other's writes, so a restore must not choose one. */
  private checkFork(end: Ledger | string, subject: string): void {
    const { checks } = this.site
    checks.count('lineages with a fork')

    const isNamed = typeof end === 'string' && end.includes('two clusters')
    checks.demand(
      'a second writer costs no write',
      isNamed,
      () => `${subject} has a fork, but gives ${JSON.stringify(end)}`,
    )
  }

  /** A restore without a name, and the advice, may refuse to choose only if the history has branched. */
  private checkChoice({ store, change, isOneHistory }: Moment, family: readonly Lineage[], holdings: Holdings): void {
    const { checks } = this.site
    if (holdings.size === 0) return

    const choices = { 'a restore': chosenIn(store, family), 'the advice': lineageInAdvice(restoreAdvice(family)) }

    for (const [chooser, choice] of Object.entries(choices)) {
      if (choice === undefined) {
        checks.demand(rightChoice, !isOneHistory, () => `after ${change}, ${chooser} chooses no lineage`)
        checks.count('recoveries that had to name a lineage')
        continue
      }

      // The restore of a forked or a half deleted lineage fails, which loses nothing.
      const chosen = holdings.get(choice)
      const [better] = [...holdings].find(([, ledger]) => chosen !== undefined && !isPrefix(ledger, chosen)) ?? []
      const details = (): string => `after ${change}, ${chooser} chooses ${choice}, which lacks writes of ${better}`
      checks.demand(rightChoice, better === undefined, details)
    }
  }

  /** Production's next write would be hidden by any lineage that a recovery takes instead. */
  private checkProduction({ store, change, production }: Moment, family: readonly Lineage[]): void {
    if (production === undefined) return

    const choice = chosenIn(store, family) ?? production
    const details = (): string => `after ${change}, a restore chooses ${choice}`
    this.site.checks.demand("a copy or a rehearsal leaves production's lineage alone", choice === production, details)
  }

  private async checkDeletion({ store, change }: Moment, holdings: Holdings): Promise<void> {
    for (const [lineage, ledger] of holdings) {
      const isProtected = (await signOfUse(store, lineage, Infinity, {})) !== undefined
      const hasHeir = [...holdings].some(([other, itsLedger]) => other !== lineage && isPrefix(ledger, itsLedger))

      const details = (): string => `after ${change}, ${lineage} may be deleted, although no other has its writes`
      this.site.checks.demand('only a lineage whose writes another has may be deleted', isProtected || hasHeir, details)
    }
  }

  /** None of these starts may hide the archive's newest writes. */
  private async checkRefusals(moment: Moment, family: readonly Lineage[], holdings: Holdings): Promise<void> {
    const { store, change, restore } = moment
    if (holdings.size === 0) return

    const demandRefusal = (start: string, isRefused: boolean): void =>
      this.site.checks.demand('no new cluster hides the archive', isRefused, () => `after ${change}, ${start} goes on`)
    const outcomeOf = async (request: RestoreRequest | undefined): Promise<string | undefined> =>
      lineageToRestore(store, family, request, {}).then(
        (lineage) => lineage?.name,
        () => 'refused',
      )

    demandRefusal('a start with empty directories', (await outcomeOf(undefined)) === 'refused')
    demandRefusal('an import', (await newerWritesIn(store, undefined, {})) !== undefined)

    const successors = [...holdings.keys()].filter((lineage) => restore?.lineages.includes(lineage) === false)
    if (restore === undefined || successors.length === 0) return

    const repeated = await outcomeOf(restore.request)
    demandRefusal('a repetition of the last restore', repeated === 'refused' || successors.includes(repeated ?? ''))
  }
}

function chosenIn(store: MemoryStore, family: readonly Lineage[]): string | undefined {
  try {
    return chooseLineage(store, family, undefined, 'the lineage').name
  } catch (error) {
    if (messageOf(error).includes('several lineages')) return undefined
    throw error
  }
}

export function lineageInAdvice(advice: string): string | undefined {
  return /lineage: '([^']+)'/.exec(advice)?.[1]
}
