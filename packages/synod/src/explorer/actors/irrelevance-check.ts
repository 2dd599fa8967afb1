import { recognizeInAllCopies } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import type { IrrelevantEnvelopes } from './irrelevant-envelopes.ts'
import type { EnvironmentOf, Participant } from './system.ts'
import type { Transitions } from './transitions.ts'

// The user's function `System.dead` selects the _irrelevant_ messages, which can no longer affect their recipient. An
// _envelope_ is the ID of a message, and a `state` begins with the ID of each node's state.

/** Thrown by a search with `System.prove` if a message that `System.dead` selected has an effect after all. */
export class NotIrrelevant extends Error {
  static {
    recognizeInAllCopies(this, 'NotIrrelevant')
  }

  override readonly name = 'NotIrrelevant'
}

/**
 * Verifies `System.dead` instead of trusting it. A message that it calls irrelevant must have no effect when delivered,
 * and must stay irrelevant after every event. The search calls `checkState`, and then `checkSuccessor` for each
 * successor of that state.
 */
export class IrrelevanceCheck<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly transitions: Transitions<P, Env, History>
  private readonly irrelevantEnvelopes: IrrelevantEnvelopes<P, Env, History>
  /** The irrelevant envelopes in the state that `checkState` saw last. */
  private irrelevant: readonly number[] = []

  constructor(transitions: Transitions<P, Env, History>, irrelevantEnvelopes: IrrelevantEnvelopes<P, Env, History>) {
    this.transitions = transitions
    this.irrelevantEnvelopes = irrelevantEnvelopes
  }

  /** Throws `NotIrrelevant` if one of the deliverable envelopes is irrelevant, but its delivery has an effect. */
  checkState(state: Int32Array, deliverable: readonly number[]): void {
    const { envelopes } = this.transitions
    this.irrelevant = deliverable.filter((envelope) => this.irrelevantEnvelopes.has(state, envelope))
    for (const envelope of this.irrelevant) {
      // Deliver the message to the recipient's current state. An outcome is `idle` if the node is unchanged, and has
      // neither sent nor output anything.
      const outcomes = this.transitions.deliveryTransitions(state[envelopes.to(envelope)] ?? 0, envelope)
      if (outcomes.some(({ idle }) => !idle)) throw new NotIrrelevant(this.text(envelope, 'its delivery has an effect'))
    }
  }

  /** Throws `NotIrrelevant` if an envelope that was irrelevant before the event is no longer irrelevant in `next`. */
  checkSuccessor(next: Int32Array): void {
    for (const envelope of this.irrelevant)
      if (!this.irrelevantEnvelopes.has(next, envelope))
        throw new NotIrrelevant(this.text(envelope, 'it became relevant again'))
  }

  private text(envelope: number, why: string): string {
    const { from, to, message } = this.transitions.envelopes.value(envelope)
    return `${encode(message)} from ${from} to ${to} was said to be dead, but ${why}`
  }
}
