import { noBytes } from 'synod/internal/wire'
import { nativeChecksum } from 'synod/internal/runtime'
import { keyText, rangeOf } from 'synod/internal/store'
import type { KeyValue, Store, StoreObserver } from 'synod/internal/store'
import type { EventLoop } from '../os/event-loop.ts'
import { expiryText, LeaseHistory } from './lease-history.ts'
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
 * - Who holds a lock. That is the job of `leases`.
 * - Which keys an expired lease has deleted.
 * - Whether a write was applied although its caller got no response. That is the job of `writes`.
 */
export class StoreHistory {
  readonly writes: WriteTracker
  readonly leases: LeaseHistory = new LeaseHistory()
  private readonly loop: EventLoop
  private readonly timeline: Timeline
  private readonly revisions = new Map<number, Revision>()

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
      // The store reports a deletion as a key with version 0, a tombstone.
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
      if (isDeletion(kv)) this.leases.keyDeleted(key, revisionNumber)
      else this.leases.keyWritten(key, kv.lease)
      changes.push({ key, checksum: isDeletion(kv) ? undefined : nativeChecksum(kv.value) })
    }

    // `isExplained` is set once the revision's cause is known: a write that got a response, or the end of a lease.
    const revision = { at: this.loop.now, changes, isExplained: false }
    this.revisions.set(revisionNumber, revision)
    this.writes.revisionCreated(revision)
  }

  /**
   * Called as a lease ends. Returns the revision in which its keys were deleted, or undefined if it had no keys.
   *
   * The end of a lease without keys creates no revision, so the store's current revision may be an unrelated one. That
   * revision belongs to the lease only if it has deleted keys of this lease, and was created at this very instant.
   */
  private deletionByLease(id: bigint, currentRevision: number): Revision | undefined {
    if (this.leases.lastDeletionOf(id) !== currentRevision) return undefined

    const revision = this.revisions.get(currentRevision)
    return revision?.at === this.loop.now ? revision : undefined
  }

  /** A lease was revoked, or has expired. Only an expiry is added to the timeline. */
  private leaseEnded(id: bigint, hasExpired: boolean, revisionNumber: number): void {
    const isFirstReport = this.leases.markEnded(id)
    if (!isFirstReport) return

    // The lease's end is the cause of this revision, so `writes` must not attribute it to a client's write.
    const deletion = this.deletionByLease(id, revisionNumber)
    if (deletion !== undefined) deletion.isExplained = true
    if (!hasExpired) return

    const owner = this.leases.owners.get(id)
    const text = (): string => expiryText(id, owner, deletion, revisionNumber)
    // The importance decides which lines are kept when a long timeline is shortened.
    const importance = deletion === undefined ? 'routine' : 'incident'
    this.timeline.note(clusterSource, text, importance, owner)
  }

  /** The changes of a revision, even if the store has compacted it. */
  changesAt(revision: number): readonly Change[] {
    return this.revisions.get(revision)?.changes ?? []
  }

  /** The cluster was restored from a backup with these keys. */
  restored(kvs: readonly KeyValue[]): void {
    this.leases.restored(kvs)
  }
}

/** As in a watch event, version 0 marks a deletion. */
function isDeletion({ version }: KeyValue): boolean {
  return version === 0
}
