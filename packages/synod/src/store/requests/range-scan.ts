import type { Steps } from '../../core/index.ts'
import type { KeyId, Place } from '../key.ts'
import type { KeyTable } from '../mvcc/key-table.ts'
import type { Interval, KeyText } from '../mvcc/key-text.ts'
import type { KeyTree } from '../mvcc/key-tree.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import { costs, type Pace } from './pace.ts'

/** The parts of the store that range requests use. */
export interface Ranged {
  /** Returns the key's ID, or 0 if the store does not know the key. */
  find(key: Uint8Array): KeyId
  /** The bytes of each key, by ID. */
  readonly table: KeyTable
  /** The IDs of all keys in key order, including deleted keys whose history is still kept. */
  readonly tree: KeyTree
  /** Every _change_ (put or deletion) in order. A change is identified by its _place_, which is its position here. */
  readonly log: RevisionLog
}

/**
 * Visits the keys of an interval in order, as they were before the change at the place `asOf`. The scan runs in steps,
 * and writes between the steps do not affect it.
 */
export class RangeScan {
  private readonly store: Ranged
  private readonly asOf: Place
  /** The first key that remains to be visited. */
  private from: KeyText
  /** The end of the interval (exclusive), or undefined if it has none. */
  private readonly to: Interval['end']
  isDone = false

  constructor(store: Ranged, keys: Interval, asOf: Place) {
    this.store = store
    this.asOf = asOf
    this.from = keys.start
    this.to = keys.end
  }

  /**
   * Continues the scan. Calls `visit` with the place of the change that holds each key's value, until `visit` returns
   * false or `pace` says that the step is full. Afterward, `isDone` tells whether the scan has reached its last key.
   */
  advance(pace: Pace, visit: (place: Place) => boolean): void {
    const { asOf } = this
    const { log, tree, table } = this.store

    // The key at which this call stops early. It stays 0 if the scan runs to the end of the interval.
    let stoppedAt: KeyId = 0
    const visitKey = (key: KeyId): boolean => {
      // The place is 0 if the key did not exist at that time. Such a key is skipped.
      const place = log.before(key, asOf)
      const wantsMore = place === 0 || visit(place)
      if (wantsMore && pace.spend(costs.key)) return true

      stoppedAt = key
      return false
    }

    // For the current state, deleted keys can be skipped. In an earlier state, they may still have existed.
    if (asOf === log.end) tree.scanExisting(this.from, this.to, visitKey)
    else tree.scan(this.from, this.to, visitKey)

    // The next call continues with the smallest key after `stoppedAt`, which is that key followed by a zero byte.
    this.isDone = stoppedAt === 0
    if (!this.isDone) this.from = `${table.text(stoppedAt)}\0`
  }
}

/** Reading this many changes takes negligible time, so they are read as one batch. */
const fewChanges = 1024

/**
 * Counts the keys of an interval as of the place `asOf`. This must be fast: a client that lists a million keys at one
 * revision, 500 at a time, calls it 2,000 times.
 *
 * The tree knows the current count without visiting the keys, so this normally starts from there, and undoes the
 * changes since `asOf`. If there are far more such changes than keys, it visits the keys instead.
 */
export function* countKeys(store: Ranged, keys: Interval, asOf: Place, pace: Pace): Steps<number> {
  const { log, tree } = store
  const logEnd = log.end
  let count = tree.countBetween(keys.start, keys.end)

  // Visiting a key costs about twice as much as reading a change. One batch of changes is never worth a scan.
  const isScanCheaper = logEnd - asOf > 2 * count + fewChanges
  if (isScanCheaper) return yield* countOneByOne(new RangeScan(store, keys, asOf), pace)

  for (let from = asOf; from < logEnd; from += fewChanges) {
    const to = Math.min(logEnd, from + fewChanges)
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

/**
 * The number of keys in the interval that the changes from `from` up to `to` created, minus those that they deleted.
 */
function netKeysCreated({ log, table }: Ranged, keys: Interval, from: Place, to: Place): number {
  let sum = 0
  for (let place = from; place < to; place++) {
    // The log is stored in pages. There is no page if a compaction has freed the change.
    const page = log.find(place)
    // A change with version 1 creates its key, and one with version 0 deletes it. Higher versions only update the key.
    if (page === undefined || page.version(place) > 1) continue

    const key = page.key(place)
    const isOutside =
      table.compare(key, keys.start) < 0 || (keys.end !== undefined && table.compare(key, keys.end) >= 0)
    if (isOutside) continue

    sum += page.version(place) === 0 ? -1 : 1
  }
  return sum
}
