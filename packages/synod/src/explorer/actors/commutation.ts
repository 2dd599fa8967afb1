import type { Independence } from '../space.ts'
import type { Counter } from './budget.ts'
import { eventKind, kindOf, subjectOf } from './event-ids.ts'
import type { EnvironmentOf, Participant, System } from './system.ts'
import type { Transition, Transitions } from './transitions.ts'

/** The effects of an event that can interfere with another event. */
interface Effect {
  /** The index of the node at which the event happens. */
  readonly node: number
  /** The ID of the message that the event takes from the network, or -1 if it takes none. */
  readonly takenMessage: number
  /** A search has a budget for events such as crashes and losses. This is the counter that the event uses, if any. */
  readonly counter: Counter | undefined
  /** The event's possible results at its node: one for each combination of the handler's random choices. */
  readonly results: readonly Transition[]
}

/**
 * Two events _commute_ if they lead to the same state in either order, so that a search needs to try only one order.
 * Returns the test for that, or undefined if it is not known for this system.
 *
 * Events commute if they change different parts of the state. They must happen at different nodes, must not use the
 * same counter of the budget, and must not both append to the history, which records the nodes' outputs.
 */
export function commutation<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
  transitions: Transitions<P, Env, History>,
): Independence | undefined {
  // With a duplicating network, a state includes the last delivered message, so no two deliveries commute. Symmetry
  // reduction renames the nodes of a state, after which an event's ID may stand for a different event.
  if (system.network === 'duplicating' || system.symmetric === true) return undefined

  // `transitions` computes what an event does to a node. `envelopes` knows the sender and recipient of each message.
  const { budget, envelopes } = transitions

  // An event is an integer that packs its kind and its _subject_, which is the ID of a message or of a local event.
  // `state[node]` is the ID of that node's own state.
  const effectOf = (event: number, state: Int32Array): Effect => {
    const kind = kindOf(event)

    // A local event, such as a timeout, involves no message.
    if (kind === eventKind.local) {
      const localEventId = subjectOf(event)
      const { slot: node, counter } = transitions.localEvent(localEventId)
      return { node, takenMessage: -1, counter, results: transitions.localTransitions(state[node] ?? 0, localEventId) }
    }

    // Any other event loses, delivers or duplicates a message, and happens at the message's recipient.
    const takenMessage = subjectOf(event)
    const node = envelopes.to(takenMessage)
    if (kind === eventKind.loss) return { node, takenMessage, counter: budget.loss, results: [] }

    const counter = kind === eventKind.duplicate ? budget.duplicate : undefined
    return { node, takenMessage, counter, results: transitions.deliveryTransitions(state[node] ?? 0, takenMessage) }
  }

  // `outputs` is the ID of what a result adds to the history, or -1 if it adds nothing.
  const changesHistory = (effect: Effect): boolean =>
    system.history !== undefined && effect.results.some(({ outputs }) => outputs >= 0)

  // A set network merges identical messages. If one event takes a message from the network and the other sends the same
  // message again, their order decides whether it is in flight afterward.
  const resends = (effect: Effect, message: number): boolean =>
    system.network === 'set' && effect.results.some(({ sends }) => sends.includes(message))

  return {
    commute(event, other, state) {
      const a = effectOf(event, state)
      const b = effectOf(other, state)
      if (a.node === b.node) return false
      if (a.counter !== undefined && a.counter === b.counter) return false
      if (changesHistory(a) && changesHistory(b)) return false
      return !resends(a, b.takenMessage) && !resends(b, a.takenMessage)
    },
  }
}
