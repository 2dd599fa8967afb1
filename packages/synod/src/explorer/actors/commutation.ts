import type { Independence } from '../space.ts'
import type { Cost } from './budget.ts'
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
  readonly cost: Cost | undefined
  /** The event's possible results at its node: one for each combination of the handler's random choices. */
  readonly transitions: readonly Transition[]
}

/**
 * Tells a search with sleep sets which events lead to the same state in either order. Returns undefined if that is not
 * known for this system.
 *
 * Two events commute if they happen at different nodes and share nothing else: not the history, not the budget, and not
 * a message that one consumes and the other sends (a set network merges identical messages).
 */
export function commutation<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
  transitions: Transitions<P, Env, History>,
): Independence | undefined {
  // With a duplicating network, the state includes the last delivered message, so deliveries never commute.
  if (system.network === 'duplicating' || system.symmetric === true) return undefined

  const { budget, envelopes } = transitions
  const effectOf = (event: number, state: Int32Array): Effect => {
    const kind = kindOf(event)
    const subject = subjectOf(event)
    if (kind === eventKind.local) {
      const { slot, cost } = transitions.localEvent(subject)
      return { slot, envelope: -1, cost, transitions: transitions.happening(state[slot] ?? 0, subject) }
    }

    const slot = envelopes.to(subject)
    if (kind === eventKind.loss) return { slot, envelope: subject, cost: budget.loss, transitions: [] }

    const cost = kind === eventKind.duplicate ? budget.duplicate : undefined
    return { slot, envelope: subject, cost, transitions: transitions.delivery(state[slot] ?? 0, subject) }
  }

  // A transition's `outputs` is -1 if it has none for the history.
  const changesHistory = (effect: Effect): boolean =>
    system.history !== undefined && effect.transitions.some(({ outputs }) => outputs >= 0)
  const resends = (effect: Effect, envelope: number): boolean =>
    system.network === 'set' && effect.transitions.some(({ sends }) => sends.includes(envelope))

  return {
    commute(event, other, state) {
      const a = effectOf(event, state)
      const b = effectOf(other, state)
      if (a.slot === b.slot) return false
      if (a.cost !== undefined && a.cost === b.cost) return false
      if (changesHistory(a) && changesHistory(b)) return false
      return !resends(a, b.envelope) && !resends(b, a.envelope)
    },
  }
}
