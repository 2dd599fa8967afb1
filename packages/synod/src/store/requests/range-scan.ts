import type { Steps } from '../../core/index.ts'
import type { KeyId, Place } from '../key.ts'
import type { KeyTable } from '../mvcc/key-table.ts'
import type { Interval, KeyText } from '../mvcc/key-text.ts'
import type { KeyTree } from '../mvcc/key-tree.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import { costs, type Pace } from './pace.ts'

/** The parts of the store that range requests use. */
export interface Ranged {
  find(key: Uint8Array): KeyId
  readonly table: KeyTable
  readonly tree: KeyTree
  readonly log: RevisionLog
}

/**
 * Visits the keys of an interval in order, as they were before the change at `end`. A change is identified by its
 * place, which is its position in the revision log. The store may change between steps without affecting the scan.
 */
export class RangeScan {
  private readonly store: Ranged
  private readonly end: Place
  /** The keys that remain to be visited: from `from` (inclusive) to `to` (exclusive, or undefined for no bound). */
  private readonly to: Interval['end']
  private from: KeyText
  isDone = false

  constructor(store: Ranged, keys: Interval, end: Place) {
    this.store = store
    this.end = end
    this.from = keys.start
    this.to = keys.end
  }

  /**
   * Continues the scan. Calls `visit` with the place of the change that holds each key's value, until `visit` returns
   * false or `pace` says that the step is full. Afterward, `isDone` tells whether the scan has reached its last key.
   */
  advance(pace: Pace, visit: (place: Place) => boolean): void {
    const { end } = this
    const { log, tree, table } = this.store

    // The last key that was visited, or 0 if the scan ran to the end of the interval.
    let stoppedAt: KeyId = 0
    const visitKey = (key: KeyId): boolean => {
      // The place is 0 if the key did not exist before `end`. Such a key is skipped.
      const place = log.before(key, end)
      const wantsMore = place === 0 || visit(place)
      if (wantsMore && pace.spend(costs.key)) return true

      stoppedAt = key
      return false
    }

    // For the current state, deleted keys can be skipped. In an earlier state, they may still have existed.
    if (end === log.end) tree.scanExisting(this.from, this.to, visitKey)
    else tree.scan(this.from, this.to, visitKey)

    // The next call continues with the smallest key after `stoppedAt`, which is that key followed by a zero byte.
    this.isDone = stoppedAt === 0
    if (!this.isDone) this.from = `${table.text(stoppedAt)}\0`
  }
}

/** Reading this many changes takes negligible time. */
const fewChanges = 1024

/**
 * Counts the keys of an interval before the change at `end`. The tree's counts give the current number, which is
 * corrected for the keys created and deleted since. This must be fast: a client that lists a million keys at one
 * revision, 500 at a time, calls it 2,000 times.
 */
export function* countKeys(store: Ranged, keys: Interval, end: Place, pace: Pace): Steps<number> {
  const { log, tree } = store
  const newest = log.end
  let count = tree.countBetween(keys.start, keys.end)
  const isScanCheaper = newest - end > 2 * count + fewChanges
  if (isScanCheaper) return yield* countOneByOne(new RangeScan(store, keys, end), pace)

  // Undo the effect of the changes since `end`, a few at a time.
  for (let from = end; from < newest; from += fewChanges) {
    const to = Math.min(newest, from + fewChanges)
    count -= netKeysCreated(store, keys, from, to)
    pace.spend((to - from) * costs.change)
    if (pace.endsStep()) yield
  }
  return count
}

function* countOneByOne(scan: RangeScan, pace: Pace): Steps<number> {
  let count = 0
  while (!scan.isDone) {
    scan.advance(pace, () => {
      count++
      return true
    })
    if (pace.endsStep()) yield
  }
  return count
}

/** How many more keys the changes from `from` up to `to` created in the interval than they deleted. */
function netKeysCreated({ log, table }: Ranged, keys: Interval, from: Place, to: Place): number {
  let sum = 0
  for (let place = from; place < to; place++) {
    // Version 1 creates a key, and version 0 deletes it. Other changes leave the count as it is.
    const page = log.find(place)
    if (page === undefined || page.version(place) > 1) continue

    const key = page.key(place)
    const isOutside =
      table.compare(key, keys.start) < 0 || (keys.end !== undefined && table.compare(key, keys.end) >= 0)
    if (isOutside) continue

    sum += page.version(place) === 0 ? -1 : 1
  }
  return sum
}
