import { ModelSpace, type Model } from '../../src/explorer/index.ts'

/**
 * The space of a model in which the processes from index `start` to before `end` are alike, and no state refers to a
 * process. States that differ only in the order of those processes count as one.
 *
 * A search stores a state as an array that begins with the ID of each process's value. Sorting those IDs merges the
 * same states as a model's `symmetry` would, without trying every permutation.
 */
export class SpaceWithInterchangeable<Process, Shared> extends ModelSpace<Process, Shared, never> {
  private readonly start: number
  private readonly end: number
  /** The result of `representative`. The array is reused. */
  private readonly sorted = new Int32Array(this.width)

  constructor(model: Model<Process, Shared, never>, { start, end }: { start: number; end: number }) {
    super(model)
    this.start = start
    this.end = end
  }

  override readonly representative = (state: Int32Array): Int32Array => {
    const { sorted, start, end } = this
    sorted.set(state)

    // An insertion sort, which is much faster than the built-in one for so few IDs.
    for (let next = start + 1; next < end; next++) {
      const id = sorted[next] ?? 0
      let place = next
      for (; place > start && (sorted[place - 1] ?? 0) > id; place--) sorted[place] = sorted[place - 1] ?? 0
      sorted[place] = id
    }
    return sorted
  }
}
