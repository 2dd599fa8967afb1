import { noBytes } from 'synod/internal/wire'
import { nativeChecksum } from 'synod/internal/runtime'
import { keyBytes, keyText, rangeOf } from 'synod/internal/store'
import type { Interval, KeyValue, Store, StoreObserver } from 'synod/internal/store'
import type { EventLoop } from '../os/event-loop.ts'
import { leaseText, quoted, someOf } from './sketch.ts'
import type { Call, Timeline } from './timeline.ts'

/** The source of the lines that concern all members. */
export const clusterSource = 'cluster'

/** What a write asks for: a put, with the checksum of its value, or a deletion, whose checksum is undefined. */
export interface Mutation {
  readonly keys: Interval
  readonly checksum: number | undefined
}

interface Revision {
  /** When the first member applied it. */
  readonly at: number
  readonly changes: readonly { readonly key: string; readonly checksum: number | undefined }[]
  /** Whether a response or the end of a lease accounts for it. */
  isExplained: boolean
}

/** All keys at a revision, or undefined if it was compacted. Revision 0 means the newest. */
export function keysAt(store: Store, revision: number): readonly KeyValue[] | undefined {
  // In etcd's API, the range from a zero byte to a zero byte means all keys.
  const result = store.range(rangeOf(Uint8Array.of(0), { rangeEnd: Uint8Array.of(0), revision }))
  return result.type === 'error' ? undefined : result.kvs
}

/**
 * A record of every revision that the members have applied in one run. The timeline uses it to tell what no client
 * knows: whether a write without a response was applied, who holds a lock, and what an expired lease has deleted.
 * It also announces the moment at which a write is applied, so that a fault can be aimed at it.
 */
export class StoreHistory {
  /** The process that asked for each lease. */
  readonly leaseOwners: Map<bigint, string> = new Map()
  /** The process that acquired each lock last. */
  readonly lastHolders: Map<string, string> = new Map()
  private readonly loop: EventLoop
  private readonly timeline: Timeline
  private readonly revisions = new Map<number, Revision>()
  /** The keys that have a lease, oldest first. */
  private readonly leasedKeys = new Map<string, bigint>()
  /** The latest revision that deleted keys of each lease. */
  private readonly deletions = new Map<bigint, number>()
  private readonly endedLeases = new Set<bigint>()
  /** The writes without a definite outcome, oldest first, with the mutations of each branch. */
  private readonly inDoubt = new Map<Call, readonly (readonly Mutation[])[]>()
  /** The writes that have not been announced as applied. */
  private readonly unapplied = new Set<Call>()
  /** What each write in doubt did. It is computed once, when the timeline is printed. */
  private effects: Map<Call, string> | undefined

  constructor(loop: EventLoop, timeline: Timeline) {
    this.loop = loop
    this.timeline = timeline
  }

  /** Observes a member that is starting. Each change counts once, at the member that applies it first. */
  observe(member: { readonly store: Store }): Required<Pick<StoreObserver, 'changed' | 'ended'>> {
    this.catchUp(member.store)
    return {
      changed: (revision, changes) => this.changed(revision, changes),
      ended: ({ id }, hasExpired) => this.leaseEnded(id, hasExpired === true, member.store.revision),
    }
  }

  /** A member replays its journal before it can be observed, and may then be the first to apply a write. */
  private catchUp(store: Store): void {
    // Revision 1 is the empty store, so the first change is at 2.
    for (let revision = Math.max(2, store.compacted + 1); revision <= store.revision; revision++) {
      if (this.revisions.has(revision)) continue

      const before = keysAt(store, revision - 1) ?? []
      const after = keysAt(store, revision) ?? []
      const kept = new Set(after.map(({ key }) => keyText(key)))
      const changes = after.filter(({ modRevision }) => modRevision === revision)
      // As in a watch event, version 0 marks a deletion.
      for (const kv of before)
        if (!kept.has(keyText(kv.key))) changes.push({ ...kv, value: noBytes, version: 0, lease: 0n })
      this.changed(revision, changes)
    }
  }

  /** Records a revision, unless another member already has. In `kvs`, version 0 marks a deletion, and lease 0 none. */
  private changed(revisionNumber: number, kvs: readonly KeyValue[]): void {
    if (this.revisions.has(revisionNumber)) return

    const changes = kvs.map((kv) => {
      const key = keyText(kv.key)
      const lease = this.leasedKeys.get(key)
      if (lease !== undefined && kv.version === 0) this.deletions.set(lease, revisionNumber)
      if (kv.lease === 0n) this.leasedKeys.delete(key)
      else this.leasedKeys.set(key, kv.lease)
      return { key, checksum: kv.version === 0 ? undefined : nativeChecksum(kv.value) }
    })

    const revision = { at: this.loop.now, changes, isExplained: false }
    this.revisions.set(revisionNumber, revision)

    // Announce the oldest write in flight that fits this revision. Writes that have ended are dropped on the way.
    for (const call of this.unapplied) {
      if (call.outcome !== undefined || !call.process.isAlive) {
        this.unapplied.delete(call)
      } else if (this.mayHaveWritten(call, revision)) {
        this.unapplied.delete(call)
        this.timeline.announce(call, 'applied')
        return
      }
    }
  }

  private leaseEnded(id: bigint, hasExpired: boolean, revisionNumber: number): void {
    if (this.endedLeases.has(id)) return

    this.endedLeases.add(id)

    // The store's current revision is the lease's doing only if it has just deleted keys of that lease.
    const latest = this.deletions.get(id) === revisionNumber ? this.revisions.get(revisionNumber) : undefined
    const deletion = latest?.at === this.loop.now ? latest : undefined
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

  /** The cluster has started again with these keys. */
  restored(kvs: readonly KeyValue[]): void {
    this.endedLeases.clear()
    this.leasedKeys.clear()
    for (const { key, lease } of kvs) if (lease !== 0n) this.leasedKeys.set(keyText(key), lease)
  }

  /** The process whose key is the first in the lock's queue, or undefined if the lock is free. */
  holderOf(lock: string): string | undefined {
    const prefix = keyText(Buffer.from(`${lock}/`))
    for (const [key, lease] of this.leasedKeys) if (key.startsWith(prefix)) return this.leaseOwners.get(lease)
    return undefined
  }

  /** A client has begun a write. `branches` has its mutations if its conditions hold, and those if they do not. */
  writeBegan(call: Call, branches: readonly (readonly Mutation[])[]): void {
    this.inDoubt.set(call, branches)
    this.unapplied.add(call)
    call.effect = () => {
      this.effects ??= this.findEffects()
      return this.effects.get(call)
    }
  }

  /**
   * A member is about to respond to a write that has changed nothing. `peer` is the client's address and port. The
   * oldest call of this method from that address is taken to be the write, and is announced as applied.
   */
  responding(method: string, peer: string): void {
    for (const call of this.unapplied) {
      const { outcome, process, request } = call
      if (outcome !== undefined || !process.isAlive) {
        this.unapplied.delete(call)
      } else if (request.method === method && peer.startsWith(`${process.host.address}:`)) {
        this.unapplied.delete(call)
        this.timeline.announce(call, 'applied')
        return
      }
    }
  }

  /** The caller knows the outcome. `revisionNumber` is the revision that the write created, if any. */
  writeSettled(call: Call, revisionNumber: number | undefined): void {
    this.inDoubt.delete(call)
    const revision = this.revisions.get(revisionNumber ?? 0)
    if (revision !== undefined) revision.isExplained = true
  }

  /** Whether one branch of the write explains all of the revision's changes, and the revision has all of its puts. */
  private mayHaveWritten(call: Call, { at, changes }: Revision): boolean {
    const causes = ({ keys, checksum }: Mutation, change: Revision['changes'][number]): boolean =>
      checksum === change.checksum && change.key >= keys.start && (keys.end === undefined || change.key < keys.end)
    const fits = (branch: readonly Mutation[]): boolean =>
      changes.every((change) => branch.some((mutation) => causes(mutation, change))) &&
      branch.every((mutation) => mutation.checksum === undefined || changes.some((change) => causes(mutation, change)))

    return call.at <= at && this.inDoubt.get(call)?.some(fits) === true
  }

  /** Requests have no IDs, so each unexplained revision is matched with a write by its keys and values. */
  private findEffects(): Map<Call, string> {
    const unmatched = new Set(this.inDoubt.keys())
    const effects = new Map([...unmatched].map((call) => [call, 'it changed nothing']))

    for (const [revisionNumber, revision] of this.revisions) {
      const candidates = revision.isExplained
        ? []
        : [...unmatched].filter((call) => this.mayHaveWritten(call, revision))
      const latest = candidates.at(-1)
      if (latest === undefined) continue

      unmatched.delete(latest)
      const which = candidates.length === 1 ? 'it' : 'it or an identical write'
      for (const call of candidates)
        effects.set(call, `${which} WAS APPLIED at revision ${revisionNumber}, at ${(revision.at / 1000).toFixed(3)} s`)
    }
    return effects
  }
}
