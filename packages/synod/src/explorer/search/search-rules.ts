import { aNonNegativeNumber, aNumber, type Advice, type Rule } from '../../core/index.ts'

/** The valid values of the options that every kind of search has. */
export const commonRules: Readonly<Record<'maxStates' | 'seed', Rule>> = {
  maxStates: aNonNegativeNumber,
  seed: aNumber,
}

const forSpace = 'pass it to `new ActorSpace`'
const forBounds = 'pass it to `new ActorSpace`, inside `bounds`'

/**
 * A user first describes a system with `new ActorSpace`, and then searches it. It is easy to pass an option to the
 * wrong one of the two. For each option that belongs to the system, this is the hint that a search adds to its
 * complaint.
 */
export const searchAdvice: Advice = {
  bounds: forSpace,
  properties: forSpace,
  crashes: forBounds,
  losses: forBounds,
  duplicates: forBounds,
  inputs: forBounds,
  timeouts: forBounds,
}
