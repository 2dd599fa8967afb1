import type { EngineName } from 'synod/internal/assembly/names'
import { chance, Draws, pick } from 'synod/internal/simulator'
import { engines } from '../plan.ts'
import { drawWeights, weightedNames, type Weights } from '../weights.ts'

export type IncidentName =
  | 'wipe'
  | 'wipeTwice'
  | 'wipeSeveral'
  | 'wipeLeader'
  | 'wipeFounder'
  | 'wipeOutdated'
  | 'foundAgain'
  | 'startWithoutVolumes'
  | 'restartFounders'
  | 'startDuplicate'
  | 'startCopy'
  | 'bringBackOldDirectory'
  | 'removeAndAdd'

const incidentsPerRun = 5
const usualIncidents: Weights<IncidentName> = {
  wipe: 1,
  wipeTwice: 2,
  wipeSeveral: 1,
  wipeLeader: 1,
  foundAgain: 1,
  startWithoutVolumes: 1,
  startDuplicate: 2,
  startCopy: 1,
  bringBackOldDirectory: 1,
  removeAndAdd: 2,
}
const dominantWeight = 4
/** The incidents that may precede the others, during the first start. */
const earlyMix: readonly IncidentName[] = [
  'wipe',
  'wipeFounder',
  'wipeOutdated',
  'restartFounders',
  'startDuplicate',
  'bringBackOldDirectory',
]

/** Without faults, a call succeeds within this time. */
export const ampleCallTimeout = 1000

/** What one seed of the campaign `joining` does. The seed also determines the calls and the faults. */
export interface JoiningPlan {
  readonly seed: number
  readonly engine: EngineName
  /** The length of the list `members` at the first start, and after each growth. */
  readonly sizes: readonly number[]
  /** The incidents that begin before the cluster has formed. */
  readonly earlyIncidents: readonly IncidentName[]
  /** The later ones. They begin in this order, and may overlap. */
  readonly incidents: readonly IncidentName[]
  /** Whether disks are wiped even if the cluster needs them for its quorum. */
  readonly mayLoseQuorum: boolean
  /** Only one in this many of the simulator's faults happens. With all of them, few replacements would finish. */
  readonly faultSpacing: number
  /** How long a call or a membership change may take, in milliseconds. */
  readonly callTimeout: number
}

export function joiningPlanOf(seed: number): JoiningPlan {
  const stream = new Draws(seed).for('plan')
  const incidentMix = weightedNames(drawWeights(stream, usualIncidents, dominantWeight))

  return {
    seed,
    engine: pick(stream, engines),
    sizes: pick(stream, [[3], [3], [5], [1, 3], [3, 5], [1, 3, 5]]),
    incidents: Array.from({ length: incidentsPerRun }, () => pick(stream, incidentMix)),
    earlyIncidents: Array.from({ length: pick(stream, [0, 0, 0, 0, 1, 1, 2]) }, () => pick(stream, earlyMix)),
    mayLoseQuorum: chance(stream, 0.25),
    faultSpacing: pick(stream, [1, 3, 3, 8]),
    callTimeout: pick(stream, [250, ampleCallTimeout, ampleCallTimeout, 4000]),
  }
}

export function joiningPlanText(plan: JoiningPlan): string {
  const parts = [`${plan.sizes.join(', then ')} members of ${plan.engine}`]
  if (plan.earlyIncidents.length > 0) parts.push('incidents during the first start')
  if (plan.mayLoseQuorum) parts.push('a majority may lose its disks')
  parts.push(`a timeout of ${plan.callTimeout} ms`)
  return parts.join('; ')
}
