import { present } from '../../core/index.ts'
import type { KeyTable } from '../mvcc/key-table.ts'
import { interval } from '../mvcc/key-text.ts'
import type { KeyText } from '../mvcc/key-text.ts'
import type { KeyId } from '../key.ts'
import type { Ranged } from './range-scan.ts'
import type { DeleteRangeRequest } from '../../wire/requests.ts'

// Deleting a range of keys, or all keys of an expired lease, may delete millions of keys. Doing that at once would
// block the event loop, so the store deletes them in batches. This file supplies the batches: `keysInRange` for a
// range, and `keysInOrder` for the keys of a lease.
//
// The store refers to a key by a number, its `KeyId`. The store's `tree` lists the IDs in key order, and its `table`
// maps an ID to the key's text and current value. The type `Ranged` is a view of the store with those two parts.

/** The keys that one operation deletes, delivered in batches in key order. */
export interface KeysToDelete {
  /**
   * Returns the next batch of up to `limit` keys, which the caller must delete before it calls again. A batch with
   * fewer than `limit` keys is the last one. Returns undefined if the first batch is not ready yet: call again to
   * continue.
   */
  next(limit: number): readonly KeyId[] | undefined
}

/** As in etcd's API, a request with an empty `rangeEnd` selects only its `key`. */
function selectsOneKey(request: DeleteRangeRequest): boolean {
  return request.rangeEnd.length === 0
}

/** An upper bound on the number of keys that the request deletes. */
export function countKeysToDelete(store: Ranged, request: DeleteRangeRequest): number {
  if (selectsOneKey(request)) return 1
  const { start, end } = interval(request.key, request.rangeEnd)
  return store.tree.countBetween(start, end)
}

/** What `table.current` returns for a key that does not exist. */
const noCurrentValue = 0

/** Supplies the existing keys in the request's range. */
export function keysInRange(store: Ranged, request: DeleteRangeRequest): KeysToDelete {
  return {
    next(limit) {
      if (selectsOneKey(request)) {
        const key = store.find(request.key)
        return store.table.current(key) === noCurrentValue ? [] : [key]
      }

      // Each call scans from the start of the range, because the keys of earlier batches have been deleted.
      const { start, end } = interval(request.key, request.rangeEnd)
      const keys: KeyId[] = []
      store.tree.scanExisting(start, end, (key) => {
        keys.push(key)
        const wantsMore = keys.length < limit
        return wantsMore
      })
      return keys
    },
  }
}

/** A key, with the text by which it is sorted. */
interface Entry {
  readonly key: KeyId
  readonly text: KeyText
}

/** A list of keys in descending order, so that `pop` removes the smallest. */
type Run = Entry[]

/**
 * Supplies the keys of an unordered set in key order. Sorting them all at once would block too long, so this is a merge
 * sort that is spread over the calls of `next`. In the first phase, each call sorts `limit` keys into a run. In the
 * second phase, each call merges the runs until it has the next `limit` keys.
 */
export function keysInOrder(table: KeyTable, keys: ReadonlySet<KeyId>): KeysToDelete {
  const unsortedKeys = keys.values()
  // The run with the smallest key comes last. So the smallest key of all is the last entry of the last run.
  const runs: Run[] = []
  let phase: 'sorting' | 'merging' = 'sorting'

  return {
    next(limit) {
      if (phase === 'sorting') {
        const run = takeRun(table, unsortedKeys, limit)
        insertRun(runs, run)
        const hasTakenAllKeys = run.length < limit
        if (!hasTakenAllKeys) return undefined
        phase = 'merging'
      }
      return popSmallest(runs, limit)
    },
  }
}

/** Takes up to `limit` keys from the iterator, and sorts them into a run. The other keys stay in the iterator. */
function takeRun(table: KeyTable, unsortedKeys: IterableIterator<KeyId>, limit: number): Run {
  const entries: Entry[] = []
  for (const key of unsortedKeys) {
    entries.push({ key, text: table.text(key) })
    if (entries.length === limit) break
  }
  return entries.toSorted((a, b) => (a.text < b.text ? 1 : -1))
}

/** Removes the `limit` smallest keys from the runs, and returns them in ascending order. */
function popSmallest(runs: Run[], limit: number): KeyId[] {
  const keys: KeyId[] = []
  while (keys.length < limit && runs.length > 0) {
    const run = present(runs.pop(), 'there is a run')
    keys.push(present(run.pop(), 'no run is empty').key)
    // The run now has a different smallest key, so it may belong elsewhere in the list.
    insertRun(runs, run)
  }
  return keys
}

/** Inserts a run by binary search, keeping the runs in descending order of their smallest keys. Drops an empty run. */
function insertRun(runs: Run[], run: Run): void {
  if (run.length === 0) return

  const text = smallestTextIn(run)
  let low = 0
  let high = runs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const middleRun = present(runs[middle], 'the search stays inside the list')
    if (smallestTextIn(middleRun) > text) low = middle + 1
    else high = middle
  }
  runs.splice(low, 0, run)
}

function smallestTextIn(run: Run): KeyText {
  return present(run.at(-1), 'no run is empty').text
}
