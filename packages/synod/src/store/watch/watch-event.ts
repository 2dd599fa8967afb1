import type { KeyValue } from '../../wire/requests.ts'
import type { Store } from '../store.ts'

/** One change to a key, shared by all watches that receive it. */
export class WatchEvent {
  /** For a deletion, this has only the key, the revision and version 0. */
  readonly kv: KeyValue
  private readonly store: Store
  /** The transport caches the encoded event here, without and with the previous value, for all watches to share. */
  encoded: Uint8Array | undefined = undefined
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

    const key = store.find(kv.key)
    const place = key === 0 ? 0 : store.log.at(key, previousRevision)
    return place === 0 ? undefined : store.log.pageOf(place).keyValue(place, true)
  }
}
