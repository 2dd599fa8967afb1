import type { Budget } from './budget.ts'
import { hasLiveness } from './check-system.ts'
import { describeStep } from './event-selection.ts'
import type { EnvironmentOf, Participant, System } from './system.ts'

/**
 * Lists the behavior that a search of the model checker has not explored, for its report.
 *
 * The system's `bounds` keep the search finite. Some of them limit a kind of event, such as crashes, and `budget` knows
 * which of those limits were reached. Another, `within`, limits the nodes' states, and `skippedTransitions` counts the
 * transitions that would have led beyond it.
 */
export function describeLeftOut<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
  budget: Budget,
  skippedTransitions: number,
): string[] {
  const { bounds = {}, before: openingSteps = [] } = system

  const notExplored = budget.leftOut()
  if (openingSteps.length > 0)
    notExplored.push(`runs that begin otherwise than: ${openingSteps.map(describeStep).join('; ')}`)
  if (bounds.excluded !== undefined) notExplored.push(`these events: ${bounds.excluded.map(describeStep).join('; ')}`)

  if (skippedTransitions > 0)
    notExplored.push(`${skippedTransitions} transitions beyond ${bounds.withinText ?? 'the bound on states'}`)

  if (bounds.crashes === undefined || bounds.crashes === 0) {
    const exception =
      bounds.damage === undefined ? '' : `, except that ${bounds.damage.node} may restart once with a damaged disk`
    notExplored.push(`crashes${exception}`)
  }
  if (system.recovers === false) notExplored.push('restarts')

  // A search without losses usually misses nothing, because it has runs that never deliver a message. A liveness check
  // ignores those runs as unfair, so it really leaves losses out.
  if (hasLiveness(system)) {
    if (bounds.losses === 0) notExplored.push('losses')
  } else if (bounds.losses === undefined) {
    notExplored.push('losses, but for this: a message that is never delivered is as good as lost')
  }

  // The budget has a counter `duplicate` only if the bounds allow at least one duplicate.
  const hasDuplicates = system.network === 'duplicating' || budget.duplicate !== undefined
  if (!hasDuplicates) notExplored.push('messages that arrive twice')

  // `firesText` is the system's own description of the timeouts that its bounds prevent.
  if (bounds.firesText !== undefined) notExplored.push(bounds.firesText)
  if (system.sync === 'at once') notExplored.push('disks that are late: what is persisted is durable at once')

  return notExplored
}
