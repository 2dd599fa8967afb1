import type { KeyValue } from '../../wire/requests.ts'
import type { Store } from '../store.ts'

/** One change to a key, shared by all watches that receive it. */
export class WatchEvent {
  /** The key and its new value. For a deletion, this has only the key, the revision and version 0. */
  readonly kv: KeyValue
  private readonly store: Store
  /** The server caches the encoded event here, so that it is encoded only once for all watches. */
  encoded: Uint8Array | undefined = undefined
  /** Likewise, for the watches that also want the previous value. */
  encodedWithPrevious: Uint8Array | undefined = undefined

  constructor(kv: KeyValue, store: Store) {
    this.kv = kv
    this.store = store
  }

  get isDeletion(): boolean {
    return this.kv.version === 0
  }

  /** The pair that this change replaced, or undefined if the key did not exist or that revision is compacted. */
  get previous(): KeyValue | undefined {
    const { store, kv } = this
    const previousRevision = kv.modRevision - 1
    if (previousRevision < store.compacted) return undefined

    // The key's ID is 0 if the store does not know the key.
    const key = store.find(kv.key)
    if (key === 0) return undefined

    // `place` is the position in the revision log of the value at that revision, or 0 if the key did not exist then.
    const place = store.log.at(key, previousRevision)
    if (place === 0) return undefined

    const withValue = true
    return store.log.pageOf(place).keyValue(place, withValue)
  }
}
