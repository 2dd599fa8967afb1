import { noBytes } from 'synod/internal/wire'
import { nativeChecksum } from 'synod/internal/runtime'
import { keyBytes, keyText, rangeOf } from 'synod/internal/store'
import type { KeyValue, Store, StoreObserver } from 'synod/internal/store'
import type { EventLoop } from '../os/event-loop.ts'
import { leaseText, quoted, someOf } from './sketch.ts'
import type { Timeline } from './timeline.ts'
import { WriteTracker } from './write-tracker.ts'
import type { Change, Revision } from './write-tracker.ts'

/** In the timeline, this name takes the place of a process's name on lines that concern the whole cluster. */
export const clusterSource = 'cluster'

/** All keys at a revision, or undefined if it was compacted. Revision 0 means the newest. */
export function keysAt(store: Store, revision: number): readonly KeyValue[] | undefined {
  // In etcd's API, the range from a zero byte to a zero byte means all keys.
  const result = store.range(rangeOf(Uint8Array.of(0), { rangeEnd: Uint8Array.of(0), revision }))
  return result.type === 'error' ? undefined : result.kvs
}

/**
 * Watches the key-value stores of all members, and keeps every revision of one simulation. From that it can tell the
 * timeline, which is the log that a failed run prints, three things that no client knows:
 *
 * - Who holds a lock.
 * - Which keys an expired lease has deleted.
 * - Whether a write was applied although its caller got no response. That is the job of `writes`.
 */
export class StoreHistory {
  readonly writes: WriteTracker
  /** The process that asked for each lease. */
  readonly leaseOwners: Map<bigint, string> = new Map()
  /** The process that acquired each lock last. */
  readonly lastHolders: Map<string, string> = new Map()
  private readonly loop: EventLoop
  private readonly timeline: Timeline
  private readonly revisions = new Map<number, Revision>()
  /** The lease of each key that has one. The oldest key comes first. */
  private readonly leasedKeys = new Map<string, bigint>()
  /** For each lease, the latest revision that has deleted one of its keys. */
  private readonly lastDeletionByLease = new Map<bigint, number>()
  /** Every member reports the end of a lease, and only the first report counts. */
  private readonly endedLeases = new Set<bigint>()

  constructor(loop: EventLoop, timeline: Timeline) {
    this.loop = loop
    this.timeline = timeline
    this.writes = new WriteTracker(timeline, this.revisions)
  }

  /** Call this when a member starts. It returns the callbacks that the member's store must call from then on. */
  observe(member: { readonly store: Store }): Required<Pick<StoreObserver, 'changed' | 'ended'>> {
    this.catchUp(member.store)
    return {
      changed: (revision, changes) => this.changed(revision, changes),
      ended: ({ id }, hasExpired) => this.leaseEnded(id, hasExpired === true, member.store.revision),
    }
  }

  /**
   * A starting member replays its journal before we can observe it, and may be the first to apply a write that way.
   * This reconstructs the revisions that we have missed, by comparing the keys before and after each.
   */
  private catchUp(store: Store): void {
    // Revision 1 is the empty store, so the first change is at 2.
    for (let revision = Math.max(2, store.compacted + 1); revision <= store.revision; revision++) {
      if (this.revisions.has(revision)) continue

      const before = keysAt(store, revision - 1) ?? []
      const after = keysAt(store, revision) ?? []
      const keysAfter = new Set(after.map(({ key }) => keyText(key)))
      const written = after.filter(({ modRevision }) => modRevision === revision)
      const deleted = before.filter(({ key }) => !keysAfter.has(keyText(key)))
      const tombstones = Array.from(deleted, (kv) => ({ ...kv, value: noBytes, version: 0, lease: 0n }))
      this.changed(revision, [...written, ...tombstones])
    }
  }

  /** Records a revision, unless another member has applied it first. */
  private changed(revisionNumber: number, kvs: readonly KeyValue[]): void {
    if (this.revisions.has(revisionNumber)) return

    const changes: Change[] = []
    for (const kv of kvs) {
      const key = keyText(kv.key)
      this.trackLease(key, kv, revisionNumber)
      changes.push({ key, checksum: isDeletion(kv) ? undefined : nativeChecksum(kv.value) })
    }

    const revision = { at: this.loop.now, changes, isExplained: false }
    this.revisions.set(revisionNumber, revision)
    this.writes.revisionCreated(revision)
  }

  /** Updates what we know of leases, for one change of a key. */
  private trackLease(key: string, kv: KeyValue, revisionNumber: number): void {
    const previousLease = this.leasedKeys.get(key)
    if (previousLease !== undefined && isDeletion(kv)) this.lastDeletionByLease.set(previousLease, revisionNumber)

    const hasLease = kv.lease !== 0n
    if (hasLease) this.leasedKeys.set(key, kv.lease)
    else this.leasedKeys.delete(key)
  }

  /**
   * Called as a lease ends. Returns the revision in which its keys were deleted, or undefined if it had no keys.
   *
   * The end of a lease without keys creates no revision, so the store's current revision may be an unrelated one. That
   * revision belongs to the lease only if it has deleted keys of this lease, and was created at this very instant.
   */
  private deletionByLease(id: bigint, currentRevision: number): Revision | undefined {
    if (this.lastDeletionByLease.get(id) !== currentRevision) return undefined

    const revision = this.revisions.get(currentRevision)
    return revision?.at === this.loop.now ? revision : undefined
  }

  /** A lease was revoked, or has expired. Only an expiry is added to the timeline. */
  private leaseEnded(id: bigint, hasExpired: boolean, revisionNumber: number): void {
    if (this.endedLeases.has(id)) return

    this.endedLeases.add(id)

    const deletion = this.deletionByLease(id, revisionNumber)
    if (deletion !== undefined) deletion.isExplained = true
    if (!hasExpired) return

    const owner = this.leaseOwners.get(id)
    const text = (): string => {
      const keys = deletion?.changes.map(({ key }) => quoted(Buffer.from(keyBytes(key)).toString()))
      const deleted = keys === undefined ? '' : `, which deleted ${someOf(keys)} at revision ${revisionNumber}`
      const whose = owner === undefined ? '' : `${owner}'s `
      return `${whose}${leaseText(id)} expired${deleted}`
    }
    this.timeline.note(clusterSource, text, deletion === undefined ? 'routine' : 'incident', owner)
  }

  /** The changes of a revision, even if the store has compacted it. */
  changesAt(revision: number): readonly Change[] {
    return this.revisions.get(revision)?.changes ?? []
  }

  /** The cluster was restored from a backup with these keys. Leases that had ended may exist again. */
  restored(kvs: readonly KeyValue[]): void {
    this.endedLeases.clear()
    this.leasedKeys.clear()
    for (const { key, lease } of kvs) if (lease !== 0n) this.leasedKeys.set(keyText(key), lease)
  }

  /**
   * The name of the process that holds a lock, or undefined if the lock is free. Each contender writes a key below
   * `lock/` with its own lease, and the oldest such key holds the lock.
   */
  holderOf(lock: string): string | undefined {
    const prefix = keyText(Buffer.from(`${lock}/`))
    for (const [key, lease] of this.leasedKeys) if (key.startsWith(prefix)) return this.leaseOwners.get(lease)
    return undefined
  }
}

/** As in a watch event, version 0 marks a deletion. */
function isDeletion({ version }: KeyValue): boolean {
  return version === 0
}
