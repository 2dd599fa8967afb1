import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import { NamesMatter, type Names } from './names.ts'
import type { HistoryFold, Output } from './system.ts'

/** Computes a history. It passes its inputs through `rename`, so that it can be repeated with other node names. */
type ComputeHistory<History> = (rename: <T>(value: T) => T) => History

/**
 * A _history_ is what `System.history` has recorded of the nodes' outputs, such as their decisions. A state of the
 * model checker holds only the history's ID. This class assigns those IDs, and caches how each event changes them.
 */
export class Histories<History> {
  /** It stays empty if the system records no history. */
  readonly ids: Interner<History> = new Interner()
  private readonly fold: HistoryFold<History> | undefined
  /** The lists of outputs that events have produced. */
  private readonly outputLists: Interner<readonly Output[]>
  /** The permutations of the node names for symmetry reduction. Empty without the reduction. */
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

  /** Returns the history that results from adding a list of `outputs` to the history `before`. All three are IDs. */
  after(before: number, outputs: number): number {
    if (this.fold === undefined) return before

    const known = this.cache.get(before, outputs)
    return known >= 0 ? known : this.computeAndCache(this.fold, before, outputs)
  }

  private computeAndCache(fold: HistoryFold<History>, before: number, outputs: number): number {
    const calls = this.outputLists.value(outputs)
    const past = this.ids.value(before)

    const compute: ComputeHistory<History> = (rename) => rename(calls).reduce(fold.record, rename(past))
    const recorded = compute((value) => value)
    this.checkSymmetry(recorded, compute)

    const after = this.ids.number(recorded)
    this.cache.set(before, outputs, after)
    return after
  }

  /**
   * Symmetry reduction requires that the history does not depend on node names: renaming the nodes and then computing
   * the history must give the same result as renaming the computed `history`.
   */
  private checkSymmetry(history: History, compute: ComputeHistory<History>): void {
    for (const names of this.renamings) {
      const ofRenamedNodes = compute((value) => names.rename(value))
      if (encode(ofRenamedNodes) !== encode(names.rename(history)))
        throw new NamesMatter('symmetry cannot be used: the history depends on node names')
    }
  }
}
