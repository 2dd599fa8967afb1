import type { RandomState } from 'synod/internal/core'
import type { Timeline } from '../../timeline.ts'
import type { LibsqlChecks } from '../history.ts'
import type { Entry } from '../ledger.ts'
import type { LibsqlPlan } from '../plan.ts'
import type { LibsqlReplicas } from '../trial.ts'
import type { TransitionPlan } from './plan.ts'
import type { SharedArchive } from './shared-archive.ts'

export type Ledger = readonly Entry[]

/** What the clusters of one run share. They run one after another, each in a simulation of its own. */
export interface Site {
  readonly plan: LibsqlPlan
  readonly transition: TransitionPlan
  readonly stream: RandomState
  readonly checks: LibsqlChecks
  readonly timeline: Timeline
  readonly archive: SharedArchive | undefined
  /** A temporary directory, for the files of imports and restores. */
  readonly scratch: string
  /** The clusters that have run, and the one that is running. */
  readonly clusters: LibsqlReplicas[]
  /** The final ledger of each cluster that has run. */
  readonly ledgers: Ledger[]
}

export function isPrefix(prefix: Ledger, ledger: Ledger): boolean {
  return JSON.stringify(prefix) === JSON.stringify(ledger.slice(0, prefix.length))
}

/** The time of day at which the next cluster is founded. Even a quick operator needs some minutes. */
export function foundingTime({ clusters }: Site): number {
  return (clusters.at(-1)?.timeOfDay ?? 0) + 180_000
}
