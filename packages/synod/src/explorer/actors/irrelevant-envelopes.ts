import { underAllRenamings } from './names.ts'
import type { EnvironmentOf, Participant, StateOf, System } from './system.ts'
import type { Transition, Transitions } from './transitions.ts'

/**
 * A message is _irrelevant_ (or "dead") once it can no longer affect its recipient, like a vote for a ballot that the
 * recipient has left behind. The user's function `System.dead` says which messages those are. This class removes them
 * from the model checker's states, so that states which differ only in such messages become one.
 *
 * The search works with integer IDs:
 *
 * - An _envelope_ is the ID of a message.
 * - A _component_ is the ID of one node's state.
 * - A `state` of the whole system is an array. It has the component of each node, and then a bit set of the envelopes
 *   in flight. Envelope n is in word `n >>> 5` of that set, at bit `n & 31`.
 *
 * For each component, this class caches a _mask_: a bit set of the envelopes that are irrelevant to it. The search
 * keeps discovering new envelopes, so masks are extended on demand.
 *
 * For example, a node moves from a component with the mask 0b0001 to one with 0b0101. Envelope 2 has then become
 * irrelevant, and `drop` clears its bit in the state. If it is sent again later, `has` tells the caller not to add it.
 */
export class IrrelevantEnvelopes<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly system: System<P, Env, History>
  private readonly transitions: Transitions<P, Env, History>
  /** The index at which a state's bit set of envelopes begins. */
  private readonly bitsStart: number
  private readonly masks: Int32Array[] = []
  /** For each component, the number of envelopes that its mask covers. */
  private readonly coveredCounts: number[] = []

  constructor(system: System<P, Env, History>, transitions: Transitions<P, Env, History>, bitsStart: number) {
    this.system = system
    this.transitions = transitions
    this.bitsStart = bitsStart
  }

  /**
   * Called when a node moves from the component `before` to `transition.component`. Removes the messages that this
   * makes irrelevant. Those that were irrelevant before are not in flight: they were removed earlier, or never added.
   */
  drop(state: Int32Array, before: number, transition: Transition): void {
    // The bits to clear are cached in the transition, along with the number of envelopes that were known at the time
    // (`examined`). They are computed again once the search has found more envelopes.
    const { size } = this.transitions.envelopes
    let cached = transition.newlyIrrelevant
    if (cached === undefined || cached.examined !== size) {
      cached = { examined: size, words: this.addedBits(before, transition.component) }
      transition.newlyIrrelevant = cached
    }

    // `words` is a flat list of pairs: the index of a word, and then the bits to clear in it.
    const { words } = cached
    for (let i = 0; i < words.length; i += 2) {
      const word = this.bitsStart + (words[i] ?? 0)
      state[word] = (state[word] ?? 0) & ~(words[i + 1] ?? 0)
    }
  }

  /**
   * Returns the bits that the mask of `after` has and that of `before` lacks, as pairs of a word's index and its bits.
   */
  private addedBits(before: number, after: number): number[] {
    const maskBefore = this.mask(before)
    const words: number[] = []
    for (const [word, bits] of this.mask(after).entries()) {
      const added = bits & ~(maskBefore[word] ?? 0)
      if (added !== 0) words.push(word, added)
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
    const covered = this.coveredCounts[component] ?? 0
    if (covered === size) return this.masks[component] ?? new Int32Array(0)

    const mask = new Int32Array((size + 31) >>> 5)
    mask.set(this.masks[component] ?? new Int32Array(0))
    for (let envelope = covered; envelope < size; envelope++)
      if (this.isIrrelevant(component, envelope))
        mask[envelope >>> 5] = (mask[envelope >>> 5] ?? 0) | (1 << (envelope & 31))

    this.masks[component] = mask
    this.coveredCounts[component] = size
    return mask
  }

  /**
   * Asks `System.dead` whether the envelope is irrelevant to this component. If the node may crash, the message must
   * also be irrelevant to its durable state, from which it would restart.
   */
  private isIrrelevant(component: number, envelope: number): boolean {
    const { transitions, system } = this
    const { from, to, message } = transitions.envelopes.value(envelope)
    const node = transitions.view(component)
    const isRecipient = node.id === to
    if (!isRecipient || system.dead === undefined) return false

    // A search may damage one node's disk, so that it loses records. Until then, the model keeps that node's `journal`.
    // The loss could take the node back to an old state, in which the message matters again.
    const mayLoseRecords = transitions.image(component).journal !== undefined
    if (mayLoseRecords) return false

    // With symmetry reduction, `underAllRenamings` asks once for each permutation of the node names, to check that the
    // answer does not depend on them. Its first argument is only a label for the error.
    const isDeadIn = (nodeState: StateOf<P>): boolean =>
      underAllRenamings(
        '`irrelevant`',
        transitions.renamings,
        (renamed) => system.dead?.(renamed(message), renamed(from), renamed(nodeState), renamed(to)) === true,
      )
    const mayCrash = (system.bounds?.crashes ?? 0) !== 0
    return isDeadIn(node.state) && (!mayCrash || isDeadIn(node.durable))
  }
}
