import type { KeyTable } from './key-table.ts'

/** The sort yields to other work after it has processed about this many keys. */
export const keysPerSortStep = 65_536
/** Groups of up to this size use insertion sort. */
const smallGroupMax = 16
/**
 * Keys are sorted by one _digit_ at a time: a byte plus one (1 to 256), or 0 if the key is too short to have that byte.
 */
const digitCount = 257

/**
 * The part of the array from index `from` up to `to` (exclusive), in which all keys share their first `depth` bytes.
 */
interface Group {
  readonly from: number
  readonly to: number
  readonly depth: number
}

/**
 * Sorts the IDs of distinct keys in place, by the keys' bytes, and yields between short steps.
 *
 * This is a most-significant-digit radix sort. It groups the keys by their first byte, then each group by its second
 * byte, and so on, until a group is small enough for insertion sort. Its time is therefore proportional to the bytes
 * that distinguish the keys, whichever keys a client chooses.
 */
export function* sortKeys(table: KeyTable, keys: Uint32Array): Generator<void, void> {
  if (keys.length <= smallGroupMax) {
    insertionSort(table, keys, { from: 0, to: keys.length, depth: 0 })
    return
  }

  const countingSort = new CountingSort(table, keys)
  // A stack of the groups that are not sorted yet.
  const groups: Group[] = [{ from: 0, to: keys.length, depth: 0 }]
  let work = 0
  for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
    if (group.to - group.from <= smallGroupMax) insertionSort(table, keys, group)
    else yield* countingSort.split(group, groups)

    // Work is counted in keys, plus a fixed cost for each group.
    work += smallGroupMax + group.to - group.from
    if (work >= keysPerSortStep) {
      work = 0
      yield
    }
  }
}

/**
 * A counting sort of one group by one digit. It counts the keys that have each digit, computes from the counts where
 * each subgroup begins, and then moves the keys there. For example, to sort `xb xa2 x xa1` by the second byte:
 *
 *     digit                                  none    a          b
 *     `positions` after `countDigits`        1       2          1
 *     `positions` after `layOutSubgroups`    0       1          3
 *     `sorted` after `moveToSubgroups`       x       xa2 xa1    xb
 *
 * Only the subgroup `xa2 xa1` has more than one key, so only it is queued, to be sorted by the third byte.
 */
class CountingSort {
  private readonly table: KeyTable
  private readonly keys: Uint32Array
  /** Scratch space, in which the keys are arranged before they are copied back to `keys`. */
  private readonly sorted: Uint32Array
  /** The current digit of the key at each index. */
  private readonly digits: Uint16Array
  /** For each digit: at first the number of keys that have it, and later the index at which the next such key goes. */
  private readonly positions = new Uint32Array(digitCount)

  constructor(table: KeyTable, keys: Uint32Array) {
    this.table = table
    this.keys = keys
    this.sorted = new Uint32Array(keys.length)
    this.digits = new Uint16Array(keys.length)
  }

  /** Sorts the group by one byte, and adds the subgroups that need more sorting to `groups`. */
  *split({ from, to, depth }: Group, groups: Group[]): Generator<void, void> {
    this.positions.fill(0)
    for (let at = from; at < to; at += keysPerSortStep) {
      if (at > from) yield
      this.countDigits(at, Math.min(to, at + keysPerSortStep), depth)
    }

    // If the first key's digit was counted for every key, the group is already in order by this digit.
    const firstDigit = this.digits[from] ?? 0
    const allShareDigit = this.positions[firstDigit] === to - from
    this.layOutSubgroups(from, depth + 1, groups)
    if (allShareDigit) return

    for (let at = from; at < to; at += keysPerSortStep) {
      if (at > from) yield
      this.moveToSubgroups(at, Math.min(to, at + keysPerSortStep))
    }
    this.keys.set(this.sorted.subarray(from, to), from)
  }

  /** Records the digit of each of these keys at `depth`, and counts the keys that have each digit. */
  private countDigits(from: number, to: number, depth: number): void {
    const { table, keys, digits, positions } = this
    for (let at = from; at < to; at++) {
      // `byteAt` returns -1 past the end of the key, which gives the digit 0.
      const digit = table.byteAt(keys[at] ?? 0, depth) + 1
      digits[at] = digit
      positions[digit] = (positions[digit] ?? 0) + 1
    }
  }

  /** Turns the count of each digit into the index of its subgroup, and queues the subgroups of more than one key. */
  private layOutSubgroups(first: number, depth: number, groups: Group[]): void {
    const { positions } = this
    for (let digit = 0, from = first; digit < digitCount; digit++) {
      const count = positions[digit] ?? 0
      if (count > 1) groups.push({ from, to: from + count, depth })
      positions[digit] = from
      from += count
    }
  }

  /** Copies each of these keys to the next position for its digit in `sorted`. */
  private moveToSubgroups(from: number, to: number): void {
    const { keys, sorted, digits, positions } = this
    for (let at = from; at < to; at++) {
      const digit = digits[at] ?? 0
      const position = positions[digit] ?? 0
      sorted[position] = keys[at] ?? 0
      positions[digit] = position + 1
    }
  }
}

function insertionSort(table: KeyTable, keys: Uint32Array, { from, to, depth }: Group): void {
  for (let next = from + 1; next < to; next++) {
    const key = keys[next] ?? 0

    // Shift the greater keys to the right, and put this key into the gap.
    let at = next
    while (at > from && isBefore(table, key, keys[at - 1] ?? 0, depth)) {
      keys[at] = keys[at - 1] ?? 0
      at--
    }
    keys[at] = key
  }
}

/** Compares two keys whose first `depth` bytes are equal. `byteAt` returns -1 past the end of a key. */
function isBefore(table: KeyTable, a: number, b: number, depth: number): boolean {
  for (let at = depth; ; at++) {
    const byte = table.byteAt(a, at)
    const other = table.byteAt(b, at)
    if (byte !== other || byte < 0) return byte < other
  }
}
