import { present, type NodeId } from '../../core/index.ts'
import type { ModelState } from '../../explorer/index.ts'
import { defaultBenOrOptions, thresholdsOf, type BenOrOptions, type BenOrState } from '../../protocols/ben-or/index.ts'

// The participants, bounds and state with which the model checker explores Ben-Or's Byzantine algorithm. The algorithm
// needs n > 5f, so six participants are the fewest that can tolerate a Byzantine one (a _liar_).

export const ids: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e', 'f']
/** The number of Byzantine participants that the protocol tolerates. */
export const f = 1
export const options: BenOrOptions = { ...defaultBenOrOptions, faults: 'byzantine', f }
/** In each phase of a round, everyone votes. A participant waits for this many votes (n - f) before it goes on. */
export const votesNeeded: number = thresholdsOf(options, ids.length).enough

export interface ByzantineBounds {
  /** How many of the honest participants begin with 1; the others begin with 0. */
  readonly ones: number
  /** The highest round. */
  readonly rounds: number
  /** The number of Byzantine participants. With more than one, no property is guaranteed. */
  readonly liars: number
}

/**
 * The model's state, which consists only of the honest participants' states. There is no shared state (`null`), and no
 * list of messages (`never`).
 *
 * After each step, a participant forgets the votes that it has received, and may receive them again. That loses no real
 * behavior, and covers two more: a liar that changes its vote, and a restart, which forgets the same votes.
 */
export type State = ModelState<BenOrState, null, never>

export function idAt(position: number): NodeId {
  return present(ids[position], 'the model has six participants')
}
