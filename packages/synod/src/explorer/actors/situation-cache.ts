import { Fingerprints } from '../fingerprints.ts'
import { OutOfMemory } from '../memory.ts'
import { Numbers } from '../numbers.ts'

/** Returns the properties among `open` that a state's situation decides. */
type Evaluate = (state: Int32Array, open: number) => number

/**
 * Most properties read only a state's _situation_: the nodes and the history, without the messages in flight. Many
 * states share a situation, so this class remembers the results for each.
 *
 * A state _decides_ a property by violating an invariant or satisfying a goal. A property is _open_ until that happens.
 * Sets of properties are bit masks.
 */
export class SituationCache {
  private readonly evaluate: Evaluate
  /** Assigns an index to each situation. */
  private readonly known = new Fingerprints()
  /** For each known situation, the properties that it decides. */
  private readonly decided = new Numbers()
  /** For each known situation, the properties that were evaluated. */
  private readonly evaluated = new Numbers()
  /** A reused buffer for the IDs that make up a situation: one for each node, and a last one for the history. */
  private readonly situationIds: Int32Array
  /** Set when the cache runs out of memory. All later states are checked without it. */
  private isFull = false

  constructor(nodeCount: number, evaluate: Evaluate) {
    this.situationIds = new Int32Array(nodeCount + 1)
    this.evaluate = evaluate
  }

  /** The number of distinct situations so far. */
  get size(): number {
    return this.known.size
  }

  /** Returns the properties that the state's situation decides. The result may include some that are not `open`. */
  check(state: Int32Array, open: number): number {
    if (this.isFull) return this.evaluate(state, open)

    try {
      return this.lookUpOrEvaluate(state, open)
    } catch (error) {
      if (!(error instanceof OutOfMemory)) throw error
      this.isFull = true
      return this.evaluate(state, open)
    }
  }

  private lookUpOrEvaluate(state: Int32Array, open: number): number {
    const { decided, evaluated, situationIds } = this
    // A state begins with the IDs of its situation.
    for (let slot = 0; slot < situationIds.length; slot++) situationIds[slot] = state[slot] ?? 0

    // Reserve memory first, so that a situation never becomes known without room for its result.
    decided.reserve(1)
    evaluated.reserve(1)

    // `add` returns the index of a new situation, or the complement (`~`) of a known one's index, which is negative.
    const added = this.known.add(situationIds)
    if (added >= 0) {
      const result = this.evaluate(state, open)
      decided.push(result)
      evaluated.push(open)
      return result
    }

    const index = ~added
    const unevaluated = open & ~evaluated.at(index)
    if (unevaluated === 0) return decided.at(index)

    // The caller asks about properties that were not evaluated last time.
    const result = this.evaluate(state, open)
    decided.set(index, result)
    evaluated.set(index, open)
    return result
  }
}
