import { interval, keyText } from '../../../store/mvcc/key-text.ts'
import type { Interval, KeyText } from '../../../store/mvcc/key-text.ts'
import type { KeyValue, RangeRequest } from '../../../wire/requests.ts'
import type { LogReader } from '../../../store/mvcc/revisions.ts'
import type { Store } from '../../../store/store.ts'

/**
 * The store's index also lists keys that do not exist at the reader's revision, such as deleted keys. To bound the time
 * spent on skipping them, a batch visits at most this many index entries for each key that the caller asks for.
 */
const visitsPerRequestedKey = 4

/** What `store.log.at` returns for a key that does not exist at the given revision. */
const notFound = 0

/**
 * Reads a range of keys from the key-value store in batches. All batches see the store as it was at one revision,
 * regardless of concurrent writes and compactions. Close the reader after use: the store reclaims no memory until then.
 *
 * This class is kept for programs that were written for an earlier release.
 */
export class RangeReader {
  private readonly store: Store
  private readonly revision: number
  private readonly withValues: boolean
  /** The exclusive end of the range, or undefined if the range has no upper bound. */
  private readonly end: Interval['end']
  /** Nothing is read from this log reader. It is held open because that stops the store from reclaiming old values. */
  private readonly pin: LogReader
  /** The key at which the next batch starts. */
  private nextKey: KeyText
  /** Whether all keys have been read. */
  done = false

  /**
   * The range starts just past the key `after`, and ends at `request.rangeEnd`. `revision` must not have been
   * compacted.
   */
  constructor(store: Store, request: Pick<RangeRequest, 'rangeEnd' | 'keysOnly'>, revision: number, after: Uint8Array) {
    this.store = store
    this.revision = revision
    this.withValues = !request.keysOnly
    this.end = interval(after, request.rangeEnd).end
    this.nextKey = smallestKeyAfter(keyText(after))
    this.pin = store.log.read(revision)
  }

  /**
   * Returns the next batch, which ends once it has reached `keys` keys or `bytes` bytes. A batch may be empty although
   * more keys follow, so check `done` to detect the end of the range.
   */
  next(keys: number, bytes: number): KeyValue[] {
    const { store, revision } = this
    const batch: KeyValue[] = []
    let visitsLeft = visitsPerRequestedKey * keys
    let bytesLeft = bytes
    let lastVisitedId = 0
    const isWithinLimits = (): boolean => visitsLeft > 0 && bytesLeft > 0 && batch.length < keys

    // `store.tree` is the sorted index. It yields a numeric ID for each key, for as long as the callback returns true.
    store.tree.scan(this.nextKey, this.end, (keyId) => {
      lastVisitedId = keyId
      visitsLeft--

      // `store.log` holds every version of every key, in pages of memory.
      const address = store.log.at(keyId, revision)
      if (address !== notFound) {
        const keyValue = store.log.pageOf(address).keyValue(address, this.withValues)
        bytesLeft -= keyValue.key.length + keyValue.value.length
        batch.push(keyValue)
      }
      return isWithinLimits()
    })

    // If no limit stopped the scan, then it has reached the end of the range.
    this.done = isWithinLimits()
    if (!this.done) {
      const lastVisitedKey = store.table.text(lastVisitedId)
      this.nextKey = smallestKeyAfter(lastVisitedKey)
    }
    return batch
  }

  close(): void {
    this.pin.close()
  }
}

/** Keys are sorted bytewise, so no key lies between `key` and `key` followed by a zero byte. */
function smallestKeyAfter(key: KeyText): KeyText {
  return `${key}\0`
}
