import type { KeyTable } from '../mvcc/key-table.ts'
import { interval } from '../mvcc/key-text.ts'
import type { KeyText } from '../mvcc/key-text.ts'
import type { KeyId } from '../key.ts'
import type { Ranged } from './range-scan.ts'
import type { DeleteRangeRequest } from '../../wire/requests.ts'

// A range deletion or the end of a lease may delete millions of keys. `RevisionWriter` deletes them in steps, and gets
// the keys for each step from one of the two sources in this file.

/** The keys that one operation deletes, delivered in batches in key order. */
export interface KeysToDelete {
  /**
   * Returns up to `most` keys, which must be deleted before the next call. A batch of fewer than `most` keys is the
   * last one. Undefined does not mean the end: this call only prepared the keys, and the caller must call again.
   */
  next(most: number): readonly KeyId[] | undefined
}

/** An upper bound on the number of keys that the request deletes. */
export function countKeysToDelete({ tree }: Ranged, { key, rangeEnd }: DeleteRangeRequest): number {
  if (rangeEnd.length === 0) return 1
  const { start, end } = interval(key, rangeEnd)
  return tree.countBetween(start, end)
}

/** The existing keys in the request's range. */
export function keysInRange(store: Ranged, request: DeleteRangeRequest): KeysToDelete {
  return {
    next(most) {
      // An empty range end selects a single key. `current` is 0 if that key does not exist.
      if (request.rangeEnd.length === 0) {
        const key = store.find(request.key)
        return store.table.current(key) === 0 ? [] : [key]
      }

      // Each call scans from the start of the range, because the keys of earlier batches have been deleted.
      const { start, end } = interval(request.key, request.rangeEnd)
      const keys: KeyId[] = []
      store.tree.scanExisting(start, end, (key) => {
        keys.push(key)
        return keys.length < most
      })
      return keys
    },
  }
}

interface Entry {
  readonly key: KeyId
  readonly text: KeyText
}

/**
 * The keys of a set, in order. Sorting them all at once would block too long, so this is a merge sort in steps. At
 * first, each call sorts one batch into a run (a sorted list). Once all keys are in runs, each call merges the next
 * batch from them.
 *
 * A run is in descending order, and so is the list of runs, so that the smallest key can always be popped off the end.
 */
export function keysInOrder(table: KeyTable, keys: ReadonlySet<KeyId>): KeysToDelete {
  const unsorted = keys.values()
  const runs: Entry[][] = []
  let areAllInRuns = false
  return {
    next(most) {
      if (!areAllInRuns) {
        // `unsorted` is an iterator, so this loop continues where the previous call stopped.
        const run: Entry[] = []
        for (const key of unsorted) {
          run.push({ key, text: table.text(key) })
          if (run.length === most) break
        }
        areAllInRuns = run.length < most

        const descending = run.toSorted((a, b) => (a.text < b.text ? 1 : -1))
        insertRun(runs, descending)
      }

      return areAllInRuns ? popSmallest(runs, most) : undefined
    },
  }
}

/** Pops the next keys off the ends of the runs. */
function popSmallest(runs: Entry[][], most: number): KeyId[] {
  const keys: KeyId[] = []
  while (keys.length < most) {
    const run = runs.pop()
    const least = run?.pop()
    if (run === undefined || least === undefined) break

    keys.push(least.key)
    insertRun(runs, run)
  }
  return keys
}

/** Inserts a run, keeping the runs sorted by their smallest key in descending order. Drops an empty run. */
function insertRun(runs: Entry[][], run: Entry[]): void {
  const least = run.at(-1)
  if (least === undefined) return

  let low = 0
  let high = runs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((runs[middle]?.at(-1)?.text ?? '') > least.text) low = middle + 1
    else high = middle
  }
  runs.splice(low, 0, run)
}
