import { noBytes } from 'synod/internal/wire'
import { nativeChecksum } from 'synod/internal/runtime'
import { keyBytes, keyText, rangeOf } from 'synod/internal/store'
import type { Interval, KeyValue, Store, StoreObserver } from 'synod/internal/store'
import type { EventLoop } from '../os/event-loop.ts'
import { leaseText, quoted, someOf } from './sketch.ts'
import type { Call, Timeline } from './timeline.ts'

/** In the timeline, this name takes the place of a process's name on lines that concern the whole cluster. */
export const clusterSource = 'cluster'

/** What a write asks for: a put, with the checksum of its value, or a deletion, whose checksum is undefined. */
export interface Mutation {
  /** From `start` up to, but not including, `end`. Without an `end`, the interval has no upper limit. */
  readonly keys: Interval
  readonly checksum: number | undefined
}

/**
 * The mutations that a write makes in one case. A transaction has two branches: its conditions hold, or they do not.
 */
type Branch = readonly Mutation[]

/** What has happened to one key. The checksum is that of the new value, or undefined if the key was deleted. */
interface Change {
  readonly key: string
  readonly checksum: number | undefined
}

interface Revision {
  /** When the first member applied it. */
  readonly at: number
  readonly changes: readonly Change[]
  /** Whether we know its cause: a write whose caller got a response, or the end of a lease. */
  isExplained: boolean
}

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
 * - Whether a write was applied although its caller got no response.
 * - Who holds a lock.
 * - Which keys an expired lease has deleted.
 *
 * It also _announces_ the moment at which a client's write is applied. The simulator can then inject a fault right
 * there, before the response is sent.
 *
 * Both need to know which write has created a revision, and the revision itself does not say. So the clients tell us
 * what they write (`writeBegan`), and we match writes with revisions by their keys and values. That happens twice:
 *
 * 1. As each revision is created, to announce its write (`announceOldest`).
 * 2. At the end of the run, for the writes that are still _in doubt_ because no response came (`findEffects`).
 */
export class StoreHistory {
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
  /** The writes whose callers have no definite outcome so far, oldest first, each with what it asks for. */
  private readonly inDoubt = new Map<Call, readonly Branch[]>()
  /** The writes that wait for their announcement, oldest first. After that, a write may still be in doubt. */
  private readonly unannounced = new Set<Call>()
  /** What each write in doubt did, as text. It is computed once, when the timeline is printed. */
  private effects: Map<Call, string> | undefined

  constructor(loop: EventLoop, timeline: Timeline) {
    this.loop = loop
    this.timeline = timeline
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
      // As in a watch event, version 0 marks a deletion.
      const tombstones = Array.from(deleted, (kv) => ({ ...kv, value: noBytes, version: 0, lease: 0n }))
      this.changed(revision, [...written, ...tombstones])
    }
  }

  /** Records a revision, unless another member has applied it first. */
  private changed(revisionNumber: number, kvs: readonly KeyValue[]): void {
    if (this.revisions.has(revisionNumber)) return

    const changes = kvs.map((kv) => {
      const key = keyText(kv.key)
      const isDeletion = kv.version === 0
      const previousLease = this.leasedKeys.get(key)
      if (previousLease !== undefined && isDeletion) this.lastDeletionByLease.set(previousLease, revisionNumber)

      const hasLease = kv.lease !== 0n
      if (hasLease) this.leasedKeys.set(key, kv.lease)
      else this.leasedKeys.delete(key)

      return { key, checksum: isDeletion ? undefined : nativeChecksum(kv.value) }
    })

    const revision = { at: this.loop.now, changes, isExplained: false }
    this.revisions.set(revisionNumber, revision)
    this.announceOldest((call) => this.mayHaveWritten(call, revision))
  }

  /** Announces the oldest matching write in flight as applied. On the way, it forgets writes that are over. */
  private announceOldest(matches: (call: Call) => boolean): void {
    for (const call of this.unannounced) {
      const isOver = call.outcome !== undefined || !call.process.isAlive
      if (isOver) {
        this.unannounced.delete(call)
      } else if (matches(call)) {
        this.unannounced.delete(call)
        this.timeline.announce(call, 'applied')
        return
      }
    }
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
  changesAt(revision: number): Revision['changes'] {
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

  /** A client has begun a write. It is in doubt until `writeSettled` is called, which may be never. */
  writeBegan(call: Call, branches: readonly Branch[]): void {
    this.inDoubt.set(call, branches)
    this.unannounced.add(call)
    // The timeline calls this at the end of the run, if the caller got no result, to print what the write did.
    call.effect = () => {
      this.effects ??= this.findEffects()
      return this.effects.get(call)
    }
  }

  /**
   * A member is about to respond to a write that has changed nothing, so there is no revision to match it with. We take
   * it to be the oldest call of this method from the client's machine. `peer` is the client's `address:port`.
   */
  responding(method: string, peer: string): void {
    this.announceOldest(
      ({ process, request }) => request.method === method && peer.startsWith(`${process.host.address}:`),
    )
  }

  /** The caller knows the outcome. `revisionNumber` is the revision that the write created, if any. */
  writeSettled(call: Call, revisionNumber: number | undefined): void {
    this.inDoubt.delete(call)
    if (revisionNumber === undefined) return

    const revision = this.revisions.get(revisionNumber)
    if (revision !== undefined) revision.isExplained = true
  }

  /** Whether the write began in time to have created the revision, and one of its branches fits the changes. */
  private mayHaveWritten(call: Call, { at, changes }: Revision): boolean {
    return call.at <= at && this.inDoubt.get(call)?.some((branch) => fits(branch, changes)) === true
  }

  /** At the end of the run, works out what each write in doubt did, by matching it with an unexplained revision. */
  private findEffects(): Map<Call, string> {
    const unmatched = new Set(this.inDoubt.keys())
    const effects = new Map([...unmatched].map((call) => [call, 'it changed nothing']))

    for (const [revisionNumber, revision] of this.revisions) {
      if (revision.isExplained) continue

      const candidates = [...unmatched].filter((call) => this.mayHaveWritten(call, revision))
      const latest = candidates.at(-1)
      if (latest === undefined) continue

      // Several writes may fit, such as a write and its retries. We cannot tell which was applied, so all get the same
      // text. But a revision uses up only one of them, and the others may still match later revisions.
      unmatched.delete(latest)
      const which = candidates.length === 1 ? 'it' : 'it or an identical write'
      for (const call of candidates)
        effects.set(call, `${which} WAS APPLIED at revision ${revisionNumber}, at ${(revision.at / 1000).toFixed(3)} s`)
    }
    return effects
  }
}

/**
 * Whether the branch would make exactly these changes. Each change needs a mutation that causes it. Each put must also
 * have caused a change, but a deletion need not have, because it may have found no key.
 */
function fits(branch: Branch, changes: readonly Change[]): boolean {
  const isDeletion = (mutation: Mutation): boolean => mutation.checksum === undefined
  return (
    changes.every((change) => branch.some((mutation) => causes(mutation, change))) &&
    branch.every((mutation) => isDeletion(mutation) || changes.some((change) => causes(mutation, change)))
  )
}

function causes({ keys, checksum }: Mutation, change: Change): boolean {
  const coversKey = change.key >= keys.start && (keys.end === undefined || change.key < keys.end)
  return coversKey && checksum === change.checksum
}
