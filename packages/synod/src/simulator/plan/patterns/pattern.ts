import { chance, pick } from '../draws.ts'
import type { StepGenerator } from '../strike-steps.ts'
import type { Moment, Role, Step } from '../strikes.ts'

// A _strike_ is a scripted sequence of faults in a simulated run, and a _pattern_ is a template for strikes.
//
// A step first waits for the cluster event `on`, if it has one, and then for `after` milliseconds. So
// `{ on: 'elected', after: 5, type: 'crash', target: 'actor', for: 100 }` crashes the next leader 5 ms after its
// election, and keeps it down for 100 ms. The `actor` is the member at which the awaited event happened. strikes.ts
// defines all events, roles and actions.

/** Generates the steps of one kind of strike. */
export type Pattern = (generator: StepGenerator) => Step[]

/** One or two random faults. Each waits for one of these events, and hits its actor, the leader or a follower. */
export function faultsAt(generator: StepGenerator, moments: readonly Moment[]): Step[] {
  const { stream } = generator
  const fault = (): Step => {
    const target = pick<Role>(stream, ['actor', 'actor', 'leader', 'follower'])
    return { on: pick(stream, moments), after: generator.instant(), ...generator.fault(target) }
  }

  return chance(stream, 0.5) ? [fault()] : [fault(), fault()]
}
