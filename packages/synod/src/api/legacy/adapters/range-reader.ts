import { interval } from '../../../store/mvcc/key-text.ts'
import type { Interval, KeyText } from '../../../store/mvcc/key-text.ts'
import type { KeyValue, RangeRequest } from '../../../wire/requests.ts'
import type { LogReader } from '../../../store/mvcc/revisions.ts'
import type { Store } from '../../../store/store.ts'

// This class is kept for programs that were written for an earlier release.

/** How many index entries a call may visit per requested key. Deleted keys cost a visit too. */
const looksPerKey = 4

/**
 * Reads a range in batches at a fixed revision, unaffected by concurrent writes and compactions. No memory is reclaimed
 * until the reader is closed.
 */
export class RangeReader {
  private readonly store: Store
  private readonly revision: number
  private readonly withValues: boolean
  private readonly end: Interval['end']
  private readonly pin: LogReader
  private from: KeyText
  /** Whether all keys have been read. */
  done = false

  /** `revision` must still be readable. `after` is the last key that the caller already has. */
  constructor(store: Store, request: Pick<RangeRequest, 'rangeEnd' | 'keysOnly'>, revision: number, after: Uint8Array) {
    this.store = store
    this.revision = revision
    this.withValues = !request.keysOnly
    this.end = interval(after, request.rangeEnd).end
    this.from = interval(after, noBytes).end ?? ''
    this.pin = store.log.read(revision)
  }

  /** Returns the next batch, limited to about `keys` keys and `bytes` bytes. It may be empty even if more follow. */
  next(keys: number, bytes: number): KeyValue[] {
    const { store, revision } = this
    const found: KeyValue[] = []
    let looks = looksPerKey * keys
    let left = bytes
    let last = 0
    store.tree.scan(this.from, this.end, (key) => {
      last = key
      looks--
      const place = store.log.at(key, revision)
      if (place !== 0) {
        const kv = store.log.pageOf(place).keyValue(place, this.withValues)
        left -= kv.key.length + kv.value.length
        found.push(kv)
      }
      return looks > 0 && left > 0 && found.length < keys
    })
    this.done = looks > 0 && left > 0 && found.length < keys
    if (!this.done) this.from = `${store.table.text(last)}\0`
    return found
  }

  close(): void {
    this.pin.close()
  }
}

const noBytes = new Uint8Array(0)
