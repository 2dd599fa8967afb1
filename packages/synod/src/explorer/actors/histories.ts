import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import { NamesMatter, type Names } from './names.ts'
import type { HistoryFold, Output } from './system.ts'

/** Computes a history from inputs that it first passes through `rename`, which may swap the node names in a value. */
type ComputeHistory<History> = (rename: <T>(value: T) => T) => History

/**
 * A _history_ is what `System.history` has recorded of the nodes' outputs, such as their decisions. A state of the
 * model checker holds only the history's ID. This class assigns those IDs, and caches how each event changes them.
 */
export class Histories<History> {
  /** Gives equal histories the same ID. `ids.number` returns a history's ID, and `ids.value` an ID's history. */
  readonly ids: Interner<History> = new Interner()
  /** The `initial` history, and the function that adds one output (`record`). Undefined if the system records none. */
  private readonly fold: HistoryFold<History> | undefined
  /** The lists of outputs that events have produced, by their IDs. */
  private readonly outputLists: Interner<readonly Output[]>
  /**
   * The permutations of the node names. _Symmetry reduction_ treats states that differ only by one of these as the same
   * state. Empty without the reduction.
   */
  private readonly renamings: readonly Names[]
  /** Maps a history and the outputs of an event to the next history. A lookup returns -1 if there is no entry. */
  private readonly cache = new PairMap()

  constructor(
    fold: HistoryFold<History> | undefined,
    outputLists: Interner<readonly Output[]>,
    renamings: readonly Names[],
  ) {
    this.fold = fold
    this.outputLists = outputLists
    this.renamings = renamings
  }

  /** Gives the initial history the ID 0. A new state is filled with zeros, so it then starts with that history. */
  addInitial(): void {
    if (this.fold === undefined) return

    const { initial } = this.fold
    this.checkSymmetry(initial, () => initial)
    this.ids.number(initial)
  }

  /** Returns the ID of the history that results from adding a list of outputs to a history. */
  after(historyId: number, outputsId: number): number {
    if (this.fold === undefined) return historyId

    const cachedId = this.cache.get(historyId, outputsId)
    return cachedId >= 0 ? cachedId : this.computeAndCache(this.fold, historyId, outputsId)
  }

  private computeAndCache(fold: HistoryFold<History>, historyId: number, outputsId: number): number {
    const outputs = this.outputLists.value(outputsId)
    const history = this.ids.value(historyId)

    // Compute the next history with the names unchanged. `checkSymmetry` then repeats that with each renaming.
    const compute: ComputeHistory<History> = (rename) => rename(outputs).reduce(fold.record, rename(history))
    const nextHistory = compute((value) => value)
    this.checkSymmetry(nextHistory, compute)

    const nextId = this.ids.number(nextHistory)
    this.cache.set(historyId, outputsId, nextId)
    return nextId
  }

  /**
   * Symmetry reduction requires that the history does not depend on node names: renaming the nodes and then computing
   * the history must give the same result as renaming the computed `history`. One that records only the decisions of
   * node a, for example, fails this check.
   */
  private checkSymmetry(history: History, compute: ComputeHistory<History>): void {
    for (const names of this.renamings) {
      const ofRenamedNodes = compute((value) => names.rename(value))
      if (encode(ofRenamedNodes) !== encode(names.rename(history)))
        throw new NamesMatter('symmetry cannot be used: the history depends on node names')
    }
  }
}
