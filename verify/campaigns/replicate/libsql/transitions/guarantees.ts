import { steps, type Step } from './steps.ts'

/** The guarantees that only the short runs check. */
export const transitionGuarantees = [
  'a transition ends after the faults',
  'the founders of a cluster agree on its state',
  'a cluster begins with the state that it was given',
  'a second writer costs no write',
  'a recovery finds the lineage with all writes',
  'only a lineage whose writes another has may be deleted',
  'no new cluster hides the archive',
  "a copy or a rehearsal leaves production's lineage alone",
] as const

const situations = [
  'choices among several lineages',
  'clusters that went on after their archive was restored',
  'clusters that were founded by an import',
  'clusters that were restored from the archive',
  'copies of a cluster that used its archive',
  'copies that ran beside production',
  'clusters that moved while their lease was held',
  'rehearsals that ran beside production',
  'faults while a directory was filled',
  'lineages that were deleted',
  'lineages with a fork',
  'puts of a lost cluster that took effect late',
  'recoveries that had to name a lineage',
  'restored clusters that were lost',
  'restores that were interrupted',
  'steps of a transition that were interrupted again',
] as const

export type TransitionCoverageGoal = (typeof situations)[number] | `faults when ${Step}`

export const transitionCoverageGoals: readonly TransitionCoverageGoal[] = [
  ...situations,
  ...steps.map((step) => `faults when ${step}` as const),
]
