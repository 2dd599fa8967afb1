import { encode } from '../encoding.ts'
import { underAllRenamings } from './names.ts'
import type { EnvironmentOf, Participant, StateOf, System } from './system.ts'
import type { Transition, Transitions } from './transitions.ts'

/**
 * Implements `System.dead`. `ActorSpace` uses it to remove the messages that can no longer affect their recipient, so
 * that states which differ only in such messages become one.
 *
 * An _envelope_ is the ID of a message, and a _component_ is the ID of one node's state. For each component, this class
 * caches a _mask_: a bit set of the envelopes that are irrelevant to it. Masks grow as the search finds new envelopes.
 */
export class IrrelevantEnvelopes<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly system: System<P, Env, History>
  private readonly transitions: Transitions<P, Env, History>
  /** The index at which a state's bit set of envelopes begins. */
  private readonly bitsStart: number
  private readonly masks: Int32Array[] = []
  /** For each component, the number of envelopes that its mask covers. */
  private readonly examined: number[] = []

  constructor(system: System<P, Env, History>, transitions: Transitions<P, Env, History>, bitsStart: number) {
    this.system = system
    this.transitions = transitions
    this.bitsStart = bitsStart
  }

  /**
   * Removes the messages that a transition from the component `before` makes irrelevant. Messages that were already
   * irrelevant are not in flight: they were removed earlier, or never added.
   */
  drop(state: Int32Array, before: number, transition: Transition): void {
    // The bits to clear are cached in the transition, and computed again once the search has found more envelopes.
    const { size } = this.transitions.envelopes
    let newlyIrrelevant = transition.newlyIrrelevant
    if (newlyIrrelevant === undefined || newlyIrrelevant.examined !== size) {
      newlyIrrelevant = { examined: size, words: this.newlyIrrelevant(before, transition.component) }
      transition.newlyIrrelevant = newlyIrrelevant
    }

    const { words } = newlyIrrelevant
    for (let i = 0; i < words.length; i += 2) {
      const word = this.bitsStart + (words[i] ?? 0)
      state[word] = (state[word] ?? 0) & ~(words[i + 1] ?? 0)
    }
  }

  /** Returns the bits that only the later mask has, as pairs of a word's index and its bits. */
  private newlyIrrelevant(before: number, after: number): number[] {
    const maskBefore = this.mask(before)
    const words: number[] = []
    for (const [word, bits] of this.mask(after).entries()) {
      const newlyIrrelevant = bits & ~(maskBefore[word] ?? 0)
      if (newlyIrrelevant !== 0) words.push(word, newlyIrrelevant)
    }
    return words
  }

  /** Whether an envelope is irrelevant to its recipient in this state. */
  has(state: Int32Array, envelope: number): boolean {
    const recipient = this.transitions.envelopes.to(envelope)
    const mask = this.mask(state[recipient] ?? 0)
    return (((mask[envelope >>> 5] ?? 0) >>> (envelope & 31)) & 1) === 1
  }

  /** Returns a component's mask, after extending it to the envelopes that are new since the last call. */
  private mask(component: number): Int32Array {
    const { size } = this.transitions.envelopes
    const examined = this.examined[component] ?? 0
    if (examined === size) return this.masks[component] ?? new Int32Array(0)

    const mask = new Int32Array((size + 31) >>> 5)
    mask.set(this.masks[component] ?? new Int32Array(0))
    for (let envelope = examined; envelope < size; envelope++)
      if (this.isIrrelevant(component, envelope))
        mask[envelope >>> 5] = (mask[envelope >>> 5] ?? 0) | (1 << (envelope & 31))

    this.masks[component] = mask
    this.examined[component] = size
    return mask
  }

  /**
   * Asks `System.dead` whether the envelope is irrelevant to this component. If the node may crash, the message must
   * also be irrelevant to its durable state, from which it would restart.
   */
  private isIrrelevant(component: number, envelope: number): boolean {
    const { transitions, system } = this
    const { from, to, message } = transitions.envelopes.value(envelope)
    const view = transitions.view(component)
    if (view.id !== to || system.dead === undefined) return false
    // A node has a journal while it may still lose records. It would then go back to a state in which the message
    // matters.
    if (transitions.image(component).journal !== undefined) return false

    const isDeadIn = (state: StateOf<P>): boolean =>
      underAllRenamings(
        '`irrelevant`',
        transitions.renamings,
        (renamed) => system.dead?.(renamed(message), renamed(from), renamed(state), renamed(to)) === true,
      )
    const mayCrash = (system.bounds?.crashes ?? 0) !== 0
    return isDeadIn(view.state) && (!mayCrash || isDeadIn(view.durable))
  }
}

/** Thrown by a search with `System.prove` if a message that `System.dead` selected has an effect after all. */
export class NotIrrelevant extends Error {
  override readonly name = 'NotIrrelevant'
}

/** Checks irrelevant messages against the handlers: their delivery must have no effect, now or after any later event. */
export class IrrelevanceCheck<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly transitions: Transitions<P, Env, History>
  private readonly irrelevantEnvelopes: IrrelevantEnvelopes<P, Env, History>
  /** The irrelevant envelopes in the state that `examine` saw last. */
  private irrelevant: readonly number[] = []

  constructor(transitions: Transitions<P, Env, History>, irrelevantEnvelopes: IrrelevantEnvelopes<P, Env, History>) {
    this.transitions = transitions
    this.irrelevantEnvelopes = irrelevantEnvelopes
  }

  /** Checks all envelopes that may be delivered in a state. Throws `NotIrrelevant`. */
  examine(state: Int32Array, ready: readonly number[]): void {
    const { envelopes } = this.transitions
    this.irrelevant = ready.filter((envelope) => this.irrelevantEnvelopes.has(state, envelope))
    for (const envelope of this.irrelevant) {
      const outcomes = this.transitions.delivery(state[envelopes.to(envelope)] ?? 0, envelope)
      if (outcomes.some(({ idle }) => !idle)) throw new NotIrrelevant(this.text(envelope, 'its delivery has an effect'))
    }
  }

  /** Checks the state after one more event at a node. Throws `NotIrrelevant`. */
  after(next: Int32Array): void {
    for (const envelope of this.irrelevant)
      if (!this.irrelevantEnvelopes.has(next, envelope))
        throw new NotIrrelevant(this.text(envelope, 'it became relevant again'))
  }

  private text(envelope: number, why: string): string {
    const { from, to, message } = this.transitions.envelopes.value(envelope)
    return `${encode(message)} from ${from} to ${to} was said to be dead, but ${why}`
  }
}
