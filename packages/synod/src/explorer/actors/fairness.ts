import type { EnvironmentOf, Participant } from './system.ts'
import type { Transitions } from './transitions.ts'

/**
 * Returns the local events of a node that a fair run cannot postpone forever. A timeout is due even if the bounds
 * exclude it, so that a run which ends at a bound is not mistaken for a deadlock. `spent` is the used budget.
 */
export function dueLocalEvents<P extends Participant, Env extends EnvironmentOf<P>, History>(
  transitions: Transitions<P, Env, History>,
  component: number,
  spent: number,
): number[] {
  const others = transitions.localEvents(component).filter(({ number, cost }) => {
    const { type } = transitions.localEvent(number).event
    if (type === 'input') return cost !== undefined && transitions.budget.affords(spent, cost)
    return type === 'sync' || type === 'restart'
  })
  // An event that may have no effect can happen forever without leaving the state.
  return [...transitions.timeouts(component), ...others.map(({ number }) => number)].filter(
    (own) => !transitions.happening(component, own).some(({ idle }) => idle),
  )
}
