import type { Independence } from '../space.ts'
import type { Counter } from './budget.ts'
import { eventKind, kindOf, subjectOf } from './event-ids.ts'
import type { EnvironmentOf, Participant, System } from './system.ts'
import type { Transition, Transitions } from './transitions.ts'

/** The effects of an event that can interfere with another event. */
interface Effect {
  /** The index of the node at which the event happens. */
  readonly slot: number
  /** The ID of the message that the event takes from the network, or -1 if it takes none. */
  readonly envelope: number
  /** The counter of bounded events that the event increments, if any. */
  readonly counter: Counter | undefined
  /** The event's possible results at its node: one for each combination of the handler's random choices. */
  readonly transitions: readonly Transition[]
}

/**
 * Two events _commute_ if they lead to the same state in either order, so that a search needs to try only one order.
 * Returns the test for that, or undefined if it is not known for this system.
 *
 * Events commute if they change different parts of the state. They must happen at different nodes, must not use the
 * same counter of the budget, and must not both append to the history.
 */
export function commutation<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
  transitions: Transitions<P, Env, History>,
): Independence | undefined {
  // A duplicating network remembers the last delivered message, so the order of two deliveries always shows. Symmetry
  // reduction renames the nodes of a state, after which an event's ID may stand for a different event.
  if (system.network === 'duplicating' || system.symmetric === true) return undefined

  const { budget, envelopes } = transitions
  const effectOf = (event: number, state: Int32Array): Effect => {
    // The subject is the ID of a local event (such as a timeout), or else of a message. `state[slot]` is the ID of the
    // state of the node at which the event happens.
    const kind = kindOf(event)
    const subject = subjectOf(event)
    if (kind === eventKind.local) {
      const { slot, counter } = transitions.localEvent(subject)
      return { slot, envelope: -1, counter, transitions: transitions.localTransitions(state[slot] ?? 0, subject) }
    }

    const slot = envelopes.to(subject)
    if (kind === eventKind.loss) return { slot, envelope: subject, counter: budget.loss, transitions: [] }

    const counter = kind === eventKind.duplicate ? budget.duplicate : undefined
    return { slot, envelope: subject, counter, transitions: transitions.deliveryTransitions(state[slot] ?? 0, subject) }
  }

  // A transition's `outputs` is -1 if it has none for the history.
  const changesHistory = (effect: Effect): boolean =>
    system.history !== undefined && effect.transitions.some(({ outputs }) => outputs >= 0)

  // A set network merges identical messages. If one event takes a message from the network and the other sends the same
  // message again, their order decides whether it is in flight afterward.
  const resends = (effect: Effect, envelope: number): boolean =>
    system.network === 'set' && effect.transitions.some(({ sends }) => sends.includes(envelope))

  return {
    commute(event, other, state) {
      const a = effectOf(event, state)
      const b = effectOf(other, state)
      if (a.slot === b.slot) return false
      if (a.counter !== undefined && a.counter === b.counter) return false
      if (changesHistory(a) && changesHistory(b)) return false
      return !resends(a, b.envelope) && !resends(b, a.envelope)
    },
  }
}
