import { chance, Draws, pick } from 'synod/internal/simulator'
import { kindOfRun } from '../kinds.ts'

const faultKinds = [
  'power failure',
  'kill',
  'restart',
  'total power failure',
  'cut links',
  'cut incoming links',
  'pause',
  'handover',
  'full disk',
  'failing store',
] as const

export type FaultKind = (typeof faultKinds)[number]

/** A short run about one of the things that happen only once in a cluster's life. */
export interface TransitionPlan {
  readonly kind: 'import' | 'restore' | 'lineage' | 'lease'
  /** The size of the cluster that makes the transition. */
  readonly members: 1 | 3 | 5
  readonly hasArchive: boolean
  /** The share of the transition's steps at which faults are aimed. */
  readonly shareOfSteps: number
  readonly faults: readonly FaultKind[]
}

const kindTexts: Readonly<Record<TransitionPlan['kind'], string>> = {
  import: 'only an import',
  restore: 'only a restore from the archive',
  lineage: 'only the start of a lineage',
  lease: 'only a start while the lease is held',
}

/** Returns undefined for the seeds of other runs. */
export function transitionPlanOf(seed: number): TransitionPlan | undefined {
  if (kindOfRun(seed) !== 'transition') return undefined

  const stream = new Draws(seed).for('transition')
  const kind = pick(stream, ['import', 'restore', 'restore', 'lineage', 'lineage', 'lease', 'lease'] as const)
  const someFaults = faultKinds.filter(() => chance(stream, 0.4))

  return {
    kind,
    members: pick(stream, [1, 3, 3, 3, 3, 3, 3, 5] as const),
    hasArchive: kind === 'restore' || kind === 'lineage' || kind === 'lease' || chance(stream, 0.25),
    shareOfSteps: pick(stream, [0.15, 0.3, 0.6]),
    faults: someFaults.length > 0 ? someFaults : faultKinds,
  }
}

export function transitionPlanText(plan: TransitionPlan, engine: string): string {
  const parts = [kindTexts[plan.kind], `${plan.members} ${plan.members === 1 ? 'member' : 'members'} of ${engine}`]
  if (plan.hasArchive) parts.push('an archive')

  parts.push(`faults at ${100 * plan.shareOfSteps}% of the steps: ${plan.faults.join(', ')}`)
  return parts.join('; ')
}
