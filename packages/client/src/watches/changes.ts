import type { WatchedEvent } from 'synod/internal/wire'
import type { Entry } from '../entry.ts'
import type { Namespace } from '../namespace.ts'

/** A change to one key. For a deletion, the value is empty. */
export interface Change extends Entry {
  readonly type: 'put' | 'delete'
  /**
   * The entry before the change. `Client.mirror` always reports it, and `Client.watch` does with `previous: true`. It
   * is missing if the key is new. A watch also omits it if the revision before the change has been compacted.
   */
  readonly previous?: Entry
}

/** A batch of changes from `Client.watch`, in revision order. It never contains only part of a revision. */
export interface Changes {
  /** The revision that this batch is complete up to. To resume later, watch from `revision + 1`. */
  readonly revision: number
  readonly changes: readonly Change[]
}

export function changeOf({ isDeletion, kv, prevKv }: WatchedEvent, namespace: Namespace): Change {
  const change = { type: isDeletion ? 'delete' : 'put', ...namespace.entry(kv) } as const
  return prevKv === undefined ? change : { ...change, previous: namespace.entry(prevKv) }
}
