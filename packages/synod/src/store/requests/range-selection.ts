import type { Steps } from '../../core/index.ts'
import type { Place } from '../key.ts'
import type { RangeRequest } from '../../wire/requests.ts'
import { sortOrders, sortTargets } from '../../wire/requests.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import { costs, type Pace } from './pace.ts'

/**
 * At least this many candidates are collected between two sorts, so that a small limit does not cause constant sorting.
 */
const candidatesPerSortMin = 256
/** Values are sorted by a number made of this many of their first bytes, which is as many as a double holds exactly. */
const rankedBytes = 6

/**
 * Whether the result needs sorting. A scan finds keys in ascending key order, so only that order needs none. Any other
 * sort target is sorted even if the request gives no order, which then means ascending.
 */
export function needsSorting(request: RangeRequest): boolean {
  return request.sortTarget !== sortTargets.key || request.sortOrder === sortOrders.descend
}

/** The progress of one pass of the merge sort, saved so that the pass can pause. All fields count array elements. */
interface MergePass {
  /** The length of the sorted runs that the pass merges in pairs. */
  readonly width: number
  /** The next index in the output. */
  to: number
  /** The next index in the left run of the current pair. */
  left: number
  /** The next index in the right run. */
  right: number
}

/**
 * Sorts the result of a range request, and selects its first `limit` entries. It works in steps, and uses memory
 * proportional to `limit`.
 *
 * The caller offers each key of the range as a _candidate_. Whenever enough candidates have piled up, the caller runs
 * `cut`, which sorts them and drops all but the first `limit`. At the end, `each` visits those that remain.
 *
 * To avoid an object per candidate, each takes two elements of one array of numbers:
 *
 * - its _rank_, which is the number to sort by, negated for descending order;
 * - its _place_, which is the position in the revision log of the change that has the key's value.
 *
 * For example, a request wants the two highest versions, and the keys at the places 11, 12 and 13 have the versions 1,
 * 5 and 3. The array is then `[-1, 11, -5, 12, -3, 13]`, and a cut leaves `[-5, 12, -3, 13]`. Indexes and lengths in
 * this class count array elements, which is why they advance by 2.
 */
export class Selection {
  private readonly log: RevisionLog
  /** The field to sort by, one of `sortTargets`. */
  private readonly target: number
  private readonly direction: 1 | -1
  private readonly limit: number
  /** Counts the work, and says when a step is full, so that it is time to yield. */
  private readonly pace: Pace
  private candidates: Float64Array = new Float64Array(8)
  /** The number of array elements in use, which is twice the number of candidates. */
  private length = 0
  /** Whether a cut has left `limit` sorted candidates at the front. Nothing that sorts after them can be selected. */
  private isCut = false
  /** If the sort target is the key, this counts the offered keys, and so gives each its rank. */
  private offered = 0

  constructor(log: RevisionLog, request: RangeRequest, limit: number, pace: Pace) {
    this.log = log
    this.target = request.sortTarget
    this.direction = request.sortOrder === sortOrders.descend ? -1 : 1
    this.limit = limit
    this.pace = pace
  }

  /** Whether enough candidates have piled up that it is time to `cut`. */
  get isFull(): boolean {
    const candidateCount = this.length / 2
    return candidateCount >= 2 * this.limit + candidatesPerSortMin
  }

  /**
   * Adds a candidate. Keys must be offered in key order, which breaks ties. Returns true if there is room for more, and
   * false if the caller must `cut` first.
   */
  offer(place: Place): boolean {
    const at = this.length
    if (at === this.candidates.length) {
      const larger = new Float64Array(2 * at)
      larger.set(this.candidates)
      this.candidates = larger
    }

    this.candidates[at] = this.direction * this.rankOf(place)
    this.candidates[at + 1] = place

    // The candidate is written, but counts only once `length` covers it. After a cut, it is worth keeping only if it
    // sorts before the last one that is selected so far.
    const lastSelected = 2 * this.limit - 2
    if (!this.isCut || this.isBefore(this.candidates, at, lastSelected)) this.length += 2
    return !this.isFull
  }

  /** Visits the selected entries in order. */
  *each(visit: (place: Place) => void): Steps<void> {
    yield* this.cut()
    // The places are at the odd indexes.
    for (let at = 1; at < this.length; at += 2) {
      if (this.pace.endsStep()) yield
      visit(this.candidates[at] ?? 0)
    }
  }

  /** Sorts the candidates, and keeps the first `limit`. This is a stable, bottom-up merge sort that can pause. */
  *cut(): Steps<void> {
    const { length } = this
    let spare: Float64Array = new Float64Array(this.candidates.length)

    // Each pass merges pairs of sorted runs into `spare`, and then the two arrays swap roles. The first runs have one
    // candidate each, which is two elements.
    for (let width = 2; width < length; width *= 2) {
      const pass = { width, to: 0, left: 0, right: width }
      while (!this.merge(pass, spare)) {
        if (this.pace.endsStep()) yield
      }

      const merged = spare
      spare = this.candidates
      this.candidates = merged
    }

    this.length = Math.min(length, 2 * this.limit)
    this.isCut = this.length === 2 * this.limit
  }

  /**
   * Merges neighboring runs into `merged`, from where the pass has stopped. Returns true if the pass is complete.
   * Returns false if the step ended first, and then saves its progress in `pass`.
   */
  private merge(pass: MergePass, merged: Float64Array): boolean {
    const { candidates, length, pace } = this
    const { width } = pass
    let { to, left, right } = pass

    // Each pair has a left run from `start` to `middle`, and a right run from there to `end`. Resume with the pair that
    // contains `to`.
    for (let start = to - (to % (2 * width)); start < length; start += 2 * width) {
      const middle = Math.min(start + width, length)
      const end = Math.min(middle + width, length)
      for (; to < end; to += 2) {
        if (!pace.spend(costs.comparison)) {
          Object.assign(pass, { to, left, right })
          return false
        }

        // Take from the right run if the left one is used up, or if its candidate is strictly first. Ties keep their
        // order.
        const takesRight = left >= middle || (right < end && this.isBefore(candidates, right, left))
        const from = takesRight ? right : left
        if (takesRight) right += 2
        else left += 2
        merged[to] = candidates[from] ?? 0
        merged[to + 1] = candidates[from + 1] ?? 0
      }

      // Move on to the next pair.
      left = end
      right = end + width
    }
    return true
  }

  /** Whether the candidate at the array index `first` sorts strictly before the one at `second`. */
  private isBefore(candidates: Float64Array, first: number, second: number): boolean {
    const difference = (candidates[first] ?? 0) - (candidates[second] ?? 0)
    if (difference !== 0 || this.target !== sortTargets.value) return difference < 0

    // A rank covers only the first bytes of a value, so break the tie with the whole values.
    const a = this.valueAt(candidates[first + 1] ?? 0)
    const b = this.valueAt(candidates[second + 1] ?? 0)
    this.pace.spend(2 * costs.key + Math.min(a.length, b.length) * costs.byteCompared)
    return this.direction * compareBytes(a, b) < 0
  }

  private valueAt(place: Place): Uint8Array {
    return this.log.pageOf(place).value(place)
  }

  private rankOf(place: Place): number {
    switch (this.target) {
      case sortTargets.version:
        return this.log.pageOf(place).version(place)
      case sortTargets.createRevision:
        return this.log.pageOf(place).createRevision(place)
      case sortTargets.modRevision:
        return this.log.modRevision(place)
      case sortTargets.value:
        this.pace.spend(costs.key)
        return rankOfValue(this.valueAt(place))
      default:
        // The target is the key. Keys are offered in key order, so their sequence number is their rank.
        return this.offered++
    }
  }
}

/** The first bytes of a value as one big-endian number. A shorter value is padded with zeros. */
function rankOfValue(value: Uint8Array): number {
  let rank = 0
  for (let i = 0; i < rankedBytes; i++) rank = 256 * rank + (value[i] ?? 0)
  return rank
}

/** Compares bytewise. A prefix sorts first. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0)
    if (difference !== 0) return difference
  }
  return a.length - b.length
}
