import { Batch } from '../batch.ts'
import { Fingerprints } from '../fingerprints.ts'
import { withinMemory } from '../memory.ts'
import type { Space } from '../space.ts'
import { Numbers } from '../numbers.ts'
import { Pending } from './pending.ts'

// The bookkeeping of the model checker's exhaustive search. A state is an array of integers, and to _expand_ it means
// to generate its successors.

/** The number of states to look up in one batch, which lets their memory accesses overlap. */
const batchSize = 32

/**
 * The states that were found, and those that are still to be expanded.
 *
 * Looking up a state in `known` is mostly a wait for memory, and several lookups at once can wait together. So a
 * generated state first goes into `batch`. When the batch is flushed, each new state gets the next index in `known`,
 * and joins `pending`.
 */
export class Frontier {
  /** Assigns an index to each state that was found, in the order of discovery. */
  readonly known: Fingerprints
  /** For each state, the index of the state from which it was first reached, or -1 for an initial state. */
  readonly parents: Numbers = new Numbers()
  readonly pending: Pending = new Pending()
  /** The state that was taken last. */
  state: Int32Array
  /** The number of states generated, including duplicates. */
  generated = 0
  /** The number of breadth-first levels that have been begun. */
  depth = 0
  /** The number of states without a successor. */
  deadEnds = 0
  outOfMemory = false
  private readonly batch = new Batch()
  private readonly space: Space
  private readonly order: 'breadth' | 'depth'
  /** Adds a generated state to the batch. This and the next function are fields, to be allocated only once. */
  private readonly visit: (found: Int32Array) => void
  private readonly generateSuccessors = (): void => this.space.successors(this.state, this.visit)
  /** The index of the state that is being expanded. */
  private parent = -1
  /** The index of the first state of the next breadth-first level. */
  private levelEnd = 0

  constructor(space: Space, order: 'breadth' | 'depth', seed: number | undefined) {
    this.space = space
    this.order = order
    this.known = new Fingerprints(seed)
    this.state = new Int32Array(space.width)
    const { batch } = this
    const { representative } = space
    this.visit = (found) => {
      this.generated++
      // With symmetry reduction, one representative stands for all states that differ only in node names.
      batch.push(representative === undefined ? found : representative(found), this.parent)
    }
  }

  /** Adds the initial states. Returns false if memory ran out. */
  begin(): boolean {
    this.outOfMemory = !withinMemory(() => this.space.starts(this.visit))
    return this.flushBatch()
  }

  /** Moves the next pending state into `state`, and returns its index. */
  take(): number {
    const { space, pending } = this
    // `width` is the number of integers in a state. It can grow during the search.
    if (this.state.length < space.width) this.state = new Int32Array(space.width)
    const index = this.order === 'breadth' ? pending.shift(this.state) : pending.pop(this.state)

    // Breadth first, states are taken in the order of their indexes. When a level begins, all of its states are known,
    // and none of the next level is.
    if (index >= this.levelEnd) {
      this.depth++
      this.levelEnd = this.known.size
    }
    return index
  }

  /**
   * Generates the successors of `state`, which has this index. Returns false if there was no memory for them. Near
   * `maxStates`, the batch is flushed early, so that the caller sees in time that `known` exceeds that limit.
   */
  expand(index: number, maxStates: number): boolean {
    const { generated: generatedBefore, batch, pending, known } = this
    this.parent = index
    this.outOfMemory = !withinMemory(this.generateSuccessors)
    if (this.generated === generatedBefore) this.deadEnds++

    // The batch normally waits until it is full. It cannot if the next state to expand must come from it, or if a level
    // ends here, because `take` then needs the exact number of known states.
    const holdsNextState = this.order === 'depth' || pending.size === 0
    const endsLevel = index + 1 >= this.levelEnd
    const isFull = batch.count >= batchSize || known.size + batch.count > maxStates
    const mustFlush = holdsNextState || endsLevel || isFull || this.outOfMemory
    return mustFlush ? this.flushBatch() : true
  }

  /** Looks up the found states, and keeps the new ones for expansion. Returns false if memory ran out. */
  flushBatch(): boolean {
    if (this.batch.count > 0) {
      const hadMemory = withinMemory(() => this.addBatch())
      if (!hadMemory) this.outOfMemory = true
    }
    return !this.outOfMemory
  }

  private addBatch(): void {
    const { batch, known, parents, pending } = this
    // The batch stores its states back to back in `words`. State i begins at `from(i)`, and ends at `ends[i]`.
    const totalWords = batch.from(batch.count)

    // Reserve memory first, so that no state becomes known without being queued.
    parents.reserve(batch.count)
    pending.reserve(totalWords, batch.count)
    // This writes each state's index to `batch.numbers`.
    known.addAll(batch)

    for (let i = 0; i < batch.count; i++) {
      const index = batch.numbers[i] ?? 0
      // A negative result means that the state is already known.
      if (index < 0) continue
      parents.push(batch.parents[i] ?? 0)
      pending.push(batch.words, index, batch.from(i), batch.ends[i])
    }
    batch.clear()
  }
}
