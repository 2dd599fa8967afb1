// A liveness check considers only fair runs. An event is _due_ if a fair run cannot postpone it forever.
//
// A _component_ is the ID of one node's state, and an _envelope_ is the ID of a message. A _local event_ is any event
// at a node other than the delivery of an envelope, such as a timeout. A _transition_ is one possible result of an
// event.

import { eventId, eventKind } from './event-ids.ts'
import type { EnvironmentOf, Participant } from './system.ts'
import type { Transitions } from './transitions.ts'

/** The parts of a state that determine which events are due. */
interface StateParts {
  /** The component of each node. */
  readonly components: readonly number[]
  /** The envelopes that the network may deliver next. */
  readonly deliverable: readonly number[]
  /**
   * A run has a _budget_ for some events, such as client inputs. This says how much of it is used up. It is one integer
   * into which several counts are packed, and an event's `counter` selects the bits that count that event.
   */
  readonly spent: number
}

/** Returns the IDs of the due events: the delivery of each message whose recipient is up, and some local events. */
export function dueEvents<P extends Participant, Env extends EnvironmentOf<P>, History>(
  transitions: Transitions<P, Env, History>,
  { components, deliverable, spent }: StateParts,
): number[] {
  const isRecipientUp = (envelope: number): boolean => {
    const recipient = components[transitions.envelopes.to(envelope)] ?? 0
    // A delivery to a node that is down has no transitions.
    return transitions.deliveryTransitions(recipient, envelope).length > 0
  }

  const local = components.flatMap((component) => dueLocalEvents(transitions, component, spent))
  const deliveries = deliverable.filter(isRecipientUp)
  return [
    ...deliveries.map((envelope) => eventId(eventKind.delivery, envelope)),
    ...local.map((localEvent) => eventId(eventKind.local, localEvent)),
  ]
}

/**
 * Returns a node's due local events: timeouts, syncs, restarts, and the client inputs that the budget still allows.
 *
 * A timeout is due even if the bounds keep the timer from firing. Otherwise a run that stops only because of a bound
 * would have no due event, and would be mistaken for a deadlock.
 */
function dueLocalEvents<P extends Participant, Env extends EnvironmentOf<P>, History>(
  transitions: Transitions<P, Env, History>,
  component: number,
  spent: number,
): number[] {
  const dueExceptTimeouts = transitions.possibleEvents(component).filter(({ number: localEvent, counter }) => {
    const { type } = transitions.localEvent(localEvent).event
    // Each input may happen once in a run, so it is due only until some node has had it. After that the budget returns
    // false, and notes the refusal for the report of what the search has left out.
    if (type === 'input') return counter !== undefined && transitions.budget.allowOrRecordRefusal(spent, counter)
    return type === 'sync' || type === 'restart'
  })
  // Both lists hold IDs of local events. An event's ID is its `number`.
  const candidates = [...transitions.timeouts(component), ...dueExceptTimeouts.map((event) => event.number)]

  // An event that may have no effect is not due, because a fair run could repeat it forever in the same state.
  return candidates.filter((localEvent) => {
    const mayHaveNoEffect = transitions.localTransitions(component, localEvent).some(({ idle }) => idle)
    return !mayHaveNoEffect
  })
}
